/// The part of an index for one interval of keys, normally a region's share of the prefix.
///
///     key      i | first key of the section | index id | cells | row key | inverted version
///     record   bytes of the cells, 2 bytes big-endian | 0x00
///
/// Both keys are in the groups of `VersionedSpace`. The entries therefore belong to the region that
/// has the first key, and move with it as locks do. An entry lives exactly as long as its version,
/// and only proposes a row: a reader has to check that it sees this version. Frozen.
package import Base
internal import QueryEngine
package import Storage

/// The raw values are stored.
package enum IndexStage: UInt64, Hashable, Comparable, Sendable {
    /// Writes add their entries.
    case maintained
    /// Writes add their entries, and must also keep the cells unique.
    case enforced
    /// Nothing adds or reads entries any more.
    case removing

    package static func < (a: IndexStage, b: IndexStage) -> Bool { a.rawValue < b.rawValue }
}

package struct IndexEntry {
    /// Points into the stored key, and is valid only as long as the memory of that key.
    package let cells: UnsafeRawBufferPointer
    package let row: Key
    /// `newest` for an intent.
    package let version: Timestamp
}

package struct IndexSection: Hashable, Sendable {
    /// The first byte of all entries.
    package static let space = DeletedRuns.entryPrefix
    /// What an odd value has in the place of its cells. It sorts before all real cells.
    package static let oddCells: Bytes = [0]
    private static let recordCount = 3

    package let definition: IndexDefinition
    package private(set) var keys: KeyRange
    package var stage: IndexStage
    /// The stored key from which on versions may lack their entries; nil after the build.
    package var backlog: Key?
    /// The versions that the build has to pass; set from its first step to its last.
    var extent: BuildExtent?
    /// The stored key from which on entries may have to be deleted; nil if none has.
    package var sweep: Key?
    /// What all entries begin with. No other section has the same.
    package let prefix: Bytes
    /// The entries of odd values. They are kept, because every query asks for them.
    private(set) var oddEntries = KeyRange.empty

    /// A section that has yet to be built, for those of the keys that have the index's prefix.
    package init(_ definition: IndexDefinition, keys: KeyRange, stage: IndexStage = .maintained) {
        self.definition = definition
        self.keys = keys.intersection(definition.keys)
        self.stage = stage
        var prefix = [Self.space]
        VersionedSpace.append(self.keys.start.bytes, to: &prefix)
        prefix.appendUInt64(definition.id.rawValue)
        self.prefix = prefix
        backlog = Key(VersionedSpace.prefix(of: self.keys.start))
        oddEntries = entries(cells: Self.oddCells)
        if stage == .removing { remove() }
    }

    /// Whether every version of its keys has its entries.
    package var isComplete: Bool { backlog == nil && stage != .removing }
    package var hasWork: Bool { !isComplete || sweep != nil }

    /// Whether every version of these keys has its entries, as it has below the backlog.
    func serves(_ rows: KeyRange) -> Bool {
        guard stage != .removing, keys.covers(rows) else { return false }
        guard let backlog else { return true }
        return VersionedSpace.range(rows).end.map { $0 <= backlog } ?? false
    }

    /// Whether a version of this key gets entries.
    // Hot path: every write of a region with sections. A call would copy the section.
    @inline(__always)
    package func covers(_ key: Key) -> Bool { stage != .removing && keys.contains(key) }

    /// Gives up the keys from `end` on. Readers must skip their entries until these are swept.
    package mutating func shorten(to end: Key) {
        guard keys.contains(end) else { return }
        (keys.end, sweep) = (end, Key(prefix))
        oddEntries = entries(cells: Self.oddCells)
        if backlog.map(VersionedSpace.range(keys).contains) == false {
            (backlog, extent) = (nil, nil)
        }
    }

    package mutating func remove() {
        if stage != .removing || sweep == nil { sweep = Key(prefix) }
        (stage, backlog, extent) = (.removing, nil, nil)
    }

    // MARK: Entries

    package var stored: KeyRange { KeyRange(prefix: Key(prefix)) }

    package func key(cells: Bytes, row: Key, at version: Timestamp) -> Key {
        VersionedSpace.key(start(cells: cells, row: row), at: version)
    }

    /// Where the entries of the section's own rows with exactly these cells stand.
    package func entries(cells: Bytes, rows: KeyRange? = nil) -> KeyRange {
        let rows = rows?.intersection(keys) ?? keys
        return KeyRange(
            start: Key(start(cells: cells, row: rows.start)),
            end: rows.end.map { Key(start(cells: cells, row: $0)) }
                ?? Key(prefix + cells).prefixSuccessor)
    }

    private func start(cells: Bytes, row: Key) -> Bytes {
        let rowCount = VersionedSpace.storedCount(of: row.bytes)
        var stored = Bytes(capacity: prefix.count + cells.count + rowCount)
        stored += prefix
        stored += cells
        VersionedSpace.append(row.bytes, to: &stored)
        return stored
    }

    /// Adds the entries of one version.
    package func addEntries(
        of row: Key, _ value: UnsafeRawBufferPointer, at version: Timestamp,
        to batch: inout WriteBatch
    ) {
        _ = cellsAfterAddingEntries(of: row, value, at: version, to: &batch)
    }

    /// Returns nil for an odd version.
    // Hot path: every write under an index.
    func cellsAfterAddingEntries(
        of row: Key, _ value: UnsafeRawBufferPointer, at version: Timestamp,
        to batch: inout WriteBatch
    ) -> IndexCells? {
        var found = definition.cells(of: value, at: row)
        var all = found?.keys ?? [Self.oddCells]
        let frame = prefix.count + VersionedSpace.storedCount(of: row.bytes) + Self.recordCount
        let byteCount = all.reduce(0) { $0 + frame + $1.count }
        if byteCount > Limits.indexEntryBytesPerRow {
            (found, all) = (nil, [Self.oddCells])
        } else if batch.isEmpty {
            batch.reserve(count: all.count, byteCount: byteCount)
        }
        for cells in all {
            batch.put(.raw) { key in
                key.append(contentsOf: prefix)
                key.append(contentsOf: cells)
                VersionedSpace.append(row.bytes, to: &key)
                key.appendUInt64(~version.rawValue)
            } value: { record in
                record.append(UInt8(cells.count >> 8))
                record.append(UInt8(cells.count & 0xFF))
                record.append(0)
            }
        }
        return found
    }

    package func entry(
        _ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer
    ) throws(DecodeError) -> IndexEntry {
        try Self.entry(key, record, after: prefix.count)
    }

    // Hot path: every entry that a query passes. A method would copy the section.
    static func entry(
        _ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer, after prefixCount: Int
    ) throws(DecodeError) -> IndexEntry {
        guard record.count == Self.recordCount,
            case let end = prefixCount + Int(record[0]) << 8 + Int(record[1]), end < key.count
        else { throw DecodeError(expected: "an entry of an index", offset: record.count) }
        // The last byte of the cells stands in for the prefix of a versioned key.
        let parts = try VersionedSpace.parts(of: .init(rebasing: key[end - 1..<key.count]))
        var row = Bytes()
        try VersionedSpace.decode(parts.prefix, into: &row)
        return IndexEntry(
            cells: .init(rebasing: key[prefixCount..<end]), row: Key(row), version: parts.version)
    }
}
