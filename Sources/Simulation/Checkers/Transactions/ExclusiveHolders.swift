/// Two holders of one lock never both commit, whatever fails.
///
/// It uses only what clients see. A client has a lock from the response that grants it, at least
/// until it sends its commit.
package import Base

package struct ExclusiveHolders: Sendable {
    private var holders: [Key: [(name: String, time: ClosedRange<Instant>)]] = [:]

    package init() {}

    /// Takes a transaction that has committed, with the time at which it got each lock.
    package mutating func add(_ name: String, locks: [Key: Instant], committingSince end: Instant)
        -> Violation?
    {
        for (key, start) in locks.sorted(by: { $0.key < $1.key }) where start <= end {
            if let other = holders[key]?.first(where: { $0.time.overlaps(start...end) }) {
                return Violation(
                    checker: .exclusiveHolders,
                    message:
                        "\(other.name) and \(name) have held \(key.shown) together, and committed")
            }
            holders[key, default: []].append((name, start...end))
        }
        return nil
    }
}
