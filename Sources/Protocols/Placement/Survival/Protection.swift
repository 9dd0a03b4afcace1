/// The part of a survey of health that is about greater losses than that of a store: a host, a
/// zone, all nodes, or a stolen disk.
package import Base
package import Replication

package struct Protection: Hashable, Sendable {
    /// The fewest good copies of a region; nil without a region.
    package var fewestCopies: Int?
    /// The domains without which some region has no majority.
    package var needed: Set<FailureDomain> = []
    /// Whether each store is encrypted. Every store that sends a `Protection` has an entry.
    package var isEncrypted: [StoreID: Bool] = [:]
    package var archive: ArchiveReport?
    /// When a running node has last sent the end of a backup.
    package var backupSentAt: WallTime?
    /// Only the leader of region 1 sets it.
    package var goal: CopyGoal?

    // The store that has asked adds the rest.

    package var levels: [FailureLevel] = []
    package var exceededQuotas = 0

    package init() {}

    /// The warning of `goal`, unless all regions have more copies than the goal. The planner may
    /// keep more voters than it wants, as it does without `balance`.
    var fewerCopies: Survival.Warning? {
        guard let goal, let fewestCopies, fewestCopies <= goal.voters else { return nil }
        return goal.warning
    }

    /// Finds the domains that one set of voters needs. A store without the label may be in any
    /// domain, so it does not count towards the majority that survives the loss of one.
    mutating func judge(
        _ level: FailureLevel, good: [StoreID], majority: Int, without broken: Set<StoreLink>
    ) {
        let names = good.compactMap { level.names[$0] }
        guard names.count >= majority else {
            return needed.formUnion(level.names.values.lazy.map { FailureDomain(level.label, $0) })
        }
        for name in names {
            var electors = names.count { $0 != name }
            if !broken.isEmpty {
                electors = broken.connectedCount(
                    of: good.filter { level.names[$0] ?? name != name })
            }
            if electors < majority { needed.insert(FailureDomain(level.label, name)) }
        }
    }

    package mutating func add(_ other: Protection) {
        if let theirs = other.fewestCopies { fewestCopies = min(fewestCopies ?? .max, theirs) }
        needed.formUnion(other.needed)
        isEncrypted.merge(other.isEncrypted) { $1 }
        archive = other.archive?.merged(with: archive) ?? archive
        backupSentAt = [backupSentAt, other.backupSentAt].compactMap { $0 }.max()
        goal = goal ?? other.goal
    }
}
