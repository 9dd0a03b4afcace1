/// The keys that one transaction has locked in a region.
///
/// They are sorted, so that a question about a range need not visit the locks of a whole region.
internal import Base
internal import Transactions

struct HeldKeys: Sendable {
    /// Ascending.
    private(set) var all: [Key] = []
    /// The bytes that these keys count towards the region's limit for locks.
    private(set) var lockBytes = 0

    subscript(range: KeyRange) -> ArraySlice<Key> {
        let first = all.partitionPoint { $0 < range.start }
        let end = range.end.map { end in all.partitionPoint { $0 < end } } ?? all.count
        return all[first..<max(first, end)]
    }

    func contains(_ key: Key) -> Bool { index(of: key) != nil }

    /// Returns false if the transaction has the key already.
    mutating func insert(_ key: Key) -> Bool {
        let isLast = all.last.map { $0 < key } ?? true
        let index = isLast ? all.count : all.partitionPoint { $0 < key }
        guard isLast || all[index] != key else { return false }
        all.insert(key, at: index)
        lockBytes += key.lockBytes
        return true
    }

    /// Removes these keys, or with nil all. Returns those that the transaction had.
    mutating func remove(_ keys: Set<Key>?) -> [Key] {
        guard let keys else { return exchange(&self, with: HeldKeys()).all }
        let removed = keys.compactMap(index(of:)).sorted(by: >).map { all.remove(at: $0) }
        lockBytes -= removed.lockBytes
        return removed
    }

    /// Removes keys until the bytes are spent, and returns them.
    mutating func remove(outside range: KeyRange, spending bytes: inout Int) -> [Key] {
        var removed: [Key] = []
        let (start, end) = (self[range].startIndex, self[range].endIndex)
        for part in [end..<all.count, 0..<start] {
            var first = part.upperBound
            while bytes > 0, first > part.lowerBound {
                first -= 1
                bytes -= all[first].lockBytes
            }
            removed += all[first..<part.upperBound]
            all.removeSubrange(first..<part.upperBound)
        }
        lockBytes -= removed.lockBytes
        return removed
    }

    private func index(of key: Key) -> Int? {
        let index = all.partitionPoint { $0 < key }
        return index < all.count && all[index] == key ? index : nil
    }
}

extension Sequence<Key> {
    var lockBytes: Int { reduce(0) { $0 + $1.lockBytes } }
}

extension Key {
    var lockBytes: Int { bytes.count + Limits.bytesPerOpenKey }
}
