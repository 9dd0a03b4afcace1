/// Only a failure takes a lock away. It looks at the leaders of a world without failures.
///
/// The next leader of a key begins with its holders and its waiters, in the same order. And no
/// transaction overtakes another one in a queue, except at a reservation or at a shared key.
package import Base
package import Raft
package import Replication
package import Transactions

package struct KeptLocks: Sendable {
    private struct Sighting: Sendable {
        let region: GroupID
        let term: Term
        /// The holders, and then the waiters.
        var order: [OpenID]
        let takers: Set<OpenID>
        let isReserved: Bool
        let isShared: Bool
    }

    private var lines: [Key: Sighting] = [:]
    private var newest: [GroupID: (region: RegionDescriptor, term: Term)] = [:]

    package init() {}

    /// A transaction gives up these keys by itself, or with none all. It may be back in their
    /// queues before the end of the turn.
    package mutating func noteLeaving(_ id: OpenID, keys: [Key]) {
        for key in keys.isEmpty ? Array(lines.keys) : keys {
            lines[key]?.order.removeAll { $0 == id }
        }
    }

    /// Takes the locks of a leader after one of its turns.
    package mutating func observe(_ locks: LockHandover, of region: RegionDescriptor, in term: Term)
        -> Violation?
    {
        let (group, range) = (region.route.region, region.versionedRange)
        // A former leader may not know yet that it has a successor.
        guard newest[group]?.term ?? 0 <= term else { return nil }
        newest[group] = (region, term)
        var found: [Key: Sighting] = [:]
        for line in locks.lines {
            let holders = line.grants.map(\.id)
            let modes = line.grants.map(\.mode) + line.waiters.map(\.mode)
            found[line.key] = Sighting(
                region: group, term: term, order: holders + line.waiters.map(\.id),
                takers: Set(holders + line.waiters.filter(\.isTaker).map(\.id)),
                isReserved: locks.reservations.contains { $0.range.contains(line.key) },
                isShared: modes.contains { $0 < .update })
        }
        for key in Set(lines.keys.filter(range.contains) + found.keys).sorted()
        where !hasMoved(key, from: region) {
            guard let old = exchange(&lines[key], with: found[key]) else { continue }
            let order = found[key]?.order ?? []
            let isHandover = old.region != group || old.term != term
            if isHandover,
                !old.order.filter(old.takers.contains).allSatisfy(order.contains)
            {
                return Violation(
                    checker: .keptLocks,
                    message:
                        "region \(group) has dropped a lock or a waiter of \(key.shown)"
                )
            }
            let common = Set(old.order).intersection(order)
            if !old.isReserved, found[key]?.isReserved == false,
                isHandover || !old.isShared && found[key]?.isShared == false,
                Self.firsts(old.order, among: common) != Self.firsts(order, among: common)
            {
                return Violation(
                    checker: .keptLocks,
                    message: "the waiters for \(key.shown) have changed their order")
            }
        }
        return nil
    }

    /// Whether the child of a split leads before its parent's leader has applied the split.
    private func hasMoved(_ key: Key, from region: RegionDescriptor) -> Bool {
        newest.values.contains {
            $0.region.route.epoch > region.route.epoch && $0.region.versionedRange.contains(key)
        }
    }

    private static func firsts(_ order: [OpenID], among common: Set<OpenID>) -> [OpenID] {
        var rest = common
        return order.filter { rest.remove($0) != nil }
    }
}
