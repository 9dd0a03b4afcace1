/// The place of a backup after one of its blocks. Every checkpoint line has it as an opaque string,
/// with which any node writes the rest of the same file.
///
/// The checksums of the rest cover that line too, and so the cursor itself. The cursor therefore
/// has all that is needed to write its line again.
package import Base
internal import JSONBytes
internal import Replication
internal import Transactions

package struct BackupCursor: Hashable, Sendable {
    /// Without the settings and tokens, which only the first line has.
    package var header: BackupHeader
    /// The index in `header.spaces` of the next block; their number after the last block.
    var spaceIndex = 0
    /// Where the next block begins.
    var position: Key
    var blockCount = 0
    var entryCount = 0
    var entriesOfLastBlock = 0
    /// The checksum of all bytes before the checkpoint line.
    var checksum = CRC32()

    private static let formatVersion: UInt8 = 1

    init(_ header: BackupHeader) {
        self.header = header
        position = header.range.start
    }

    /// The space of the next block; nil after the last one.
    var space: KeySpace? { header.spaces.dropFirst(spaceIndex).first }

    /// Moves behind a block with this end; nil ends the space.
    mutating func pass(blockWith entries: Int, end: Key?) {
        position = end ?? header.range.start
        if end == nil { spaceIndex += 1 }
        blockCount += 1
        entryCount += entries
        entriesOfLastBlock = entries
    }

    /// The checkpoint line after which the cursor continues.
    var line: Bytes {
        var json = JSONWriter()
        json.beginObject()
        json.member("checkpoint", blockCount - 1)
        json.member("entries", entriesOfLastBlock)
        json.member("crc32", checksum.text)
        json.member("cursor", text)
        json.endObject()
        json.endLine()
        return json.bytes
    }

    /// Keys are stored without the bytes that they share with the start, so that the cursor of a
    /// long prefix fits into a URL.
    private var text: Bytes {
        var record = [Self.formatVersion]
        record.appendPrefixed(Bytes(header.cluster.utf8))
        record.appendPrefixed(header.spaces.map { UInt8($0.number) })
        record.appendUInt64(header.version.rawValue)
        record.append(header.since == nil ? 0 : 1)
        if let since = header.since { record.appendUInt64(since.rawValue) }
        let start = header.range.start.bytes
        record.appendPrefixed(start)
        // No end is the empty key, which ends no range of a backup.
        for key in [header.range.end ?? .least, position] {
            let shared = zip(key.bytes, start).prefix { $0 == $1 }.count
            record.appendVarint(UInt64(shared))
            record.appendPrefixed(Bytes(key.bytes[shared...]))
        }
        for number in [spaceIndex, blockCount, entryCount, entriesOfLastBlock, Int(checksum.value)]
        {
            record.appendVarint(UInt64(number))
        }
        var own = CRC32()
        own.add(record)
        record.appendVarint(UInt64(own.value))
        return Base64.encodeForURL(record)
    }

    package init(text: Bytes) throws(DecodeError) {
        var record = ByteCursor(try Base64.decode(text))
        func number(upTo limit: Int) throws(DecodeError) -> Int {
            let number = try record.readVarint()
            guard number <= limit else {
                throw DecodeError(expected: "a smaller number", offset: record.offset)
            }
            return Int(number)
        }
        guard try record.readByte() == Self.formatVersion else {
            throw DecodeError(expected: "the cursor of a backup", offset: 0)
        }
        var header = BackupHeader()
        header.cluster = String(decoding: try record.readPrefixed(), as: UTF8.self)
        let spaces = try record.readPrefixed()
        header.spaces = BackupHeader.allSpaces.filter { spaces.contains(UInt8($0.number)) }
        header.version = Timestamp(rawValue: try record.readUInt64())
        if try record.readByte() != 0 {
            header.since = Timestamp(rawValue: try record.readUInt64())
        }
        let start = try record.readPrefixed()
        func key() throws(DecodeError) -> Key {
            let shared = try number(upTo: start.count)
            return Key(start[..<shared] + (try record.readPrefixed()))
        }
        let end = try key()
        header.range = KeyRange(start: Key(start), end: end == .least ? nil : end)
        self.init(header)
        position = try key()
        spaceIndex = try number(upTo: header.spaces.count)
        blockCount = try number(upTo: 1 << 48)
        entryCount = try number(upTo: 1 << 48)
        entriesOfLastBlock = try number(upTo: Limits.entriesPerBlock)
        checksum = CRC32(continuing: UInt32(try number(upTo: Int(UInt32.max))))
        // This also compares the cursor's own checksum.
        guard self.text == text, blockCount > 0, header.range.contains(position) else {
            throw DecodeError(expected: "the cursor's checksum", offset: record.offset)
        }
    }
}
