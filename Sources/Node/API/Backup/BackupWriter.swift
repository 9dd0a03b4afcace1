/// Turns pages of entries into the lines of a backup, one whole block at a time. A node and the
/// export of an archive both use it.
package import Base
internal import JSONBytes
internal import Replication
package import Transactions

package struct BackupWriter: Sendable {
    package enum Step: Hashable, Sendable {
        case part(Bytes)
        /// The last line.
        case complete(Bytes)
    }

    private struct Page: Sendable {
        var content: VersionedPage
        /// The entries that are not written yet.
        var waiting: Range<Int>
        /// Where the next page begins; nil at the end of the space.
        var end: Key?
    }

    /// The place behind the last written block.
    private var written: BackupCursor
    /// The checksum of all written bytes.
    private var checksum = CRC32()
    private var pages: [Page] = []

    package init(_ header: BackupHeader) { written = BackupCursor(header) }

    /// Continues behind the checkpoint line of this cursor.
    init(after cursor: BackupCursor) {
        (written, checksum) = (cursor, cursor.checksum)
        checksum.add(cursor.line)
    }

    /// The number of pages that are not completely written.
    var pageCount: Int { pages.count }

    /// Whether `next` has a step.
    var isReady: Bool { !pages.isEmpty || written.space == nil }

    /// Takes the first `count` entries of a page, which are all keys up to `end`.
    /// - Parameter end: nil at the end of the space.
    package mutating func add(_ content: VersionedPage, count: Int, end: Key?) {
        pages.append(Page(content: content, waiting: 0..<count, end: end))
    }

    /// What follows the parts so far; nil until the next page has arrived.
    package mutating func next() -> Step? {
        guard let space = written.space else { return .complete(lastLine) }
        guard let page = pages.first else { return nil }
        let (entries, byteCount) = Self.block(of: page)
        pages[0].waiting.removeFirst(entries.count)
        let end = pages[0].waiting.first.map(page.content.key(at:)) ?? page.end
        if pages[0].waiting.isEmpty { pages.removeFirst() }

        var json = JSONWriter(reservingCapacity: byteCount + 64 * entries.count + 1_024)
        if written.blockCount == 0 { written.header.write(to: &json) }
        json.beginObject()
        json.member("block", written.blockCount)
        json.member("space", space.rawValue)
        if let end { json.twin("end", "end_base64", end.bytes) }
        json.endObject()
        json.endLine()
        page.content.arena.withUnsafeBytes { arena in
            for index in entries { write(page.content.entries[index], space, arena, to: &json) }
        }
        checksum.add(json.bytes)
        written.pass(blockWith: entries.count, end: end)
        written.checksum = checksum
        let checkpoint = written.line
        checksum.add(checkpoint)
        return .part(json.bytes + checkpoint)
    }

    /// The next entries that fit into a block, and their size.
    private static func block(of page: Page) -> (entries: Range<Int>, byteCount: Int) {
        var byteCount = 0
        let entries = page.waiting.prefix(Limits.entriesPerBlock).prefix { index in
            let entry = page.content.entries[index]
            let sum = byteCount + entry.key.count + entry.value.count
            guard byteCount == 0 || sum <= Limits.bytesPerBlock else { return false }
            byteCount = sum
            return true
        }
        return (entries, byteCount)
    }

    // Hot path: once per key.
    private func write(
        _ entry: VersionedPage.Entry, _ space: KeySpace, _ arena: UnsafeRawBufferPointer,
        to json: inout JSONWriter
    ) {
        json.beginObject()
        json.twin("key", "key_base64", UnsafeRawBufferPointer(rebasing: arena[entry.key]))
        if space == .versioned, let since = written.header.since, entry.version <= since {
            json.member("unchanged", true)
        } else {
            let value = UnsafeRawBufferPointer(rebasing: arena[entry.value])
            // Escapes could make the line of a large value too long.
            let needsBase64 =
                value.count > Limits.bytesPerBlock
                && TextScan.plainPrefix(value, isASCIIOnly: false) < value.count
            json.twin("value", "value_base64", value, alwaysBase64: needsBase64)
            if space == .versioned { json.member("version", quoted: entry.version.rawValue) }
            if let expiresAt = entry.expiresAt { json.member("expires_at", expiresAt.rfc3339) }
        }
        json.endObject()
        json.endLine()
    }

    private var lastLine: Bytes {
        var json = JSONWriter()
        json.beginObject()
        json.member("complete", true)
        json.member("blocks", written.blockCount)
        json.member("entries", written.entryCount)
        json.member("crc32", checksum.text)
        json.endObject()
        json.endLine()
        return json.bytes
    }
}

extension VersionedPage {
    func key(at index: Int) -> Key { Key(Bytes(arena[entries[index].key])) }
}
