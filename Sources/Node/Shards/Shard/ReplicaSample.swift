/// What the checkers of a simulation need of each replica after every turn.
///
/// One mutating call collects it. A question for each value would copy the shard, and those copies
/// would take a third of the simulator's time.
package import Base
internal import Replication

package struct ReplicaSample: Sendable {
    package let status: GroupStatus
    /// Until when the replica answers reads alone.
    package let leaseEnd: Instant
    /// The time of the group; nil while the replica does not know it.
    package let time: WallTime?
    /// Whether that time stands still until region 1 answers.
    package let isTimeStanding: Bool
}

extension Shard {
    package mutating func sampleReplicas(at now: Now) -> [ReplicaSample] {
        table.regions.indices.compactMap { table.regions[$0].sample(at: now) }
    }
}

extension Region {
    fileprivate mutating func sample(at now: Now) -> ReplicaSample? {
        guard let status = Shard.status(of: self) else { return nil }
        let isLeased = hasLease(at: now.instant) && !status.region.isFrozen
        return ReplicaSample(
            status: status, leaseEnd: isLeased ? standing.leaseEnd : .origin,
            time: shownTime(at: now), isTimeStanding: time.clock.isStanding)
    }
}
