/// How a replica of a new region begins: empty, until a split or a snapshot gives it data.
package import Base
package import Raft

extension Replica {
    /// Creates an empty replica of another group on the same store. The store must have no log of
    /// that group.
    package func makeEmpty(of group: GroupID, at now: Instant) -> Replica {
        var settings = raft.settings
        settings.priority = 0
        settings.hasNoRoom = false
        var replica = Replica(
            group: group, id: raft.id, settings: settings,
            recovered: RecoveredState(snapshot: .empty), records: [], logBytesKept: logBytesKept,
            region: .empty(group), generator: SeededGenerator(seed: seed ^ group.number), at: now)
        replica.hasLog = false
        return replica
    }

    /// Whether the host may still write keys outside `region` for this replica.
    package var isRangeChanging: Bool { !splitsUnderWay.isEmpty || !snapshotsUnderWay.isEmpty }

    /// The membership as of the last applied entry or accepted snapshot, which is committed.
    package var appliedMembership: Membership {
        raft.trail.membership(at: max(applied, raft.trail.base.index))
    }

    mutating func adoptSplit(
        _ region: RegionDescriptor, _ start: SnapshotIdentity, at now: Instant
    ) {
        raft.step(.adoptSplit(start), at: now, into: &raftEffects)
        splitStart = start.position
        adoptSnapshot(of: region)
    }

    mutating func addStart(to append: inout LogAppend) {
        if let start = append.write.snapshot, start.position == splitStart {
            append.write.snapshot = nil
            append.start = [start]
        } else if !hasLog {
            append.start = [.empty]
        }
        hasLog = true
    }
}

extension SnapshotIdentity {
    /// The start of the log of an empty replica.
    static let empty = SnapshotIdentity(position: .start, membership: Membership())
}
