/// How a replica of a new region begins: empty, until a split or a snapshot gives it data. Until
/// then the parent's log stands for the new region, so a snapshot must not discard a split.
package import Base
package import Raft
internal import Storage

extension Replica {
    /// Creates an empty replica of another group on the same store. The store must have no log of
    /// that group, or only a tombstone.
    /// - Parameter id: nil for that of this replica.
    package func makeEmpty(of group: GroupID, as id: ReplicaID? = nil, at now: Instant) -> Replica {
        let id = id ?? raft.id
        var settings = raft.settings
        settings.priority = 0
        settings.hasNoRoom = false
        var replica = Replica(
            group: group, id: id, settings: settings,
            recovered: RecoveredState(snapshot: .empty), records: [], logBytesKept: keptLog.limits,
            region: .empty(group),
            generator: SeededGenerator(seed: seed ^ group.number ^ UInt64(id.generation) << 40),
            at: now)
        replica.hasLog = false
        return replica
    }

    /// Whether the data may lack `region`, and the host may still write keys outside it.
    package var isRangeChanging: Bool {
        !splitsUnderWay.isEmpty || !snapshotsUnderWay.isEmpty || applied < lastFreezeOrThaw
    }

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

    /// Adds the position that the split will have if the core accepts it as the next entry.
    var splitRecord: WriteBatch {
        var record = WriteBatch()
        let position = LogPosition(index: raft.trail.lastIndex + 1, term: raft.term)
        SplitRecords(of: group).add(position, to: &record)
        return record
    }

    /// Applies the log through the last split that both the log and the snapshot contain, before
    /// the snapshot replaces the log. So every store that has helped to commit a split gets the
    /// child. History otherwise: (1) A and B commit a split, but B does not learn that, (2) B and C
    /// receive snapshots of the parent, (3) only A has the child's keys.
    ///
    /// The core receives the empty append that the leader would have sent if it still had its log.
    /// A split that is not on disk yet is not applied, but no leader has counted that copy. The
    /// host applies the entries before it installs the snapshot, and the installation flushes them.
    mutating func commitSplits(
        before snapshot: PeerMessage, _ beat: Beat, at now: Instant,
        into effects: inout [ReplicaEffect]
    ) {
        let logged = snapshot.summary.splits.last { raft.trail.term(at: $0.index) == $0.term }
        guard let logged, logged.index > raft.commit else { return }
        var message = snapshot.message
        message.body = .append(
            Append(previous: logged, entries: [], commit: logged.index, beat: beat))
        raft.step(.received(message), at: now, into: &raftEffects)
        executeRaftEffects(into: &effects)
        applyPostponed(into: &effects)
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
