/// The keys that one transaction has locked in a region.
///
/// They are sorted, so that a question about a range need not visit the locks of a whole region.
internal import Base

struct HeldKeys: Sendable {
    /// Ascending.
    private(set) var all: [Key] = []
    private var byteCount = 0

    subscript(range: KeyRange) -> ArraySlice<Key> {
        let first = all.partitionPoint { $0 < range.start }
        let end = range.end.map { end in all.partitionPoint { $0 < end } } ?? all.count
        return all[first..<max(first, end)]
    }

    func contains(_ key: Key) -> Bool { index(of: key) != nil }

    func byteCount(in range: KeyRange) -> Int {
        let keys = self[range]
        return keys.count == all.count ? byteCount : keys.byteCount
    }

    /// Returns false if the transaction has the key already.
    mutating func insert(_ key: Key) -> Bool {
        let isLast = all.last.map { $0 < key } ?? true
        let index = isLast ? all.count : all.partitionPoint { $0 < key }
        guard isLast || all[index] != key else { return false }
        all.insert(key, at: index)
        byteCount += key.bytes.count
        return true
    }

    /// Removes these keys, or with nil all. Returns those that the transaction had.
    mutating func remove(_ keys: Set<Key>?) -> [Key] {
        guard let keys else { return exchange(&self, with: HeldKeys()).all }
        let removed = keys.compactMap(index(of:)).sorted(by: >).map { all.remove(at: $0) }
        byteCount -= removed.byteCount
        return removed
    }

    /// Returns the keys that it has removed.
    mutating func keep(inside range: KeyRange) -> [Key] {
        let kept = self[range]
        let removed = Array(all[..<kept.startIndex]) + all[kept.endIndex...]
        guard !removed.isEmpty else { return [] }
        (all, byteCount) = (Array(kept), byteCount - removed.byteCount)
        return removed
    }

    private func index(of key: Key) -> Int? {
        let index = all.partitionPoint { $0 < key }
        return index < all.count && all[index] == key ? index : nil
    }
}

extension Sequence<Key> {
    fileprivate var byteCount: Int { reduce(0) { $0 + $1.bytes.count } }
}
