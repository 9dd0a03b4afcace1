// What a follower takes of an append that begins with what is committed here.
import Base
import Raft
import Testing

struct FollowingTests {
    private static let (own, leader) = (ReplicaID(1), ReplicaID(2))
    private static let settled: LogIndex = 5

    /// Entries 3 to `last`, to a follower whose log is a snapshot of the first five.
    private func taken(
        through last: LogIndex, ofTerm term: Term = 1
    ) -> (entries: [LogIndex], lastIndex: LogIndex, contradicted: [LogIndex]) {
        let membership = Membership(voters: [Self.own, Self.leader, ReplicaID(3)])
        let position = LogPosition(index: Self.settled, term: 1)
        let snapshot = SnapshotIdentity(position: position, membership: membership)
        var group = RaftGroup(
            id: Self.own, settings: RaftSettings(),
            recovered: RecoveredState(
                hardState: HardState(term: 1, vote: nil), snapshot: snapshot, entries: [],
                applied: Self.settled),
            generator: SeededGenerator(seed: 1), at: .origin)
        let append = Append(
            previous: LogPosition(index: 2, term: 1),
            entries: (3...last).map { _ in Entry(term: term, .command(byteCount: 1)) }, commit: 3,
            beat: Beat(round: 1, sentAt: .origin))
        var effects: RaftEffects = []
        group.step(
            .received(
                RaftMessage(from: Self.leader, to: Self.own, term: term, body: .append(append))),
            at: .origin, into: &effects)
        group.step(.turnEnded, at: .origin, into: &effects)
        var written: [LogIndex] = []
        for case .persist(let write) in effects {
            written += write.entries.indices.map { write.firstIndex + LogIndex($0) }
        }
        var contradicted: [LogIndex] = []
        for case .contradicted(let index) in effects { contradicted.append(index) }
        return (written, group.trail.lastIndex, contradicted)
    }

    @Test func whatIsSettledIsNotWrittenAgain() {
        for last in 3...5 as ClosedRange<LogIndex> {
            let (entries, lastIndex, contradicted) = taken(through: last)
            #expect(entries == [] && lastIndex == 5 && contradicted == [])
        }
    }

    @Test func whatComesBehindItIsTaken() {
        let (entries, lastIndex, contradicted) = taken(through: 8)
        #expect(entries == [6, 7, 8] && lastIndex == 8 && contradicted == [])
    }

    /// No log has a later term before an earlier one, so the third entry was another one here.
    @Test func whatIsSettledAndAnotherOneIsItsEnd() {
        let (entries, lastIndex, contradicted) = taken(through: 8, ofTerm: 2)
        #expect(entries == [] && lastIndex == 5 && contradicted == [3])
    }

    /// By the answer of a follower that has committed what the leader never had.
    @Test func whoHasMoreIsNoCopy() throws {
        var cluster = Cluster(settings: RaftSettings(), seed: 1)
        let membership = Membership(voters: [Self.own, Self.leader, ReplicaID(3)])
        let start = SnapshotIdentity(position: .start, membership: membership)
        cluster.replicas = membership.everyone.map { Replica(id: $0, start) }
        for replica in membership.everyone { cluster.start(replica) }
        cluster.run(until: 5_000_000_000)
        let group = try #require(cluster.replicas.compactMap(\.group).first { $0.role == .leader })
        let other = try #require(membership.everyone.first { $0 != group.id })
        let reply = AppendReply(
            outcome: .accepted(through: 99), beat: Beat(round: 0, sentAt: .origin))
        let answer = RaftMessage(
            from: other, to: group.id, term: group.term, body: .appendReply(reply))
        let commit = group.commit
        #expect(cluster.checks.violations.isEmpty)
        cluster.step(group.id, .received(answer))
        #expect(cluster.checks.violations == ["\(group.id) lacks entry 99 of \(other)"])
        #expect(cluster.replicas[cluster.place(group.id)].group?.commit == commit)
    }
}
