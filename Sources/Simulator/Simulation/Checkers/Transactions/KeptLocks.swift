/// Only a failure takes a lock away. The checker looks at the leaders of a world without failures.
///
/// The next leader of a key begins with its holders and its waiters, in the same order. And no
/// transaction overtakes another one whose mode conflicts with its own, except at a reservation, or
/// with `wait_seconds=0` at a shared key. An upgrade has the place of its holder.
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
        /// The mode of each transaction's first grant, or else of its first place among the
        /// waiters.
        let modes: [OpenID: LockMode]
    }

    private var lines: [Key: Sighting] = [:]
    private var newest: [GroupID: (region: RegionDescriptor, term: Term)] = [:]
    /// The keys for which a transaction has last asked without a wait.
    private var attempts: Set<KeyUse> = []

    package init() {}

    package mutating func noteRequest(_ hold: KeyHold) {
        let uses = hold.keys.map { KeyUse(hold.holder, $0.key) }
        if hold.wait == .zero { attempts.formUnion(uses) } else { attempts.subtract(uses) }
    }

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
            let order = holders + line.waiters.map(\.id)
            found[line.key] = Sighting(
                region: group, term: term, order: order,
                takers: Set(holders + line.waiters.filter(\.isTaker).map(\.id)),
                isReserved: locks.reservations.contains { $0.range.contains(line.key) },
                isShared: modes.contains { $0 < .update },
                modes: Dictionary(zip(order, modes)) { first, _ in first })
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
            if let new = found[key], !old.isReserved, !new.isReserved,
                isOvertaken(at: key, from: old, to: new, isHandover: isHandover)
            {
                return Violation(
                    checker: .keptLocks,
                    message: "the waiters for \(key.shown) have changed their order")
            }
        }
        return nil
    }

    private func isOvertaken(at key: Key, from old: Sighting, to new: Sighting, isHandover: Bool)
        -> Bool
    {
        let common = Set(old.order).intersection(new.order)
        var before = Self.firsts(old.order, among: common)[...]
        for id in Self.firsts(new.order, among: common) {
            let passed = before.prefix { $0 != id }
            before.remove(at: passed.endIndex)
            if isHandover, !passed.isEmpty { return true }
            if old.isShared || new.isShared, attempts.contains(KeyUse(id, key)) { continue }
            for other in passed
            where [old, new].allSatisfy({ $0.modes[id]?.conflicts(with: $0.modes[other]) == true })
            {
                return true
            }
        }
        return false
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
