// Which changes of a node withdraw its readiness, and which refuse requests for keys.
import API
import Base
import Node
import Replication
import Storage
import Testing

@Suite struct NodeHealthTests {
    private var health = NodeHealth()

    private var failing: [String] {
        health.checks(leader: .unknown).filter { !$0.isPassing }.map(\.name)
    }

    @Test mutating func aNodeIsReadyOnceItHasCaughtUpEvenDuringAnElection() {
        #expect(failing == ["caught_up"])
        health.note(.caughtUp)
        health.note(.slowDisk(true))
        #expect(failing.isEmpty)
    }

    @Test mutating func aNodeThatIsNotReadyStillServesKeys() {
        health.note(.caughtUp)
        health.note(.drained(true))
        health.note(.disk(DiskGuard.seen(free: 0).space))
        health.note(.stopping)
        #expect(failing == ["accepting_requests", "not_drained", "store_writable"])
        #expect(health.problemOfOutsider == nil)
        health.note(.drained(false))
        health.note(.disk(DiskGuard.seen(free: 1 << 30).space))
        #expect(failing == ["accepting_requests"])
    }

    @Test mutating func aFullNodeServesAndOneThatIsCutOffDoesNot() {
        func failing(_ leader: LeaderPlace) -> [String] {
            health.servingChecks(leader: leader).filter { !$0.isPassing }.map(\.name)
        }
        #expect(failing(.store(StoreID(2))) == ["caught_up"])
        health.note(.disk(DiskGuard.seen(free: 0).space))
        #expect(failing(.store(StoreID(2))).isEmpty && failing(.unknown) == ["caught_up"])
        health.note(.caughtUp)
        health.note(.outOfService("cut off"))
        #expect(failing(.here) == ["serving"] && self.failing == ["store_writable"])
        health.note(.outOfService(nil))
        #expect(failing(.unknown).isEmpty)
        health.note(.hungDisk(true))
        #expect(failing(.here) == ["serving"])
    }

    @Test mutating func aNodeWhoseWritesAreStoppedIsNotReadyButServes() {
        health.note(.caughtUp)
        health.note(.writesStopped(true))
        #expect(failing == ["store_writable"])
        #expect(health.servingChecks(leader: .here).allSatisfy { $0.isPassing })
        health.note(.writesStopped(false))
        #expect(failing.isEmpty)
    }

    @Test mutating func aClaimRefusesKeysOnlyIfItSaysSoAndUntilItEnds() {
        health.note(.caughtUp)
        health.note(.claimed(OutsideClaim(reason: "claimed", refusesKeys: false)))
        #expect(failing == ["member"] && health.problemOfOutsider == nil)
        health.note(.claimed(OutsideClaim(reason: "claimed", refusesKeys: true)))
        #expect(health.problemOfOutsider == Problem(.notReady, "claimed"))
        health.note(.claimed(nil))
        #expect(failing.isEmpty && health.problemOfOutsider == nil)
    }

    @Test mutating func aRemovedStoreRefusesKeysForGood() {
        health.note(.removed(reason: "removed"))
        health.note(.claimed(OutsideClaim(reason: "claimed", refusesKeys: false)))
        #expect(health.problemOfOutsider?.isFinal == true && health.outsiderReason == "removed")
    }

    @Test func theReportNamesTheLeadingStore() {
        let now = Now(instant: Fixture.start, wall: WallTime(milliseconds: 0))
        let info = NodeInfo(
            version: "1", revision: "1", nodeID: "node", store: StoreID(1), engine: "memory",
            memoryBoundBytes: nil, startedAt: now)
        let places: [LeaderPlace] = [.here, .store(StoreID(2)), .unknown]
        let leaders = places.map { health.report(on: info, leader: $0, at: now).leader }
        #expect(leaders == [StoreID(1), StoreID(2), nil])
    }
}
