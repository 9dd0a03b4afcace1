// Each checker of a group on what it is there to find, and on the good case beside it.
import Base
import Raft
import Raw
import Simulation
import Storage
import Testing

@Suite struct GroupCheckerTests {
    private let one = ReplicaID(1)
    private let two = ReplicaID(2)

    @Test func oneLeaderInATerm() {
        var elections = ElectionSafety()
        #expect(elections.leads(one, in: 3) == nil)
        #expect(elections.leads(one, in: 3) == nil, "again after a pause")
        #expect(elections.leads(two, in: 4) == nil)
        #expect(elections.leads(two, in: 3) != nil)
    }

    @Test func oneVoteInATerm() {
        func message(_ body: RaftMessage.Body, to: ReplicaID, term: Term) -> RaftMessage {
            RaftMessage(from: one, to: to, term: term, body: body)
        }
        let grant = RaftMessage.Body.voteReply(isGranted: true)
        var votes = VoteOnce()
        #expect(votes.sends(message(grant, to: two, term: 3)) == nil)
        #expect(votes.sends(message(grant, to: two, term: 3)) == nil, "said twice")
        #expect(votes.sends(message(.voteReply(isGranted: false), to: one, term: 3)) == nil)
        #expect(votes.sends(message(grant, to: ReplicaID(3), term: 3)) != nil)
        let candidacy = Candidacy(last: .start, priority: 0, isTransfer: false)
        #expect(votes.sends(message(.vote(candidacy), to: two, term: 4)) == nil)
        #expect(votes.sends(message(grant, to: two, term: 4)) != nil, "its own went to itself")
        #expect(votes.sends(message(.wakeUp, to: two, term: 3)) != nil, "a term that fell")
    }

    @Test func whatTimeItWas() {
        func at(_ milliseconds: UInt64) -> Instant {
            Instant(nanoseconds: milliseconds * 1_000_000)
        }
        var time = GroupTime()
        time.note(WallTime(milliseconds: 5_000), at: at(0))
        time.note(WallTime(milliseconds: 5_101), at: at(100))
        time.note(WallTime(milliseconds: 9_000), at: at(200))
        time.stop(at: at(300))
        time.note(WallTime(milliseconds: 7_000), at: at(400))
        // Two milliseconds more on each side.
        for (from, to, low, high) in [
            (0, 100, 4_998, 5_102), (0, 200, 4_998, 9_002), (150, 250, 5_148, 9_052),
            (200, 200, 8_998, 9_002), (250, 350, 9_048, 9_102), (350, 450, 6_998, 7_052),
        ] as [(UInt64, UInt64, UInt64, UInt64)] {
            let range = WallTime(milliseconds: low)...WallTime(milliseconds: high)
            #expect(time.range(from: at(from), to: at(to)) == range, "\(from) to \(to)")
        }
        #expect(time.range(from: at(310), to: at(390)) == nil, "it was down")
    }

    @Test func timeThatJumps() {
        func look(_ milliseconds: UInt64, _ time: UInt64, leads: Bool) -> TimeSample {
            TimeSample(
                at: Instant(nanoseconds: milliseconds * 1_000_000),
                time: WallTime(milliseconds: time), isLeaders: leads, isOwnUntil: .origin)
        }
        let leading = look(0, 10_000, leads: true)
        #expect(look(900, 11_000, leads: true).jump(since: leading) == nil, "drawn")
        #expect(look(900, 11_100, leads: true).jump(since: leading) == 200)
        #expect(look(900, 10_700, leads: true).jump(since: leading) == -200)
        let following = look(0, 10_000, leads: false)
        #expect(look(900, 11_500, leads: true).jump(since: following) == nil)
        #expect(look(900, 12_500, leads: true).jump(since: following) == 1_600)
    }

    @Test func nothingIsSentAgainAndAgain() {
        func append(_ count: Int, after index: LogIndex, term: Term) -> RaftMessage {
            let entry = Entry(term: 1, .command(byteCount: 9))
            let append = Append(
                previous: LogPosition(index: index, term: 1),
                entries: Array(repeating: entry, count: count), commit: 0,
                beat: Beat(round: 1, sentAt: .origin))
            return RaftMessage(from: one, to: two, term: term, body: .append(append))
        }
        var resends = Resends()
        for _ in 0..<9 { #expect(resends.sends(append(0, after: 4, term: 3)) == nil, "it asks") }
        for _ in 0..<Resends.copiesMax {
            #expect(resends.sends(append(2, after: 4, term: 3)) == nil)
        }
        #expect(resends.sends(append(1, after: 6, term: 3)) == nil, "the next entry")
        #expect(resends.sends(append(1, after: 5, term: 3)) != nil)
        resends.loses(between: two, and: one)
        #expect(resends.sends(append(1, after: 5, term: 3)) == nil, "it may be lost")
        #expect(resends.sends(append(2, after: 4, term: 4)) == nil, "a leader begins anew")
    }

    @Test func oneEntryAtAPlace() {
        var logs = LogMatching()
        #expect(logs.takes([1], at: 5, term: 2, after: 1, by: one) == nil)
        #expect(logs.takes([1], at: 5, term: 2, after: 1, by: two) == nil)
        #expect(logs.takes([2], at: 5, term: 3, after: 1, by: two) == nil, "another term")
        #expect(logs.takes([2], at: 5, term: 2, after: 1, by: two) != nil)
        #expect(logs.takes([1], at: 5, term: 2, after: nil, by: two) == nil, "it does not know")
        #expect(logs.takes([1], at: 5, term: 2, after: 2, by: two) != nil)
    }

    @Test func everyoneAppliesTheSame() {
        var log = CommittedLog()
        #expect(log.applies([1], at: 1, by: one, lastTerm: 1) == nil)
        #expect(log.applies([2], at: 2, by: one, lastTerm: 1) == nil)
        #expect(log.applies([1], at: 1, by: two, lastTerm: 1) == nil)
        #expect(log.applies([3], at: 2, by: two, lastTerm: 1) != nil)
    }

    @Test func aLeaderHasWhatIsCommitted() {
        var log = CommittedLog()
        for index in 1...3 as ClosedRange<LogIndex> {
            #expect(log.applies([UInt8(index)], at: index, by: one, lastTerm: 5) == nil)
        }
        func lacks(
            _ entries: [LogIndex: Bytes], base: LogIndex = 0, end: LogIndex, in term: Term = 6
        ) -> Bool {
            log.missing(from: entries, base: base, end: end, in: term) != nil
        }
        #expect(!lacks([1: [1], 2: [2], 3: [3], 4: [9]], end: 4))
        #expect(!lacks([3: [3]], base: 2, end: 3), "the rest is data")
        #expect(lacks([1: [1], 2: [2]], end: 2))
        #expect(lacks([1: [1], 2: [7], 3: [3]], end: 3))
        #expect(!lacks([1: [1]], end: 1, in: 4), "a later leader may have committed the rest")
    }

    @Test func whatIsCommittedIsOnAMajority() {
        let commitment = Commitment()
        func commits(_ membership: Membership, on holders: [UInt64]) -> Bool {
            commitment.commits(7, as: membership) { holders.contains($0.number) } == nil
        }
        let three = Membership(voters: [1, 2, 3].map { ReplicaID($0) })
        #expect(commits(three, on: [1, 3]))
        #expect(!commits(three, on: [2]))
        let four = Membership(voters: [1, 2, 3, 4].map { ReplicaID($0) })
        #expect(!commits(four, on: [1, 2]), "half is no majority")
        let joint = Membership(
            voters: [4, 5, 6].map { ReplicaID($0) }, outgoing: [1, 2, 3].map { ReplicaID($0) },
            learners: [ReplicaID(7)])
        #expect(commits(joint, on: [1, 2, 5, 6]))
        #expect(!commits(joint, on: [4, 5, 6, 1, 7]), "of both halves, and learners do not count")
    }

    @Test func nothingGoesBack() {
        func status(
            _ term: Term, _ commit: LogIndex, _ applied: LogIndex
        ) -> MonotonicProgress.Place {
            MonotonicProgress.Place(term: term, commit: commit, applied: applied)
        }
        let progress = MonotonicProgress()
        let last = status(3, 5, 4)
        #expect(progress.goesOn(status(3, 5, 4), from: last) == nil)
        #expect(progress.goesOn(status(4, 6, 6), from: last) == nil)
        #expect(progress.goesOn(status(2, 5, 4), from: last) != nil)
        #expect(progress.goesOn(status(3, 4, 4), from: last) != nil)
        #expect(progress.goesOn(status(3, 5, 3), from: last) != nil)
        #expect(progress.goesOn(status(1, 0, 0), from: nil) == nil, "a new life")
    }

    @Test func replicasHoldTheSame() throws {
        func engine(_ value: String, expiresAt: WallTime? = nil) throws -> MemoryEngine {
            let engine = MemoryEngine()
            var batch = WriteBatch()
            let record = RawRecord.encode(Bytes(value.utf8), expiresAt: nil)
            batch.put(.raw, Key(utf8: "a"), record)
            if let expiresAt {
                batch.put(.raw, Key(utf8: "b"), RawRecord.encode([1], expiresAt: expiresAt))
            }
            try engine.write(batch, sync: true)
            return engine
        }
        let wall = WallTime(milliseconds: 5)
        #expect(try ReplicasEqual.difference([engine("1"), engine("1", expiresAt: wall)]) == nil)
        #expect(try ReplicasEqual.difference([engine("1"), engine("1"), engine("2")]) != nil)
        #expect(try ReplicasEqual.difference([engine("1"), MemoryEngine()]) != nil)
    }
}
