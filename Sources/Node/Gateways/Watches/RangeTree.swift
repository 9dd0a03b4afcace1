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

    /// - Parameter range: is not empty, and not in the set.
    package mutating func insert(_ range: KeyRange) {
        let (lower, upper) = Self.split(root, around: range)
        root = Self.join(Self.join(lower, Fork(range, priorities.next(), nil, nil)), upper)
    }

    package mutating func remove(_ range: KeyRange) {
        let (lower, upper) = Self.split(root, around: range)
        root = Self.join(lower, upper)
    }

    /// The ranges before this one and behind it.
    private static func split(_ node: Fork?, around range: KeyRange) -> (Fork?, Fork?) {
        guard let node else { return (nil, nil) }
        guard node.range != range else { return (node.left, node.right) }
        let isBefore =
            node.range.start == range.start
            ? later(node.range.end, range.end) == range.end : node.range.start < range.start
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

    // Hot path: every change.
    package func forEach(containing key: Key, _ body: (KeyRange) -> Void) {
        Self.visit(root, reaching: key, while: { $0 <= key }, body)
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
