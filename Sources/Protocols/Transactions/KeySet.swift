/// Keys and ranges in order, so that two sets are compared with binary searches. A large set
/// also has a `KeyFilter`, which saves most of them.
package import Base

package struct KeySet: Equatable, Sendable {
    /// Ascending; a key may occur twice.
    package let keys: [Key]
    /// Ascending and disjoint; none is empty.
    package let ranges: [KeyRange]
    /// nil for few keys.
    private let filter: KeyFilter?

    // Hot path: every versioned write. Most have one key, and need no copy.
    package init(_ footprint: Transaction.Footprint) {
        keys = footprint.keys.count > 1 ? footprint.keys.sorted() : footprint.keys
        ranges = footprint.ranges.isEmpty ? [] : Self.merge(footprint.ranges)
        filter = keys.count > KeyFilter.keysSearched ? KeyFilter(keys) : nil
    }

    package static func == (a: KeySet, b: KeySet) -> Bool {
        a.keys == b.keys && a.ranges == b.ranges
    }

    package var count: Int { keys.count + ranges.count }

    package func contains(_ key: Key) -> Bool {
        let place = keys.partitionPoint { $0 < key }
        if place < keys.count, keys[place] == key { return true }
        let after = ranges.partitionPoint { $0.start <= key }
        return after > 0 && ranges[after - 1].contains(key)
    }

    package func overlaps(_ range: KeyRange) -> Bool {
        let key = keys.partitionPoint { $0 < range.start }
        if key < keys.count, range.contains(keys[key]) { return true }
        let first = ranges.partitionPoint { own in own.end.map { $0 <= range.start } ?? false }
        return first < ranges.count && ranges[first].overlaps(range)
    }

    /// The parts of a transaction are intervals, so that their bounds already decide.
    package func overlaps(_ other: KeySet) -> Bool {
        guard count <= other.count else { return other.overlaps(self) }
        guard count == 1 || !precedes(other) && !other.precedes(self) else { return false }
        if ranges.contains(where: other.overlaps) { return true }
        guard let theirs = other.filter else { return keys.contains { other.contains($0) } }
        if !other.ranges.isEmpty {
            // The shorter list is searched in the longer one.
            if keys.count < other.ranges.count { return keys.contains { other.contains($0) } }
            if other.ranges.contains(where: overlaps) { return true }
        }
        guard let filter else {
            return keys.contains { theirs.mayContain($0) && other.contains($0) }
        }
        return theirs.sharesKey(with: filter) { other.contains(keys[$0]) }
    }

    /// Whether all its keys are below all keys of the other set.
    private func precedes(_ other: KeySet) -> Bool {
        func isBelow(_ bound: Key?) -> Bool {
            guard let bound else { return true }
            if let key = keys.last, key >= bound { return false }
            guard let range = ranges.last else { return true }
            return range.end.map { $0 <= bound } ?? false
        }
        return isBelow(other.keys.first) && isBelow(other.ranges.first?.start)
    }

    private static func merge(_ ranges: [KeyRange]) -> [KeyRange] {
        let areApart = ranges.indices.dropFirst().allSatisfy { place in
            ranges[place - 1].end.map { $0 < ranges[place].start } ?? false
        }
        if areApart, !ranges.contains(where: \.isEmpty) { return ranges }
        var merged: [KeyRange] = []
        for range in ranges.sorted(by: { $0.start < $1.start }) where !range.isEmpty {
            guard let last = merged.last, last.end.map({ range.start <= $0 }) ?? true else {
                merged.append(range)
                continue
            }
            merged[merged.count - 1].end = last.end.flatMap { end in range.end.map { max(end, $0) }
            }
        }
        return merged
    }
}
