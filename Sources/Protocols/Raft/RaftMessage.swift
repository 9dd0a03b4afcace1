/// The messages between the replicas of a group. Each may be lost, delayed, duplicated or
/// reordered, and none relies on a reply.
package import Base

package struct RaftMessage: Hashable, Sendable {
    package var from: ReplicaID
    package var to: ReplicaID
    /// The sender's term. During a pre-vote, a candidate is still in its old term.
    package var term: Term
    package var body: Body

    package init(from: ReplicaID, to: ReplicaID, term: Term, body: Body) {
        self.from = from
        self.to = to
        self.term = term
        self.body = body
    }

    package enum Body: Hashable, Sendable {
        /// Asks whether the receiver would vote for the sender in the next term (thesis §9.6).
        case preVote(Candidacy)
        case preVoteReply(PreVote)
        case vote(Candidacy)
        case voteReply(isGranted: Bool)
        case append(Append)
        case appendReply(AppendReply)
        case heartbeat(Heartbeat)
        case heartbeatReply(HeartbeatReply)
        /// The host has received this snapshot completely, and has not installed it yet.
        case snapshot(SnapshotIdentity, Beat)
        /// The leader transfers its leadership: the receiver campaigns immediately (thesis §3.10).
        case timeoutNow
        case readIndex(ReadContext)
        case readIndexReply(ReadIndexReply)
        /// Wakes a hibernating leader, because a follower needs the group.
        case wakeUp
    }
}

package enum PreVote: Hashable, Sendable {
    case granted
    case refused
    /// The voter has a higher priority and an equally up-to-date log, and campaigns itself.
    case claimed
}

/// Identifies a message of a leader. The follower returns it unchanged. The time refers to the
/// clock of the leader, so only the leader can interpret it.
package struct Beat: Hashable, Sendable {
    /// The number of the broadcast within the term, so that a reply to an earlier broadcast does
    /// not confirm a later read (docs/dev/bugs-of-other-systems.md row 37).
    package var round: UInt64
    package var sentAt: Instant

    package init(round: UInt64, sentAt: Instant) {
        self.round = round
        self.sentAt = sentAt
    }
}

package struct Candidacy: Hashable, Sendable {
    /// The last position of the candidate's log.
    package var last: LogPosition
    package var priority: Int
    /// The leader requested this campaign, so the voters' promises to that leader do not apply.
    package var isTransfer: Bool

    package init(last: LogPosition, priority: Int, isTransfer: Bool) {
        self.last = last
        self.priority = priority
        self.isTransfer = isTransfer
    }
}

package struct Append: Hashable, Sendable {
    /// The position of the entry before the first of `entries`.
    package var previous: LogPosition
    package var entries: [Entry]
    package var commit: LogIndex
    package var beat: Beat

    package init(previous: LogPosition, entries: [Entry], commit: LogIndex, beat: Beat) {
        self.previous = previous
        self.entries = entries
        self.commit = commit
        self.beat = beat
    }
}

package struct AppendReply: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        /// The follower has persisted everything up to this index, and it equals the leader's log.
        case accepted(through: LogIndex)
        /// The follower has no matching entry at `at`. The logs agree at most up to `hint`.
        case refused(at: LogIndex, hint: LogPosition)
        /// The leader's term is outdated.
        case outdated
    }

    package var outcome: Outcome
    package var beat: Beat

    package init(outcome: Outcome, beat: Beat) {
        self.outcome = outcome
        self.beat = beat
    }
}

package struct Heartbeat: Hashable, Sendable {
    /// The commit index as far as the follower is known to have the entries.
    package var commit: LogIndex
    package var beat: Beat
    /// The group has no work, so the follower may sleep: it drops its election deadline.
    package var asksSleep: Bool
    /// Nil while the leader has not confirmed its leadership, or has no mark of the follower.
    package var view: LeaderView?

    package init(
        commit: LogIndex, beat: Beat, asksSleep: Bool, view: LeaderView? = nil
    ) {
        self.commit = commit
        self.beat = beat
        self.asksSleep = asksSleep
        self.view = view
    }
}

package struct HeartbeatReply: Hashable, Sendable {
    package var beat: Beat
    package var isAsleep: Bool
    package var mark: FollowerMark
    /// The follower's priority in elections. A negative one means that its disk is slow or full.
    package var priority: Int
    /// Whether the follower will soon have no space for entries.
    package var hasNoRoom: Bool

    package init(
        beat: Beat, isAsleep: Bool, mark: FollowerMark, priority: Int = 0, hasNoRoom: Bool = false
    ) {
        self.beat = beat
        self.isAsleep = isAsleep
        self.mark = mark
        self.priority = priority
        self.hasNoRoom = hasNoRoom
    }
}

/// A time of a follower's clock. The leader returns it unchanged, because only the follower can
/// interpret it. The incarnation is a random number of each start: it reveals a mark from before a
/// restart, when the clock may have been different.
package struct FollowerMark: Hashable, Sendable {
    package var incarnation: UInt64
    package var madeAt: Instant

    package init(incarnation: UInt64, madeAt: Instant) {
        self.incarnation = incarnation
        self.madeAt = madeAt
    }
}

/// The commit index of a leader that was certain to lead after it had received a follower's mark.
/// So it includes every entry that was acknowledged to a client before the follower made the mark.
package struct LeaderView: Hashable, Sendable {
    package var commit: LogIndex
    package var heard: FollowerMark

    package init(commit: LogIndex, heard: FollowerMark) {
        self.commit = commit
        self.heard = heard
    }
}

/// Identifies a follower's request for a read index. The incarnation is a random number of each
/// start: it reveals a reply to a request from before a restart (docs/dev/bugs-of-other-systems.md
/// row 38).
package struct ReadContext: Hashable, Sendable {
    package var incarnation: UInt64
    /// The number of the request. A reply answers every read that arrived before the request.
    package var number: UInt64

    package init(incarnation: UInt64, number: UInt64) {
        self.incarnation = incarnation
        self.number = number
    }
}

package struct ReadIndexReply: Hashable, Sendable {
    package var context: ReadContext
    /// The index that the follower has to apply before it reads.
    package var index: LogIndex
    /// The commit index as far as the follower is known to have the entries, so that it does not
    /// wait for the next heartbeat.
    package var commit: LogIndex

    package init(context: ReadContext, index: LogIndex, commit: LogIndex) {
        self.context = context
        self.index = index
        self.commit = commit
    }
}
