/// The progress of `GET /v1/backup`: which page is read next, and the lines of the file.
///
/// The first read fixes the version and finds the settings. Then follow the pages of a scan at that
/// version, each of which renews its hold, and those of the raw keys. The next page is read while
/// one is sent. Each part is one whole block, so the memory depends on no size but that of a page.
package import Base
package import Commands
internal import Raw
internal import Replication
package import Transactions

package struct BackupRun: Sendable {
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

    /// A page with more entries leaves its last one to the next page. It then ends at a key that
    /// exists, which is easier to read in the file than a key with a zero byte.
    private static let entriesToSpareOne = 100

    private let at: Timestamp?
    /// Whether a cursor has fixed the version.
    package let isResumed: Bool
    /// Whether the first read has found the version in the cluster's history.
    private var hasVersion = false
    /// The place behind the last written block.
    private var written: BackupCursor
    /// The checksum of all written bytes.
    private var checksum = CRC32()
    /// The place behind the last page that was read.
    private var read: BackupCursor
    private var isReading = false
    private var pages: [Page] = []

    package init(_ request: BackupRequest, cluster: String) throws(Problem) {
        var header = request.header
        header.cluster = cluster
        try header.tokens?.checkSize()
        at = request.at
        isResumed = request.cursor != nil
        written = request.cursor ?? BackupCursor(header)
        read = written
        guard let cursor = request.cursor else { return }
        guard cursor.header.cluster == cluster else {
            throw .mistake(
                .cursorMismatch, at: FieldName.cursor.text,
                "Belongs to a backup of another cluster. Ask a node of that one, or begin anew.")
        }
        checksum = cursor.checksum
        checksum.add(cursor.line)
    }

    package var version: Timestamp { read.header.version }

    /// Whether `next` has a step.
    package var isReady: Bool { !pages.isEmpty || written.space == nil }

    // MARK: Reads

    /// The read to send now, whose outcome goes to `receive`.
    package mutating func nextRead() -> Command? {
        guard !isReading, pages.count < 2, let space = read.space else { return nil }
        isReading = true
        guard hasVersion else {
            let asOf = at.map { Transaction.AsOf.version($0) } ?? .latest
            return .transaction(Transaction(then: [.configure(ClusterSettings())], asOf: asOf))
        }
        let range = KeyRange(start: read.position, end: read.header.range.end)
        let scan = RawScan(range: range, limit: Limits.entriesPerBackupPage)
        guard space == .versioned else { return .raw(.scan(scan)) }
        return .transaction(
            Transaction(then: [.scan(Transaction.Scan(scan))], asOf: .version(version), use: .page))
    }

    package mutating func receive(_ outcome: Outcome) throws(Problem) {
        isReading = false
        switch outcome {
        case .raw(.page(let page)): add(VersionedPage(page))
        case .transaction(let found):
            switch found.results.first {
            case .page(let page)?: add(page)
            case .settings(let report)?: try begin(at: found.version, with: report)
            default: throw .unexpectedOutcome
            }
        case .refused(.versionExpired(let oldest)):
            let advice = "A restore also ends it. Begin a new backup, without at and cursor."
            throw .historyDeleted(before: oldest, advice)
        case .refused(.versionUnknown): throw Self.notIssued(isResumed ? .cursor : .at)
        // A backup asks for no replica, so the usual advice to choose another does not apply.
        case .refused(.replicaTooStale): throw Problem(Refusal.noLeader)
        case .refused(let refusal): throw Problem(refusal)
        default: throw .unexpectedOutcome
        }
    }

    private static func notIssued(_ name: FieldName) -> Problem {
        .mistake(
            .invalidArgument, at: name.text,
            "Names a later version than this backup can have. Use one of this cluster, from the "
                + "first line of an earlier backup or from GET /v1/version.")
    }

    private mutating func begin(
        at version: Timestamp, with report: SettingsReport
    ) throws(Problem) {
        func isForeign(_ named: Timestamp?) -> Bool {
            named.flatMap { report.pauses.end(ofForeign: $0, safePoint: report.oldest) } != nil
        }
        guard !isForeign(isResumed ? self.version : at) else {
            throw .mistake(
                isResumed ? .cursorMismatch : .invalidArgument,
                at: (isResumed ? FieldName.cursor : .at).text,
                "The version \(Problem.ofAnotherHistory). Begin a new backup without it.")
        }
        hasVersion = true
        guard !isResumed else { return }
        guard !isForeign(written.header.since) else {
            throw Problem(
                .backupChain,
                "The version of the earlier backup \(Problem.ofAnotherHistory). Take a full "
                    + "backup, without since.")
        }
        guard written.header.since ?? .zero <= version else { throw Self.notIssued(.since) }
        (written.header.version, written.header.settings) = (version, report.settings)
        read = written
    }

    private mutating func add(_ content: VersionedPage) {
        var page = Page(
            content: content, waiting: content.entries.indices, end: content.rest?.start)
        if page.end != nil, page.waiting.count > Self.entriesToSpareOne {
            page.end = content.key(at: page.waiting.removeLast())
        }
        read.pass(blockWith: 0, end: page.end)
        pages.append(page)
    }

    // MARK: Lines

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
    fileprivate init(_ raw: RawPage) {
        self.init()
        raw.forEachEntry {
            append(key: $0.key, value: $0.value, version: .zero, expiresAt: $0.expiresAt)
        }
        rest = raw.rest
    }

    fileprivate func key(at index: Int) -> Key { Key(Bytes(arena[entries[index].key])) }
}
