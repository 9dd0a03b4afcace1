/// A set of key ranges that may overlap, for finding the watches of a key among thousands.
///
/// It is a treap in the order of the starts, in which each node knows the greatest end below it
/// (an interval tree). Nodes are immutable, so the tree is a value, and a change copies one path.
package import Base

package struct RangeTree: Sendable {
    private final class Fork: Sendable {
        let range: KeyRange
        let priority: UInt64
        let left: Fork?
        let right: Fork?
        /// The greatest end of the subtree; nil if a range has none.
        let reach: Key?

        init(_ range: KeyRange, _ priority: UInt64, _ left: Fork?, _ right: Fork?) {
            (self.range, self.priority, self.left, self.right) = (range, priority, left, right)
            var reach = range.end
            if let left { reach = later(reach, left.reach) }
            if let right { reach = later(reach, right.reach) }
            self.reach = reach
        }

        func with(_ left: Fork?, _ right: Fork?) -> Fork { Fork(range, priority, left, right) }
    }

    private var root: Fork?
    private var priorities = SeededGenerator(seed: 1)

    package init() {}

    // MARK: Changes

    /// Many ranges together cost far less than one after the other, because no node is copied for
    /// each of them.
    /// - Parameter ranges: distinct, not empty, and not in the set.
    package mutating func insert(_ ranges: [KeyRange]) {
        let ranks = ranges.map { _ in priorities.next() }
        root = Self.union(root, Self.tree(of: ranges.sorted(by: precedes), ranks[...]))
    }

    package mutating func remove(_ ranges: [KeyRange]) {
        root = Self.subtract(ranges.sorted(by: precedes)[...], from: root)
    }

    /// The tree of the sorted `ranges` at the indices of `ranks`, which has their priorities.
    private static func tree(of ranges: [KeyRange], _ ranks: ArraySlice<UInt64>) -> Fork? {
        guard let top = ranks.indices.max(by: { ranks[$0] < ranks[$1] }) else { return nil }
        let (lower, upper) = (ranks[..<top], ranks[(top + 1)...])
        return Fork(ranges[top], ranks[top], tree(of: ranges, lower), tree(of: ranges, upper))
    }

    private static func union(_ a: Fork?, _ b: Fork?) -> Fork? {
        guard let a, let b else { return a ?? b }
        guard a.priority >= b.priority else { return union(b, a) }
        let (lower, upper) = split(b, around: a.range)
        return a.with(union(a.left, lower), union(a.right, upper))
    }

    private static func subtract(_ ranges: ArraySlice<KeyRange>, from node: Fork?) -> Fork? {
        guard let node, !ranges.isEmpty else { return node }
        let place = ranges.endOfPrefix { precedes($0, node.range) }
        let isRemoved = ranges[place...].first == node.range
        let left = subtract(ranges[..<place], from: node.left)
        let right = subtract(ranges[(isRemoved ? place + 1 : place)...], from: node.right)
        return isRemoved ? join(left, right) : node.with(left, right)
    }

    /// The ranges before this one and behind it.
    private static func split(_ node: Fork?, around range: KeyRange) -> (Fork?, Fork?) {
        guard let node else { return (nil, nil) }
        let isBefore = precedes(node.range, range)
        let (lower, upper) = split(isBefore ? node.right : node.left, around: range)
        return isBefore
            ? (node.with(node.left, lower), upper) : (lower, node.with(upper, node.right))
    }

    private static func join(_ lower: Fork?, _ upper: Fork?) -> Fork? {
        guard let lower, let upper else { return lower ?? upper }
        return lower.priority > upper.priority
            ? lower.with(lower.left, join(lower.right, upper))
            : upper.with(join(lower, upper.left), upper.right)
    }

    // MARK: Searches

    /// The ranges that share a key with this one, in their order.
    package func ranges(overlapping range: KeyRange) -> [KeyRange] {
        var found: [KeyRange] = []
        Self.visit(root, reaching: range.start, while: { isBefore($0, range.end) }) {
            found.append($0)
        }
        return found
    }

    /// Visits the ranges that contain any of the ascending keys, with the indices of those keys.
    // Hot path: every round.
    package func forEach(containing keys: [Key], _ body: (KeyRange, Range<Int>) -> Void) {
        Self.visit(root, containing: keys[...], body)
    }

    private static func visit(
        _ node: Fork?, containing keys: ArraySlice<Key>, _ body: (KeyRange, Range<Int>) -> Void
    ) {
        guard let node, let first = keys.first, isBefore(first, node.reach) else { return }
        let keys = keys[..<keys.endOfPrefix { isBefore($0, node.reach) }]
        visit(node.left, containing: keys, body)
        let start = keys.endOfPrefix { $0 < node.range.start }
        let end = keys[start...].endOfPrefix { isBefore($0, node.range.end) }
        if start < end { body(node.range, start..<end) }
        visit(node.right, containing: keys[start...], body)
    }

    /// Visits the ranges that end behind the key, as long as their starts meet the condition.
    private static func visit(
        _ node: Fork?, reaching key: Key, while holds: (Key) -> Bool, _ body: (KeyRange) -> Void
    ) {
        guard let node, isBefore(key, node.reach) else { return }
        visit(node.left, reaching: key, while: holds, body)
        guard holds(node.range.start) else { return }
        if isBefore(key, node.range.end) { body(node.range) }
        visit(node.right, reaching: key, while: holds, body)
    }

    /// The smallest range with all keys of the set that lie within these bounds; nil if none does.
    package func hull(within bounds: KeyRange = .all) -> KeyRange? {
        var first = root
        while let node = first {
            if let left = node.left, isBefore(bounds.start, left.reach) {
                first = left
            } else if isBefore(bounds.start, node.range.end) {
                break
            } else {
                first = node.right
            }
        }
        guard var hull = first?.range, hull.overlaps(bounds) else { return nil }
        var next = root
        while let node = next {
            guard isBefore(node.range.start, bounds.end) else {
                next = node.left
                continue
            }
            hull.end = later(hull.end, node.range.end)
            if let left = node.left { hull.end = later(hull.end, left.reach) }
            next = node.right
        }
        return hull.intersection(bounds)
    }
}

/// The greater of two ends, of which nil lies behind all keys.
private func later(_ a: Key?, _ b: Key?) -> Key? { a.flatMap { a in b.map { max(a, $0) } } }

private func isBefore(_ key: Key, _ end: Key?) -> Bool { end.map { key < $0 } ?? true }

/// The order of the tree.
private func precedes(_ a: KeyRange, _ b: KeyRange) -> Bool {
    a.start == b.start ? a.end.map { isBefore($0, b.end) } ?? false : a.start < b.start
}

extension ArraySlice {
    /// The index behind the first elements that meet the condition, if no later one does.
    fileprivate func endOfPrefix(where holds: (Element) -> Bool) -> Int {
        var (low, high) = (startIndex, endIndex)
        while low < high {
            let middle = (low + high) / 2
            if holds(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
