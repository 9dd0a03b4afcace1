/// The events and the effects of a `Replica`.
package import Base
package import Raft
package import Storage

package enum ReplicaEvent: Sendable {
    /// Append that batch to the log as one entry.
    case propose(ProposalID, WriteBatch)
    /// The log is on disk up to that write.
    case persisted(DurabilityToken)
    /// Every entry up to that index is applied to the data, but not necessarily on disk.
    case applied(through: LogIndex)
    /// The data on disk includes every entry up to that index.
    case flushed(through: LogIndex)
    case received(PeerMessage)
    /// A linearizable read, on any replica. The response is `readReady` or `readRefused`.
    case read(ReadID)
    /// The outcome is reported like that of a proposal.
    case changeMembership(ProposalID, [MembershipChange])
    case transferLeadership(to: ReplicaID)
    case setPriority(Int)
    case setNoRoom(Bool)
    /// Initializes an empty replica from the `split` effect of its parent.
    indirect case adoptSplit(RegionDescriptor, SnapshotIdentity)
    /// See `RaftEvent`.
    case campaign, announceCommit, wake, retire
    /// Messages to that replica may be lost, and it may have stopped.
    case unreachable(ReplicaID)
    /// See `RaftEvent`.
    case snapshotEnded(to: ReplicaID, at: LogIndex?)
    /// All events of this turn of the event loop were passed on.
    case turnEnded
    /// `nextDeadline` was reached.
    case deadlineReached
}

package enum ReplicaEffect: Sendable {
    /// Write it to the log and sync, then report `persisted`, in order. If the write contains a
    /// snapshot, first install it as the data, after every earlier `apply`.
    case append(LogAppend)
    /// Write it to the data, in order, then report `applied`.
    case apply(LogApply)
    case send(PeerMessage)
    /// An append whose records are only in the log. Read them there, then send it.
    case sendFromLog(RaftMessage)
    /// See `RaftEffect`.
    case sendSnapshot(to: ReplicaID, term: Term, beat: Beat, atLeast: LogIndex)
    case discardSnapshot(LogPosition)
    /// Compact the log up to that base. No earlier entry will be read again.
    case compact(GroupBase)
    case settled(ProposalID, ProposalFate)
    /// The data includes a split. The log of this new region begins after that position.
    indirect case split(RegionDescriptor, SnapshotIdentity)
    /// The data includes everything that was committed when the read arrived.
    case readReady(ReadID)
    case readRefused(ReadID, RaftRefusal)
    /// The transfer failed, and this replica remains the leader.
    case transferFailed(to: ReplicaID, RaftRefusal)
    /// See `RaftEffect`.
    case outdone(by: ReplicaID, through: LogIndex)
    case roleChanged(RoleReport)
    /// A committed entry cannot be read, or acknowledged entries are missing. The log of this
    /// replica is damaged, so the node must stop.
    case failed(StorageError)
}

/// A write of the core, with the records of its entries.
package struct LogAppend: Sendable {
    package var group: GroupID
    package var write: LogWrite
    package var records: [Bytes]
    package var replica: ReplicaID
    /// Empty, or the one position of `base`. An optional would enlarge every effect.
    var start: [SnapshotIdentity] = []

    /// The start of the log, if this write creates it or moves it to a split. Unlike with a
    /// snapshot, there is no data to install.
    package var base: GroupBase? { start.first.map { GroupBase(replica: replica, snapshot: $0) } }
}

extension LogBatch {
    package mutating func add(_ append: LogAppend) {
        if let base = append.base { setBase(base, of: append.group) }
        add(append.write, of: append.group, replica: append.replica) { index in
            append.records[Int(index - append.write.firstIndex)]
        }
    }
}

/// Committed entries as one batch, which includes the new `AppliedRecord`.
package struct LogApply: Sendable {
    package var group: GroupID
    package var through: LogIndex
    package var batch: WriteBatch
    /// The split in the last of the entries, if there is one.
    package var split: RegionSplit?
}

package enum ProposalFate: Hashable, Sendable {
    case applied(LogIndex)
    /// Lost: the log has another entry at its position.
    case superseded
    /// Unknown, because a snapshot has replaced its position in the log, or the replica has
    /// retired.
    case unknown
    /// The proposal was refused and is in no log.
    case refused(RaftRefusal)
}
