/// The state of a leader, discarded when its leadership ends.
internal import Base

struct LeaderState: Sendable {
    /// The index of this term's blank entry. When it is committed, all earlier entries are too, and
    /// the leader knows the commit index (Raft §5.4.2, §8).
    let firstIndex: LogIndex
    /// The progress of all other members, ordered by id.
    var followers: [Progress]
    /// The number of the newest broadcast.
    var round: UInt64 = 0
    /// Whether a broadcast is due at the end of this event-loop turn.
    var isBroadcastDue = true
    /// While the group sleeps: nil, or when it looks for an absent follower again.
    var heartbeatDeadline: Instant?
    /// When the leadership began or the group woke up. The leader expects messages of a majority
    /// from then on.
    var activeSince: Instant
    var reads: [LeaderRead] = []
    var transfer: Transfer?
    /// The target of a transfer may campaign at any time, regardless of the voters' promises. So
    /// the leader has no lease for the rest of the term.
    var isLeaseGivenUp = false
    /// The size of the commands after the commit index.
    var uncommittedBytes: Int
    /// The number of consecutive heartbeats without work.
    var quietRounds = 0
    var asksSleep = false
    /// The first of the consecutive broadcasts that ask for sleep.
    var sleepRound: UInt64 = 0

    struct Transfer: Sendable {
        var target: ReplicaID
        var deadline: Instant
    }

    func progress(of id: ReplicaID) -> Progress? { followers.first { $0.id == id } }
    func place(of id: ReplicaID) -> Int? { followers.firstIndex { $0.id == id } }
}

/// A read that waits until a majority confirms the leader.
struct LeaderRead: Sendable {
    enum Origin: Sendable {
        case local(ReadID)
        case remote(ReplicaID, ReadContext)
    }

    var origin: Origin
    /// The commit index when the read arrived; nil until this term has committed an entry.
    var index: LogIndex?
    /// A majority has to answer this broadcast or a later one.
    var round: UInt64
}

/// The votes of one campaign.
struct Election: Sendable {
    let isTransfer: Bool
    private(set) var granted: [ReplicaID] = []
    private(set) var refused: [ReplicaID] = []
    /// The write after which the candidate's own vote counts.
    var ownVote: DurabilityToken?

    init(isTransfer: Bool) { self.isTransfer = isTransfer }

    mutating func record(_ id: ReplicaID, isGranted: Bool) {
        guard !granted.contains(id), !refused.contains(id) else { return }
        if isGranted { granted.append(id) } else { refused.append(id) }
    }

    func vote(of id: ReplicaID) -> Bool? {
        granted.contains(id) ? true : refused.contains(id) ? false : nil
    }
}
