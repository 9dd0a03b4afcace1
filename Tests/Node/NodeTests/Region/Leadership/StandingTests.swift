// What a replica tells its node about the leader, and what it keeps between leaderships.
import Base
import Node
import Raft
import Replication
import Testing
import Transactions

@Suite struct StandingTests {
    private static let (own, other) = (ReplicaID(on: StoreID(1)), ReplicaID(on: StoreID(2)))
    private var standing = Standing(own: own, core: 0, of: 3)
    private var status = Replica.CachedStatus.none

    @Test mutating func aLeaderIsAnnouncedOnlyOnceItServes() {
        _ = standing.hear(leader: Self.own)
        _ = standing.update(status)
        #expect(standing.place == .unknown)
        (status.isServing, status.leaseEnd) = (true, Part.instant(900))
        #expect(standing.update(status) == true)
        #expect(standing.place == .here && standing.leaseEnd == Part.instant(900))
        #expect(standing.update(status) == false)
    }

    @Test mutating func aSilentLeaderIsUnknownUntilItsNextHeartbeat() {
        _ = standing.hear(leader: Self.other)
        status.nextDeadline = Part.instant(100)
        standing.holdCampaign(at: status.nextDeadline)
        _ = standing.update(status)
        #expect(standing.place == .unknown)
        status.nextDeadline = Part.instant(200)
        _ = standing.update(status)
        #expect(standing.place == .store(StoreID(2)))
    }

    @Test mutating func catchingUpIsRepeatedUntilItSucceeds() {
        #expect(standing.beginCatchUp() == false, "there is no leader to ask")
        _ = standing.hear(leader: Self.other)
        #expect([standing.beginCatchUp(), standing.beginCatchUp()] == [true, false])
        standing.catchUpFailed()
        #expect(standing.beginCatchUp() == true)
        #expect([standing.noteCaughtUp(), standing.noteCaughtUp()] == [true, false])
    }

    @Test(arguments: [false, true])
    mutating func otherCoresReadOnlyOnceTheLeaderServes(isServing: Bool) {
        (status.isServing, status.leaseEnd) = (isServing, .distantFuture)
        _ = standing.update(status)
        #expect(standing.allowsDirectReads == isServing)
    }

    @Test mutating func aChangeWaitsUntilAllCoresHaveSeenTheLastMessage() {
        let told = [true, true, false].map { standing.tellReaders($0) }
        #expect(told == [1, nil, 2])
        standing.readerSaw(2, core: 1)
        standing.readerSaw(1, core: 2)
        #expect(!standing.haveReadersSeen)
        standing.readerSaw(2, core: 2)
        #expect(standing.haveReadersSeen)
    }
}

@Suite struct SuccessionTests {
    private var succession = Succession()
    private let locks = [Part.prewrite("k", start: 1).claim]

    @Test(arguments: [3, 4] as [Term])
    mutating func locksCountOnlyInTheTermInWhichTheyWereRead(term: Term) {
        succession.beginReadingLocks(in: 3)
        #expect(succession.takeLocks(of: term) == .reading)
        succession.locksWereRead(locks)
        #expect(succession.takeLocks(of: term) == (term == 3 ? .read(locks) : .unread))
        #expect(succession.takeLocks(of: term) == .unread)
    }
}
