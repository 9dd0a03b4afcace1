// When a leader gives its region or a part of it away, because of load or of its disk.
import Base
import Commands
import Node
import Raft
import Replication
import Testing

@Suite struct LeaderPlacementTests {
    private static let voters = [2, 3].map { ReplicaID(on: StoreID($0)) }
    private var settings = ShardSettings(cores: 2)
    private var placement = LeaderPlacement()
    private var loads = StoreLoads()

    /// Three windows with 100 commands per second over ten keys.
    init() {
        settings.busyStoreLoad = 20
        placement.record(Part.put("0"))
        placement.endWindowWhenDue(at: .origin, settings: settings)
        for window in 1...3 {
            for index in 0..<1_000 { placement.record(Part.put("\(index % 10)")) }
            placement.endWindowWhenDue(at: .origin + Limits.loadWindow * window, settings: settings)
        }
    }

    private mutating func relief(own: UInt64, others: UInt64) -> LeaderPlacement.Relief? {
        (loads.own, loads.others) = (own, [StoreID(2): own, StoreID(3): others])
        return placement.relief(among: Self.voters, loads, settings: settings)
    }

    @Test mutating func aRegionMovesToTheLeastBusyStoreIfThatNarrowsTheGap() {
        #expect(relief(own: 400, others: 0) == .transfer(to: Self.voters[1]))
        #expect(relief(own: 400, others: 300) == nil)
    }

    @Test mutating func aRegionWithAllOfTheLoadIsSplit() {
        guard case .split(_, onto: nil)? = relief(own: 100, others: 0) else {
            Issue.record("a move would only reverse the gap")
            return
        }
        #expect(!placement.fits(on: StoreID(3), loads, settings: settings))
    }

    @Test mutating func thePlannerTransfersForLoadAndEqualCountsDoNotUndoThat() {
        let (own, other) = (StoreID(1), StoreID(3))
        // The leadership of this region is a work of 300.
        for (work, fits) in [
            ([2_000, 1_500], true), ([2_000, 1_600], false), ([30_000, 40_000], false),
        ] {
            (loads.ownWork, loads.work) = (work[0], [own: work[0], other: work[1]])
            #expect(placement.fits(on: other, loads, settings: settings) == fits)
        }
        #expect(relief(own: 400, others: 0) == nil)
    }

    @Test mutating func aBusyCoreSplitsOntoAnIdleOne() {
        loads.cores = [100, 0]
        #expect(placement.relief(ofCore: 1, loads, settings: settings) == nil)
        guard case .split(_, let place)? = placement.relief(ofCore: 0, loads, settings: settings)
        else {
            Issue.record("the region has a key that divides its load")
            return
        }
        #expect(place == RegionAllocation.Place(core: 1, of: 2))
    }

    @Test mutating func aLeaderStaysForItsTenure() {
        placement.noteMove(at: Part.instant(1))
        let end = Instant.origin + Limits.leaderTenure
        #expect(!placement.mayMove(at: end, settings: settings))
        #expect(placement.mayMove(at: end + .milliseconds(1), settings: settings))
    }
}

@Suite struct HandOverTests {
    private var preference = LeadershipPreference()

    private func wants(after time: Duration, areOthersHealthy: Bool = true) -> Bool {
        preference.wantsToHandOver(slowSince: .origin, at: .origin + time) { areOthersHealthy }
    }

    @Test mutating func aSlowLeaderFirstHearsWhetherTheOthersAreSlowToo() {
        _ = preference.setDisk(isFull: false, isSlow: true)
        #expect(preference.priority < 0 && !wants(after: .zero))
        #expect(!wants(after: Limits.slowDiskNotice, areOthersHealthy: false))
        #expect(wants(after: Limits.slowDiskNotice))
    }

    @Test mutating func offersPauseUntilTheDiskChanges() {
        _ = preference.setDisk(isFull: true, isSlow: false)
        preference.noteOffer(at: .origin)
        #expect(!wants(after: .seconds(1)) && wants(after: Limits.leadOfferPause))
        #expect(preference.setDisk(isFull: true, isSlow: true) == true)
        #expect(wants(after: .seconds(1)))
    }

    @Test mutating func aDrainLowersOnlyThePriority() {
        #expect(preference.setDrained(true) == true)
        #expect(preference.priority < 0 && !wants(after: .seconds(60)))
    }
}
