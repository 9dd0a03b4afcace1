/// What the host and the observers remember of one replica on one node.
internal import Base
internal import Node
internal import Raft
internal import Raw
internal import Replication
internal import Storage

final class ReplicaWatch {
    let group: GroupID
    /// The last entry submitted or recovered at each index, including compacted entries.
    var entries: [LogIndex: Bytes] = [:]
    /// The last applied index that was compared with other replicas since the start.
    var checkedApplied: LogIndex = 0
    /// The status after the last turn; nil while the node is down or has no such replica.
    var status: GroupStatus?
    /// The successive memberships in its log since the start.
    var memberships: [Membership] = []
    /// The last entry handed to the log, and the last that the node was told is applied.
    var logged: LogIndex = 0
    var applied: LogIndex = 0
    /// The first entry submitted since the start.
    var firstLogged: LogIndex = .max
    /// The last flushed index reported to the node.
    var flushed: LogIndex = 0
    /// The index of a snapshot whose installation has reported a failure, until the next start.
    var doubtfulSnapshot: LogIndex?

    init(of group: GroupID) { self.group = group }

    /// History: (1) a new leader's entry replaced an old one, (2) a crash undid this, (3) the
    /// checkers still expected the new entry and reported every replica with the old one.
    func read(_ found: RecoveredLog, from log: MemoryLog) throws(StorageError) {
        let first = found.base.index + 1
        entries = entries.filter { $0.key < first }
        // The snapshot is in place after all, so the entries that it replaces are never applied.
        if doubtfulSnapshot == found.base.index { entries = [:] }
        doubtfulSnapshot = nil
        let records = try log.entries(of: group, in: first..<found.lastIndex + 1, byteLimit: .max)
        for (index, record) in zip(first..., records) { entries[index] = record }
    }

    /// The replica is destroyed. A later one of this region begins with a snapshot.
    func forget() {
        crash()
        entries = [:]
    }

    func crash() {
        status = nil
        memberships = []
        checkedApplied = 0
        logged = 0
        applied = 0
        firstLogged = .max
        flushed = 0
    }
}
