/// The entries of the map in the order of their ends, and by region.
///
/// Both indexes consist of small parts, so that no change copies or rehashes a million entries.

internal import Base
internal import Placement
internal import Raft
internal import Replication
internal import Transactions

/// A record of the map, and what the planner knows of its region only in memory.
struct MapEntry: Sendable {
    var record: MapRecord
    /// The store that has reported the region last, and its term then.
    var leader: StoreID?
    var term: Term = 0
    var unlockedBelow = Timestamp.zero

    var id: GroupID { record.region.route.region }
    var range: KeyRange { record.region.range }
}

struct SortedRegions: Sendable {
    private typealias Position = (chunk: Int, offset: Int)

    private static let entriesPerChunk = 256
    private static let idsPerPart: UInt64 = 4_096

    /// No chunk is empty, and no two entries share a key.
    private var chunks: [[MapEntry]] = []
    /// The start of each region that is not a remainder. A part has consecutive ids, so that the
    /// parts do not all grow in the same step.
    private var starts: [UInt64: [GroupID: Key]] = [:]

    subscript(region: GroupID) -> MapEntry? {
        position(of: region).map { chunks[$0.chunk][$0.offset] }
    }

    /// Changes an entry without changing its range, and returns it.
    mutating func update(_ region: GroupID, _ change: (inout MapEntry) -> Void) -> MapEntry? {
        guard let (chunk, offset) = position(of: region) else { return nil }
        change(&chunks[chunk][offset])
        return chunks[chunk][offset]
    }

    /// Visits the entries that end behind a key, in order, until `visit` returns false.
    func forEach(from key: Key, _ visit: (MapEntry) -> Bool) {
        let first = position(behind: key)
        for chunk in first.chunk..<chunks.count {
            for entry in chunks[chunk][(chunk == first.chunk ? first.offset : 0)...] {
                guard visit(entry) else { return }
            }
        }
    }

    /// The last entry that ends at the key or before it.
    func last(before key: Key) -> MapEntry? {
        let (chunk, offset) = position(behind: key)
        return offset > 0 ? chunks[chunk][offset - 1] : chunk > 0 ? chunks[chunk - 1].last : nil
    }

    /// Adds an entry whose keys no other entry has.
    mutating func insert(_ entry: MapEntry) {
        var entry = entry
        var (chunk, offset) = position(behind: entry.range.start)
        if offset == 0, chunk > 0 { (chunk, offset) = (chunk - 1, chunks[chunk - 1].count) }
        // Neighbours share the memory of their border.
        if offset > 0, let end = chunks[chunk][offset - 1].range.end, end == entry.range.start {
            entry.record.region.range.start = end
        }
        if !entry.record.isRemainder {
            starts[Self.part(entry.id), default: [:]][entry.id] = entry.range.start
        }
        if chunks.isEmpty || offset == Self.entriesPerChunk && chunk == chunks.count - 1 {
            chunks.append([entry])
            chunks[chunks.count - 1].reserveCapacity(Self.entriesPerChunk + 1)
            return
        }
        chunks[chunk].insert(entry, at: offset)
        guard chunks[chunk].count > Self.entriesPerChunk else { return }
        chunks.insert(Array(chunks[chunk][(Self.entriesPerChunk / 2)...]), at: chunk + 1)
        chunks[chunk].removeSubrange((Self.entriesPerChunk / 2)...)
    }

    /// Removes the entry that begins at this key.
    mutating func remove(at start: Key) -> MapEntry {
        let (chunk, offset) = position(behind: start)
        let entry = chunks[chunk].remove(at: offset)
        invariant(entry.range.start == start, "a replaced record is in the map")
        if chunks[chunk].isEmpty { chunks.remove(at: chunk) }
        if starts[Self.part(entry.id)]?[entry.id] == start {
            starts[Self.part(entry.id)]?[entry.id] = nil
        }
        return entry
    }

    private static func part(_ region: GroupID) -> UInt64 { region.number / idsPerPart }

    private func position(of region: GroupID) -> Position? {
        starts[Self.part(region)]?[region].map(position(behind:))
    }

    /// The first entry that ends behind the key; the number of chunks if there is none.
    private func position(behind key: Key) -> Position {
        func endsBehind(_ chunk: Int, _ offset: Int) -> Bool {
            chunks[chunk][offset].record.region.range.end.map { $0 > key } ?? true
        }
        let chunk = Self.first(of: chunks.count) { endsBehind($0, chunks[$0].count - 1) }
        guard chunk < chunks.count else { return (chunk, 0) }
        return (chunk, Self.first(of: chunks[chunk].count) { endsBehind(chunk, $0) })
    }

    private static func first(of count: Int, where isBehind: (Int) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if isBehind(middle) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
