// An empty replica that a split initializes keeps what it has promised before.
import Base
import Raft
import Testing

struct SplitStartTests {
    private let now = Instant.origin + .seconds(1)
    private let start = SnapshotIdentity(
        position: LogPosition(index: 7, term: 3),
        membership: Membership(voters: [ReplicaID(1), ReplicaID(2), ReplicaID(3)]))

    /// The messages that an empty replica 1 sends after these events.
    private func sent(after events: [RaftEvent]) -> [RaftMessage.Body] {
        let empty = SnapshotIdentity(position: .start, membership: Membership())
        var group = RaftGroup(
            id: ReplicaID(1), settings: RaftSettings(), recovered: RecoveredState(snapshot: empty),
            generator: SeededGenerator(seed: 1), at: now)
        var effects: RaftEffects = []
        for event in events { group.step(event, at: now, into: &effects) }
        return effects.compactMap {
            if case .send(let message, _) = $0 { message.body } else { nil }
        }
    }

    private func message(_ body: RaftMessage.Body, from sender: UInt64) -> RaftEvent {
        .received(RaftMessage(from: ReplicaID(sender), to: ReplicaID(1), term: 4, body: body))
    }

    private var candidacy: Candidacy {
        Candidacy(last: start.position, priority: 0, isTransfer: false)
    }

    @Test func itVotesOncePerTerm() {
        let vote = RaftMessage.Body.vote(candidacy)
        let replies = sent(after: [
            message(vote, from: 2), .adoptSplit(start), message(vote, from: 3),
        ])
        #expect(replies == [.voteReply(isGranted: true), .voteReply(isGranted: false)])
    }

    @Test func itCampaignsAtOnceUnlessALeaderIsAlive() {
        let preVote = RaftMessage.Body.preVote(candidacy)
        #expect(sent(after: [.adoptSplit(start), .campaign]) == [preVote, preVote])
        let beat = Heartbeat(commit: 0, beat: Beat(round: 1, sentAt: now), asksSleep: false)
        let heard = message(.heartbeat(beat), from: 2)
        #expect(!sent(after: [heard, .adoptSplit(start), .campaign]).contains(preVote))
    }
}
