/// The events and the effects of a Raft replica.
///
/// The host keeps the bytes of the entries. It proposes a command by its size, and stores its bytes
/// under the position that `accepted` returns. Between replicas, the host transfers the bytes of an
/// `Entry` together with the message that contains it.
package import Base

package typealias RaftEffects = [RaftEffect]

package enum RaftEvent: Sendable {
    case received(RaftMessage)
    /// The write with this token, and all earlier ones, are on disk.
    case persisted(DurabilityToken)
    /// Proposes a command of at least one byte.
    case propose(ProposalID, byteCount: Int)
    case changeMembership(ProposalID, [MembershipChange])
    case transferLeadership(to: ReplicaID)
    /// Requests a linearizable read, on any replica.
    case read(ReadID)
    /// The connection to this replica broke, so messages to it may be lost.
    case unreachable(ReplicaID)
    /// The transfer that `sendSnapshot` requested has ended, with a snapshot at this index, or with
    /// nil if it failed.
    case snapshotEnded(to: ReplicaID, at: LogIndex?)
    /// The host has deleted the entries up to this index.
    case compacted(through: LogIndex)
    /// Starts the log of an empty replica after the entry at which its group was split from
    /// another group. The host already has the data.
    case adoptSplit(SnapshotIdentity)
    /// Campaigns without waiting for the election timeout, unless a leader is alive.
    case campaign
    /// Sends the commit index to the followers in this turn, instead of with the next heartbeat.
    case announceCommit
    case setPriority(Int)
    /// Sets whether the disk of this replica is full, which it reports to the leader.
    case setNoRoom(Bool)
    /// Ends hibernation, because the group is needed or the store of a member may have failed.
    case wake
    /// The group has removed this replica. It follows no leader and never campaigns, provided that
    /// only `persisted` and `turnEnded` follow.
    case retire
    /// All events of the current event-loop turn have been passed to `step`.
    case turnEnded
    /// The time `nextDeadline` has been reached.
    case deadlineReached
}

package enum RaftEffect: Hashable, Sendable {
    case persist(LogWrite)
    /// Send this message after the write with this token, and all earlier ones, are on disk.
    case send(RaftMessage, after: DurabilityToken?)
    /// Build a snapshot of the applied entries, at index `atLeast` or later, send it to this
    /// replica with a `snapshot` message of this term, and report `snapshotEnded`.
    case sendSnapshot(to: ReplicaID, term: Term, beat: Beat, atLeast: LogIndex)
    /// Delete a received snapshot, because the log already contains all of it.
    case discardSnapshot(LogPosition)
    /// Apply the entries up to this index: they are committed and persisted here.
    case apply(through: LogIndex)
    /// The proposal is in the log at this position. It is committed when `apply` reaches the index
    /// and the entry still has this term.
    case accepted(ProposalID, LogPosition)
    case refused(ProposalID, RaftRefusal)
    /// The read may proceed after all entries up to this index are applied.
    case readReady(ReadID, LogIndex)
    case readRefused(ReadID, RaftRefusal)
    /// All entries that were acknowledged to a client before this time, by this replica's clock,
    /// have at most this index.
    case viewed(LogIndex, asOf: Instant)
    /// A leadership transfer failed, and this replica still leads. A successful one ends with
    /// `roleChanged`.
    case transferFailed(to: ReplicaID, RaftRefusal)
    case roleChanged(RoleReport)
    /// The disk has lost acknowledged entries up to this index, so this replica must stop.
    case lostEntries(through: LogIndex)
    /// This follower has committed entries that the leader's log lacks, so its log is no copy of
    /// it.
    case outdone(by: ReplicaID, through: LogIndex)
    /// The committed entry at this index differs from the leader's, so this replica must stop.
    case contradicted(at: LogIndex)
}

/// Identifies a write of a group. Each write has the next number.
package struct DurabilityToken: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var number: UInt64
    package init(number: UInt64) { self.number = number }
    package static func < (a: Self, b: Self) -> Bool { a.number < b.number }
    package var description: String { String(number) }
}

package struct ProposalID: Hashable, Sendable {
    package var number: UInt64
    package init(_ number: UInt64) { self.number = number }
}

package struct ReadID: Hashable, Sendable {
    package var number: UInt64
    package init(_ number: UInt64) { self.number = number }
}

/// One atomic write. A term without its vote would allow a second vote
/// (docs/dev/bugs-of-other-systems.md row 1), and a snapshot without the truncation of the log
/// would leave a contradicting log (row 56).
package struct LogWrite: Hashable, Sendable {
    package var token: DurabilityToken
    package var hardState: HardState?
    /// The received snapshot that replaces the data and the whole log. Its position becomes the
    /// applied index.
    package var snapshot: SnapshotIdentity?
    /// The index from which on all existing entries are deleted and `entries` are written.
    package var firstIndex: LogIndex
    package var entries: [Entry]

    package init(
        token: DurabilityToken, hardState: HardState? = nil, snapshot: SnapshotIdentity? = nil,
        firstIndex: LogIndex, entries: [Entry] = []
    ) {
        self.token = token
        self.hardState = hardState
        self.snapshot = snapshot
        self.firstIndex = firstIndex
        self.entries = entries
    }
}

/// The persistent state of a replica beside its log (Raft, Figure 2).
package struct HardState: Hashable, Sendable {
    package var term: Term
    /// The candidate that received this replica's vote in the term.
    package var vote: ReplicaID?

    package init(term: Term, vote: ReplicaID?) {
        self.term = term
        self.vote = vote
    }

    package static let initial = HardState(term: 0, vote: nil)
}

/// The state on the disk of a replica at its start. A new group begins with a snapshot at index 0
/// that contains its first membership. A joining replica begins with one whose membership is empty.
package struct RecoveredState: Sendable {
    package var hardState: HardState
    package var snapshot: SnapshotIdentity
    /// The entries from `snapshot.position.index + 1` on.
    package var entries: [Entry]
    /// The last entry that the data on disk contains. It is therefore committed.
    package var applied: LogIndex
    /// The entries up to this index are known to be committed too, and are applied without a
    /// leader.
    package var committed: LogIndex = 0

    package init(
        hardState: HardState = .initial, snapshot: SnapshotIdentity, entries: [Entry] = [],
        applied: LogIndex = 0
    ) {
        self.hardState = hardState
        self.snapshot = snapshot
        self.entries = entries
        self.applied = applied
    }
}

package enum Role: String, CaseIterable, Hashable, Sendable {
    case follower
    case preCandidate = "pre_candidate"
    case candidate, leader
}

package struct RoleReport: Hashable, Sendable {
    package var role: Role
    package var term: Term
    package var leader: ReplicaID?

    package init(role: Role, term: Term, leader: ReplicaID?) {
        self.role = role
        self.term = term
        self.leader = leader
    }
}

/// The reasons for which a request is refused. A refused request has no effect.
package enum RaftRefusal: Hashable, Sendable {
    /// The caller has to ask the leader, named here if it is known.
    case notLeader(ReplicaID?)
    case transferring(to: ReplicaID)
    /// The log contains too many bytes of uncommitted entries.
    case tooMuchUncommitted
    case tooManyReads
    /// The leader has not committed an entry of its term yet, or an earlier change is not finished.
    case changeUnderWay
    case membership(MembershipError)
    /// The transfer target is not a voter, or is the leader itself.
    case noTransferTarget
    case timedOut
}
