/// Two holders of one key in conflicting modes never both commit, whatever fails.
///
/// It uses only what clients see. A client has a lock from the response that grants it, at least
/// until it sends its commit.
package import Base
package import Transactions

package struct ExclusiveHolders: Sendable {
    package typealias Lock = (key: Key, mode: LockMode, since: Instant)

    /// The pairs of modes that go together, written down apart from the rule of the node.
    private static let compatible: Set<Set<LockMode>> = [
        [.exists], [.shared], [.exists, .shared], [.exists, .update],
    ]

    private var holders: [Key: [(name: String, mode: LockMode, time: ClosedRange<Instant>)]] = [:]

    package init() {}

    /// Takes a transaction that has committed, with the time at which it got each lock.
    package mutating func add(_ name: String, locks: [Lock], committingSince end: Instant)
        -> Violation?
    {
        for (key, mode, start) in locks where start <= end {
            let other = holders[key]?.first {
                $0.time.overlaps(start...end) && $0.name != name
                    && !Self.compatible.contains([$0.mode, mode])
            }
            if let other {
                return Violation(
                    checker: .exclusiveHolders,
                    message:
                        "\(other.name) and \(name) have held \(key.shown) together, and committed")
            }
            holders[key, default: []].append((name, mode, start...end))
        }
        return nil
    }
}
