/// Reads and checks a backup that arrives in pieces of any size. A restore, `martlet verify` and
/// `martlet backup` all use it.
///
/// It returns a block only after its checksum, which also covers the header. Only the last line
/// completes a file. History otherwise: (1) a node fails during a backup, (2) a proxy ends the
/// response normally, (3) a restore of that file reports success.
package import Base
package import Replication
package import Transactions

package struct BackupReader: Sendable {
    package struct Block: Sendable {
        package let space: KeySpace
        /// The block lists every key of this range.
        package let range: KeyRange
        package fileprivate(set) var content = RestoreBlock()
        /// The version of each entry, or zero if it has none.
        package fileprivate(set) var versions: [Timestamp] = []
        /// Continues the backup behind this block.
        package fileprivate(set) var cursor: String?
    }

    /// What the lines so far amount to.
    package struct Progress: Sendable {
        package fileprivate(set) var header: BackupHeader?
        package fileprivate(set) var lineCount = 0
        package fileprivate(set) var byteCount = 0
        package fileprivate(set) var blockCount = 0
        package fileprivate(set) var entryCount = 0
        package fileprivate(set) var isComplete = false
        fileprivate var checksum = CRC32()
        fileprivate var spaceIndex = 0
        /// The end of the last block, unless that has ended its space.
        fileprivate var position: Key?
    }

    private static let lineFeed = UInt8(ascii: "\n")
    private static let entryStart = Bytes("{\"key".utf8)
    private static let beginningBytes = 8

    private let readsEntries: Bool
    /// Up to the last checkpoint, or the last line.
    package private(set) var checked = Progress()
    private var progress = Progress()
    private var block: Block?
    private var input: Bytes = []
    /// Where the next line begins in `input`, and up to where that has no line feed.
    private var lineStart = 0
    private var searched = 0
    private var line: Bytes = []
    /// The first bytes of the file, which tell other formats apart.
    private var beginning: Bytes = []

    /// - Parameter readsEntries: false only counts the entries, and returns empty blocks.
    package init(readsEntries: Bool = true) { self.readsEntries = readsEntries }

    package mutating func append(_ bytes: Bytes) {
        input.removeFirst(lineStart)
        (searched, lineStart) = (searched - lineStart, 0)
        input += bytes
        beginning += bytes.prefix(Self.beginningBytes - beginning.count)
    }

    /// Forgets the input behind the last checkpoint.
    package mutating func rewind() {
        (progress, block, input, lineStart, searched) = (checked, nil, [], 0, 0)
        if checked.lineCount == 0 { beginning = [] }
    }

    /// The next block; nil if the input so far has no further one.
    package mutating func next() throws(Problem) -> Block? {
        do throws(Problem) {
            while try takeLine() {
                let ended = try readLine()
                progress.checksum.add(line)
                progress.lineCount += 1
                progress.byteCount += line.count
                if ended != nil || progress.isComplete { checked = progress }
                if let ended { return ended }
            }
            return nil
        } catch {
            throw problem(error.code == .backupInvalid ? error.detail : "is not JSON")
        }
    }

    /// Checks that the input may end here. `next` must have returned nil.
    package func finish() throws(Problem) {
        guard !progress.isComplete else { return }
        guard progress.lineCount > 0 || !input.isEmpty else {
            throw Problem(.backupInvalid, "The file is empty.")
        }
        throw problem("is \(lineStart < input.count ? "incomplete" : "missing"): the file is cut")
    }

    private func problem(_ cause: String) -> Problem {
        let others: [(start: Bytes, hint: String)] = [
            (Bytes("{\"type\":".utf8), "The file is an error response: curl -f refuses those."),
            (Self.entryStart, "The file looks like an export, which martlet kv import reads."),
        ]
        if let other = others.first(where: { beginning.starts(with: $0.start) }) {
            return Problem(.backupInvalid, other.hint)
        }
        var detail = "Line \(progress.lineCount + 1) \(cause)."
        if !beginning.starts(with: "{".utf8) || line.suffix(2).elementsEqual("\r\n".utf8) {
            detail += " If the file is packed or was converted, unpack it, or convert it back to "
            detail += "UTF-8 with line feeds."
        }
        return Problem(.backupInvalid, detail)
    }

    // MARK: Lines

    /// Copies the next line with its line feed; false if it is incomplete.
    private mutating func takeLine() throws(Problem) -> Bool {
        guard lineStart < input.count else { return false }
        guard !progress.isComplete else { throw .cause("follows the last line of the backup") }
        let found = input.withUnsafeBytes { Self.lineEnd(in: $0, from: searched) }
        searched = found ?? input.count
        guard searched - lineStart <= Limits.backupLineBytes else {
            throw .cause("is longer than \(Limits.backupLineBytes) bytes")
        }
        guard found != nil else { return false }
        line.removeAll(keepingCapacity: true)
        line.append(contentsOf: input[lineStart..<searched])
        lineStart = searched
        return true
    }

    // Hot path: every byte. It skips eight bytes at a time if none of them is a line feed.
    private static func lineEnd(in bytes: UnsafeRawBufferPointer, from start: Int) -> Int? {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var offset = start
        while offset + 8 <= bytes.count {
            let loaded = bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            let word = loaded ^ ones &* UInt64(lineFeed)
            if (word &- ones) & ~word & ones << 7 != 0 { break }
            offset += 8
        }
        return bytes[offset...].firstIndex(of: lineFeed).map { $0 + 1 }
    }

    /// - Returns: the block that the line ends.
    private mutating func readLine() throws(Problem) -> Block? {
        let line = line
        do {
            try JSONValue.refuseManyValues(in: line)
        } catch {
            throw .cause("has more than \(Limits.jsonValues) members and elements")
        }
        guard let header = progress.header else {
            progress.header = try JSONValue.read(line) { (root) throws(Problem) in
                try BackupHeader(root)
            }
            return nil
        }
        if line.starts(with: Self.entryStart) {
            progress.entryCount += 1
            guard block != nil else { throw .cause("has a key outside of a block") }
            guard readsEntries else { return nil }
            try JSONValue.read(line) { (root) throws(Problem) in
                try add(EntryLine(root), by: header)
            }
            return nil
        }
        let frame = try JSONValue.read(line) { (root) throws(Problem) in try FrameLine(root) }
        if block != nil { return try endBlock(frame) }
        if frame.isComplete { try endFile(frame, header) } else { try beginBlock(frame, header) }
        return nil
    }

    // Hot path: once per key.
    private mutating func add(_ entry: EntryLine, by header: BackupHeader) throws(Problem) {
        guard var block = block.take() else { return }
        let isLegal =
            if block.space == .raw {
                !entry.isUnchanged && entry.version == nil
            } else {
                entry.isUnchanged ? header.since != nil : entry.version ?? .newest <= header.version
            }
        guard isLegal else { throw .cause("has a version that does not fit the first line") }
        entry.append(to: &block.content)
        block.versions.append(entry.version ?? .zero)
        guard block.isLastInOrder else { throw .cause("has a key that is out of order") }
        let count = block.content.entries.count
        guard count <= Limits.entriesPerBlock,
            count == 1 || block.content.arena.count <= Limits.bytesPerBlock
        else { throw .cause("makes its block too large") }
        self.block = block
    }

    private mutating func beginBlock(_ frame: FrameLine, _ header: BackupHeader) throws(Problem) {
        guard let space = header.spaces.dropFirst(progress.spaceIndex).first else {
            throw .cause("is not the last line, although all blocks have ended")
        }
        guard frame.block == UInt64(progress.blockCount), frame.space == space else {
            throw .cause("does not begin block \(progress.blockCount): lines are lost or moved")
        }
        let start = progress.position ?? header.range.start
        if let end = frame.end, end < start || !header.range.contains(end) {
            throw .cause("has an end that is out of order")
        }
        block = Block(
            space: space, range: KeyRange(start: start, end: frame.end ?? header.range.end))
        progress.position = frame.end
        if frame.end == nil { progress.spaceIndex += 1 }
    }

    private mutating func endBlock(_ frame: FrameLine) throws(Problem) -> Block? {
        guard frame.checkpoint == UInt64(progress.blockCount) else {
            throw .cause("does not end block \(progress.blockCount): lines are lost or moved")
        }
        try check(frame, entries: progress.entryCount - checked.entryCount)
        progress.blockCount += 1
        block?.cursor = frame.cursor
        return block.take()
    }

    private mutating func endFile(_ frame: FrameLine, _ header: BackupHeader) throws(Problem) {
        guard progress.spaceIndex == header.spaces.count,
            frame.blocks == UInt64(progress.blockCount)
        else { throw .cause("ends the backup, but blocks are missing") }
        try check(frame, entries: progress.entryCount)
        progress.isComplete = true
    }

    private func check(_ frame: FrameLine, entries: Int) throws(Problem) {
        guard frame.entries == UInt64(entries) else {
            throw .cause("counts other entries than the \(entries) that precede it")
        }
        guard frame.checksum == progress.checksum.text else {
            let first = max(checked.lineCount, 1)
            throw .cause("has a wrong checksum: the file is damaged from line \(first) to here")
        }
    }
}

extension BackupReader.Block {
    /// Whether the last key follows the one before it, and lies in the range.
    fileprivate var isLastInOrder: Bool {
        let count = content.entries.count
        let key = content.entries[count - 1].key
        if let end = range.end, end.bytes.withUnsafeBytes({ content.compare(key, with: $0) }) >= 0 {
            return false
        }
        guard count > 1 else {
            return range.start.bytes.withUnsafeBytes { content.compare(key, with: $0) } >= 0
        }
        let before = content.entries[count - 2].key
        return content.arena.withUnsafeBytes {
            content.compare(key, with: UnsafeRawBufferPointer(rebasing: $0[before])) > 0
        }
    }
}
