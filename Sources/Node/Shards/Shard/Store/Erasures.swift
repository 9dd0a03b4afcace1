/// The ranges that may contain keys of no local region, and the one that the host erases now.
///
/// Nothing of this is stored: each start looks at all keys between its regions again. A range is
/// compared with the claims only when its turn comes, and no snapshot may claim it until the host
/// has finished. History otherwise: (1) a slow erasure begins, (2) the region returns to this
/// store, (3) the erasure deletes its keys.

package import Base
internal import DequeModule

package struct Erasures: Sendable {
    /// At most one for each replica that has lost keys. Their erasure is faster than a move.
    private var waiting: Deque<KeyRange> = []
    private var current: KeyRange?
    private var hasBegun = false

    package init() {}

    /// Until then every gap is filled by a snapshot, so nothing is noted.
    package mutating func begin() { (hasBegun, waiting) = (true, [.all]) }

    package mutating func add(_ range: KeyRange) {
        if hasBegun, !range.isEmpty { waiting.append(range) }
    }

    package func isErasing(_ range: KeyRange) -> Bool { current?.overlaps(range) == true }

    func hasErased(_ range: KeyRange) -> Bool {
        hasBegun && !isErasing(range) && !waiting.contains(where: range.overlaps)
    }

    /// The range whose turn it is.
    package var next: KeyRange? { current == nil ? waiting.first : nil }

    /// Begins to erase the start of `next`, and returns it; nil if that start is claimed.
    /// - Parameter claim: the first claim that overlaps `next`.
    package mutating func take(before claim: KeyRange?) -> KeyRange? {
        guard var range = waiting.popFirst() else { return nil }
        if let claim {
            let rest = claim.end.map { range.intersection(KeyRange(start: $0)) }
            if let rest, !rest.isEmpty { waiting.prepend(rest) }
            range.end = claim.start
        }
        current = range.isEmpty ? nil : range
        return current
    }

    package mutating func end() { current = nil }
}
