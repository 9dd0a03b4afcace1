/// Finds the writes that make a range equal to a block of a backup, in either key space.
///
/// The caller passes the stored keys of the range in order. Equal values are not written, so a
/// block can be loaded any number of times. A block is small, but the range may have any number of
/// other keys: after `Limits.deletionsPerLoad` of them the result names the range that is left.
/// The same happens if the values have too many entries in indexes.
package import Base
package import Storage

extension Limits {
    /// Keys that the load of one block deletes in one log entry, and their size.
    package static let deletionsPerLoad = 10_000
    package static let deletedBytesPerLoad = 1 << 20
}

package struct BlockComparison: Sendable {
    package struct Change: Hashable, Sendable {
        package var key: Key
        /// nil deletes the key.
        package var value: Bytes?
        package var expiresAt: WallTime?
    }

    package private(set) var changes: [Change] = []
    /// `kept` counts the entries of the block that have expired.
    package private(set) var result = UndoResult(target: .zero)

    private let block: RestoreBlock
    private let range: KeyRange
    private let wall: WallTime
    /// The entries in the range that have not been compared.
    private var waiting: Range<Int>
    private var deletions = RangeWeight.none
    fileprivate var sections: IndexSections?
    fileprivate var entryBytesLeft = Int.max

    /// - Parameter wall: entries that have expired by this time count as unlisted.
    package init(_ block: RestoreBlock, in range: KeyRange, at wall: WallTime) {
        self.block = block
        self.range = range
        self.wall = wall
        let first = block.count(before: range.start)
        waiting = first..<max(first, block.count(before: range.end))
    }

    /// Takes the next stored key. Its value may have expired.
    package mutating func visit(
        _ key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, expiresAt: WallTime?
    ) -> ScanStep {
        while let next = waiting.first, block.compare(block.entries[next].key, with: key) < 0 {
            addMissing()
            guard result.rest == nil else { return .stop }
        }
        guard entryBytesLeft > 0, deletions.keys < Limits.deletionsPerLoad,
            deletions.keyBytes < Limits.deletedBytesPerLoad
        else {
            result.rest = KeyRange(start: Key(Bytes(key)), end: range.end)
            return .stop
        }
        if let next = waiting.first, block.compare(block.entries[next].key, with: key) == 0 {
            let entry = block.entries[waiting.removeFirst()]
            guard let listed = entry.value else { return .more }
            guard hasExpired(entry.expiresAt) else {
                let isSame = entry.expiresAt == expiresAt && block.compare(listed, with: value) == 0
                if !isSame { put(entry) }
                return .more
            }
            result.kept += 1
        }
        changes.append(Change(key: Key(Bytes(key))))
        deletions.keys += 1
        deletions.keyBytes += key.count
        if !hasExpired(expiresAt) { result.deleted += 1 }
        return .more
    }

    /// Ends the comparison, after the last stored key or after `visit` has stopped it.
    package mutating func finish() {
        while result.rest == nil, !waiting.isEmpty { addMissing() }
    }

    /// Takes the next entry, whose key is not stored. If an earlier file had its value, that has
    /// expired since.
    private mutating func addMissing() {
        let entry = block.entries[waiting.removeFirst()]
        if entryBytesLeft <= 0 {
            result.rest = KeyRange(start: block.key(of: entry), end: range.end)
        } else if entry.value == nil || hasExpired(entry.expiresAt) {
            result.kept += 1
        } else {
            put(entry)
        }
    }

    private mutating func put(_ entry: RestoreBlock.Entry) {
        result.restored += 1
        let (key, value) = (block.key(of: entry), block.value(of: entry))
        if let sections, let value { entryBytesLeft -= sections.entryBytes(of: key, value) }
        changes.append(Change(key: key, value: value, expiresAt: entry.expiresAt))
    }

    private func hasExpired(_ expiresAt: WallTime?) -> Bool {
        expiresAt.map { $0 <= wall } ?? false
    }
}

extension RestoreBlock {
    /// Decides an undo that takes its state from this block.
    func compare(
        _ undo: Transaction.Undo, with reader: VersionReader
    ) throws(StorageError) -> UndoRule.Finding {
        var comparison = BlockComparison(self, in: undo.range, at: reader.wall)
        comparison.sections = reader.records.sections
        comparison.entryBytesLeft = reader.limits.indexEntryBytesPerUndo
        let ending = try reader.scan(undo.range) { key, entry in
            comparison.visit(key, value: entry.value, expiresAt: entry.expiresAt)
        }
        guard ending == .complete || ending == .stopped else { return .unwanted }
        comparison.finish()
        var writes = PendingWrites()
        for change in comparison.changes where !undo.dryRun {
            let expiry = change.expiresAt.map { PendingWrites.Expiry.at($0) } ?? .never
            writes.write(change.key, change.value.map { .put($0, expiry) } ?? .delete)
        }
        return .changes(comparison.result, writes)
    }
}
