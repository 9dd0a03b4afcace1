// Reads that say how fresh they want the data and whose: what a follower answers by itself, what it
// asks its leader for, what it waits for, and what it refuses.
import Base
import Commands
import Node
import Raft
import Raw
import Replication
import Testing

@Suite struct ReadOptionTests {
    private let key = Command.raw(.get(Key(utf8: "k")))

    private static func found(_ text: String) -> Outcome {
        .raw(.found(RawValue(value: Bytes(text.utf8))))
    }

    private func isTooStale(_ outcome: Outcome?) -> Bool {
        if case .refused(.replicaTooStale)? = outcome { true } else { false }
    }

    private func stale(_ milliseconds: UInt32, from version: UInt64 = 0) -> ReadRule {
        ReadRule(replica: .any, ageMillisecondsMax: milliseconds, minVersion: version)
    }

    /// Three stores that have k=1, one that leads and one that follows.
    private func three() throws -> (GroupHost, leader: UInt32, follower: UInt32) {
        var host = try GroupHost(1...3)
        let leader = try #require(host.leader)
        leader.put("k", "1")
        try host.pass(.seconds(1))
        return (host, leader.store.number, host.followers[0].store.number)
    }

    @Test func aFollowerReadsWhatItsLeaderHasCommitted() throws {
        var (host, leader, follower) = try three()
        host[leader].put("k", "2")
        host[follower].send(key, ReadRule(replica: .follower))
        try host.settle()
        // The two met on their way: either order is right, and a second read sees the write.
        host[follower].send(key, ReadRule(replica: .follower))
        try host.settle()
        #expect(host[follower].outcomes.last == Self.found("2"))
        let stamp = try #require(host[follower].stamps.last ?? nil)
        #expect(stamp.role == .follower)
        #expect(stamp.version == host[follower].status?.applied)
        #expect(stamp.ageMilliseconds == nil)
        #expect(host[leader].stamps.last??.version == stamp.version, "the write's is the same")
    }

    @Test func whoIsCutOffAnswersNothingLinearizably() throws {
        var (host, leader, follower) = try three()
        host.cut = [follower]
        host[leader].put("k", "2")
        host[follower].send(key, ReadRule(replica: .any))
        try host.pass(.seconds(5))
        #expect(host[follower].outcomes == [.refused(.noLeader)])
    }

    /// History: (1) a follower had asked for a read index, (2) it was removed and never received
    /// that entry, (3) its reads waited as long as their clients did.
    @Test func whatWaitsForAnEntryInVainIsRefused() throws {
        var (host, leader, follower) = try three()
        host[follower].holdsApplies = true
        host[leader].put("k", "2")
        try host.pass(.milliseconds(300))
        host[follower].send(key, ReadRule(replica: .follower))
        try host.pass(Limits.leaderWait - .milliseconds(1))
        #expect(host[follower].outcomes.isEmpty)
        try host.pass(.milliseconds(1))
        #expect(isTooStale(host[follower].outcomes.last))
        #expect(host[follower].shard.heldResource == nil)
        #expect(host[follower].shard.counters.expiredReads == 1)
        host[follower].holdsApplies = false
        host[follower].send(key, ReadRule(replica: .follower))
        try host.settle()
        #expect(host[follower].outcomes.count == 2)
        #expect(host[follower].outcomes.last == Self.found("2"))
    }

    @Test func whoWasRemovedRefusesInTime() throws {
        var (host, leader, follower) = try three()
        host[leader].ask(.remove(StoreID(follower)))
        try host.pass(.seconds(1))
        #expect(host[leader].results == [.done])
        host[follower].send(key, ReadRule(replica: .any))
        try host.pass(Limits.leaderWait)
        #expect(isTooStale(host[follower].outcomes.last))
    }

    /// No other replica has applied what the leader is still applying.
    @Test func aLeaderWaitsForItsDisk() throws {
        var (host, leader, _) = try three()
        host[leader].holdsApplies = true
        host[leader].put("k", "2")
        try host.pass(.seconds(1))
        let before = host[leader].outcomes.count
        host[leader].send(key)
        try host.pass(Limits.leaderWait * 2)
        #expect(host[leader].outcomes.count == before)
        host[leader].holdsApplies = false
        try host.settle()
        #expect(host[leader].outcomes.contains(Self.found("2")))
    }

    /// The client has chosen no replica, so it cannot be told to choose another.
    @Test func aLeaderThatStepsDownLeavesItsReadsToTheNext() throws {
        var (host, leader, _) = try three()
        host[leader].holdsApplies = true
        host[leader].put("k", "2")
        try host.pass(.seconds(1))
        host[leader].send(key)
        try host.settle()
        host.cut = [leader]
        try host.pass(Limits.leaderWait * 2)
        #expect(host[leader].shard.counters.expiredReads == 1)
        #expect(host[leader].outcomes.last == .refused(.noLeader))
    }

    @Test func aStaleReadIsLocalUntilItsBound() throws {
        var (host, leader, follower) = try three()
        host.cut = [follower]
        host[leader].put("k", "2")
        try host.pass(.seconds(3))
        host[follower].send(key, stale(4_000))
        try host.settle()
        #expect(host[follower].outcomes == [Self.found("1")])
        let age = try #require(host[follower].stamps.last??.ageMilliseconds)
        #expect((3_000...4_000).contains(age), "\(age)")
        try host.pass(.seconds(2))
        host[follower].send(key, stale(4_000))
        try host.pass(.seconds(3))
        #expect(isTooStale(host[follower].outcomes.last))
        host.cut = []
        try host.pass(.seconds(5))
        host[follower].send(key, stale(1_000))
        try host.pass(.seconds(1))
        #expect(host[follower].outcomes.last == Self.found("2"))
    }

    /// History: a leader that had been unreachable finally sent the read index, and the response
    /// was stale by the whole waiting time.
    @Test func whatHasWaitedIsWithinItsBoundAllTheSame() throws {
        var (host, _, follower) = try three()
        host.cut = [follower]
        try host.pass(.milliseconds(300))
        host[follower].send(key, stale(200))
        try host.pass(.milliseconds(400))
        #expect(host[follower].outcomes.isEmpty)
        host.cut = []
        try host.pass(.seconds(1))
        #expect(host[follower].outcomes == [Self.found("1")])
        let age = try #require(host[follower].stamps.last??.ageMilliseconds)
        #expect(age <= 200, "\(age)")
    }

    @Test func theLeadersDataIsOfNow() throws {
        var (host, leader, _) = try three()
        host[leader].send(key, stale(1))
        try host.settle()
        #expect(host[leader].outcomes.last == Self.found("1"))
        #expect(host[leader].stamps.last??.ageMilliseconds == 0)
        #expect(host[leader].stamps.last??.role == .leader)
    }

    /// History: the leader changed while a reader thread counted, and the response to a leader read
    /// named a follower.
    @Test func theServingRoleIsThatAtTheTimeOfTheRead() throws {
        var (host, leader, follower) = try three()
        host[leader].send(.raw(.count(.all)), ReadRule(replica: .leader))
        try host.settle()
        host[leader].ask(.transfer(to: StoreID(follower)))
        try host.pass(.seconds(1))
        #expect(host[leader].status?.role == .follower)
        #expect(host[leader].outcomes.count == 1, "the reader thread is not done")
        try host[leader].answerReads()
        try host.settle()
        #expect(host[leader].outcomes.last == .raw(.counted(1)))
        #expect(host[leader].stamps.last??.role == .leader)
    }

    /// The group has been idle for a minute, and the read wakes it.
    @Test func aGroupThatSleepsIsAsked() throws {
        var (host, _, follower) = try three()
        try host.pass(.seconds(60))
        #expect(host[follower].shard.nextDeadline == nil, "it sleeps")
        host[follower].send(key, stale(1_000))
        try host.pass(.seconds(1))
        #expect(host[follower].outcomes == [Self.found("1")])
        let age = try #require(host[follower].stamps.last??.ageMilliseconds)
        #expect(age <= 1_000)
    }

    /// History: after three idle seconds all followers counted as unreachable, and follower reads
    /// through the leader were refused until the next write.
    @Test func aLeaderThatSleepsKnowsAFollower() throws {
        var (host, leader, _) = try three()
        try host.pass(.seconds(60))
        #expect(host[leader].shard.nextDeadline == nil, "it sleeps")
        host[leader].send(key, ReadRule(replica: .follower))
        try host.settle()
        guard case .refused(.notFollower(let store))? = host[leader].outcomes.last else {
            Issue.record("\(host[leader].outcomes)")
            return
        }
        #expect(host.followers.contains { $0.store == store })
    }

    @Test func aReadWaitsForItsVersion() throws {
        var (host, leader, follower) = try three()
        host.cut = [follower]
        host[leader].put("k", "2")
        try host.pass(.milliseconds(300))
        let version = try #require(host[leader].stamps.last??.version)
        host[follower].send(key, stale(60_000, from: version))
        try host.pass(.milliseconds(300))
        #expect(host[follower].outcomes.isEmpty)
        host.cut = []
        try host.pass(.seconds(3))
        #expect(host[follower].outcomes == [Self.found("2")])
        #expect(try #require(host[follower].stamps.last??.version) >= version)
        #expect(host[follower].shard.heldResource == nil)
    }

    @Test func aVersionThatDoesNotComeEndsWithTheRequest() throws {
        var (host, leader, follower) = try three()
        host.cut = [leader]
        let number = host[follower].send(key, stale(60_000, from: 1 << 40))
        try host.settle()
        host[follower].expire(number)
        try host.settle()
        #expect(isTooStale(host[follower].outcomes.last))
        try host.pass(.seconds(5))
        #expect(host[follower].shard.heldResource == nil)
    }

    /// Young enough for its bound, it may yet be brought what it lacks: its gateway waits for a
    /// leader, as for any request.
    @Test func aVersionThatALeaderMayBringIsWaitedFor() throws {
        var (host, _, follower) = try three()
        host.cut = [follower]
        host[follower].send(key, stale(60_000, from: 1 << 40))
        try host.pass(.seconds(3))
        #expect(host[follower].outcomes == [.refused(.noLeader)])
    }

    @Test func aVersionThatWasNeverIssuedIsRefused() throws {
        var (host, leader, follower) = try three()
        for store in [leader, follower] {
            host[store].send(key, stale(60_000, from: 1 << 40))
            try host.pass(.seconds(1))
            let applied = try #require(host[store].status?.applied)
            #expect(host[store].outcomes.last == .refused(.versionUnknown(at: applied)))
        }
    }

    @Test func aLeaderNamesItsFollowersInTurn() throws {
        var (host, leader, _) = try three()
        for _ in 0..<2 { host[leader].send(key, ReadRule(replica: .follower)) }
        try host.settle()
        let named = host[leader].outcomes.suffix(2).map { outcome -> StoreID? in
            if case .refused(.notFollower(let other)) = outcome { other } else { nil }
        }
        #expect(Set(named) == Set(host.followers.map(\.store)))
        var lone = try GroupHost(1...1)
        lone[1].send(key, ReadRule(replica: .follower))
        try lone.settle()
        #expect(lone[1].outcomes == [.refused(.notFollower(elsewhere: nil))])
    }

    /// History, found by simulation: what a follower has shown its leader did not know yet.
    @Test func aLeaderIsNotBehindItsFollowers() throws {
        var (host, leader, follower) = try three()
        host[leader].holdsApplies = true
        host[leader].put("k", "2")
        try host.pass(.seconds(1))
        host[follower].send(key, ReadRule(replica: .follower))
        try host.settle()
        #expect(host[follower].outcomes.last == Self.found("2"))
        let before = host[leader].outcomes.count
        host[leader].send(key)
        host[leader].send(key, stale(60_000))
        try host.settle()
        // The stale one may look back, and says so; the other one waits.
        #expect(host[leader].outcomes.dropFirst(before) == [Self.found("1")])
        #expect(try #require(host[leader].stamps.last??.ageMilliseconds) > 0)
        host[leader].holdsApplies = false
        try host.settle()
        #expect(host[leader].outcomes.contains(Self.found("2")))
    }

    @Test func whoFollowsIsNoLeader() throws {
        var (host, _, follower) = try three()
        host[follower].send(key, ReadRule(replica: .leader, minVersion: 1))
        try host.settle()
        #expect(host[follower].outcomes == [.refused(.noLeader)])
    }
}
