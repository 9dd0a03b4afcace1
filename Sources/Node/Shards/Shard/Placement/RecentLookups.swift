/// Limits the lookups of a store. Gateways repeat refused requests, and each refusal asks for a
/// lookup, so a lost one needs no timer and a skipped one comes again.

package import Base

package struct RecentLookups: Sendable {
    /// Lookups that are unanswered at once. Each reads a few records on a replica of region 1.
    private static let countMax = 64

    private var asked: [(key: Key, at: Instant)] = []

    package init() {}

    /// Returns whether the key should be looked up now.
    package mutating func begin(_ key: Key, at now: Instant) -> Bool {
        asked.removeAll { $0.at + Limits.leaderRetry <= now }
        guard asked.count < Self.countMax, !asked.contains(where: { $0.key == key }) else {
            return false
        }
        asked.append((key, now))
        return true
    }

    package mutating func end(_ key: Key) { asked.removeAll { $0.key == key } }
}
