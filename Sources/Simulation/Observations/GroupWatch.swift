/// The observations that the checkers need of each Raft group and of each of its replicas.
internal import Base
internal import Node
internal import Raft
internal import Raw
internal import Replication
internal import Storage

final class GroupWatch {
    let id: GroupID
    var elections = ElectionSafety()
    var votes = VoteOnce()
    var resends = Resends()
    var logs = LogMatching()
    var committed = CommittedLog()
    /// The last index that was added to the world's `EffectOrder`.
    var ordered: LogIndex = 0
    /// The leader's last entry at an instant, until that entry is applied.
    var awaitedEntry: (index: LogIndex, since: Instant)?
    var orderedAt = Instant.origin
    /// The latest time in any entry that was applied.
    var recordedTime = WallTime(milliseconds: 0)
    /// The time up to which applied entries have recorded expiries. A split passes it on.
    var expiredTime = WallTime(milliseconds: 0)

    init(of id: GroupID) { self.id = id }
}

final class ReplicaWatch {
    let group: GroupID
    /// The last entry submitted or recovered at each index, including compacted entries.
    var entries: [LogIndex: Bytes] = [:]
    /// The last applied index that was compared with other replicas since the start.
    var checkedApplied: LogIndex = 0
    /// The status after the last turn; nil while the node is down or has no such replica.
    var status: GroupStatus?
    /// The time by which the replica expired keys, across restarts.
    var groupTime = GroupTime()
    /// The last sample of the group's time since the start.
    var timeSample: TimeSample?
    /// Whether the replica led at the last sample. Its clock adjusts only at the next event.
    var ledAtTimeSample = false
    /// The successive memberships in its log since the start.
    var memberships: [Membership] = []
    /// The last entry handed to the log, and the last that the node was told is applied.
    var logged: LogIndex = 0
    var applied: LogIndex = 0
    /// The first entry submitted since the start.
    var firstLogged: LogIndex = .max
    /// The last flushed index reported to the node.
    var flushed: LogIndex = 0

    init(of group: GroupID) { self.group = group }

    /// History: (1) a new leader's entry replaced an old one, (2) a crash undid this, (3) the
    /// checkers still expected the new entry and reported every replica with the old one.
    func read(_ found: RecoveredLog, from log: MemoryLog) throws(StorageError) {
        let first = found.base.index + 1
        entries = entries.filter { $0.key < first }
        let records = try log.entries(of: group, in: first..<found.lastIndex + 1, byteLimit: .max)
        for (index, record) in zip(first..., records) { entries[index] = record }
    }

    func crash(at instant: Instant) {
        status = nil
        timeSample = nil
        ledAtTimeSample = false
        groupTime.stop(at: instant)
        memberships = []
        checkedApplied = 0
        logged = 0
        applied = 0
        firstLogged = .max
        flushed = 0
    }
}

extension World {
    subscript(id: GroupID) -> GroupWatch {
        if let found = groups.first(where: { $0.id == id }) { return found }
        let watch = GroupWatch(of: id)
        groups.append(watch)
        return watch
    }

    /// The group that has this raw key after all committed splits.
    func group(with key: Key) -> GroupWatch { group(withStored: RawSpace.key(key)) }

    func group(withStored key: Key) -> GroupWatch {
        self[regions.current.first { $0.range.contains(key) }?.route.region ?? .first]
    }
}
