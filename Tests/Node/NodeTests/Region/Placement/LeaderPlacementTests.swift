// When a leader gives its region or a part of it away, because of load or of its disk.
import Base
import Commands
import Node
import Placement
import Raft
import Replication
import Testing
import Transactions

@Suite struct LeaderPlacementTests {
    private static let voters = [2, 3].map { ReplicaID(on: StoreID($0)) }
    private var settings = ShardSettings(cores: 2)
    private var placement = LeaderPlacement()
    private var loads = StoreLoads()

    init() {
        settings.busyStoreLoad = 20
        (loads.own, loads.cores) = (100, [100, 0])
        use(90, 10)
        serve { Part.put("\($0 % 10)") }
    }

    private mutating func use(_ percents: Int...) {
        loads.loops = percents.map { LoopUse(last: $0, before: $0) }
    }

    /// Three windows with 100 commands per second.
    private mutating func serve(
        inBatchesOf count: Int = 1, work: [Int] = [0], _ command: (Int) -> Command
    ) {
        placement = LeaderPlacement()
        for window in 0...3 {
            for index in 0..<1_000 {
                let next = command(window * 1_000 + index)
                placement.record(next, oneOf: count)
                placement.add(work: work[index % work.count], of: next)
            }
            let now = Instant.origin + Limits.loadWindow * window
            placement.endWindowWhenDue(at: now, onCore: 0, loads, settings: settings)
        }
    }

    private var split: Result<LeaderPlacement.Split, SplitObstacle>? {
        placement.split(onCore: 0, among: Self.voters, loads, settings: settings)
    }

    private static func transfer(_ keys: String...) -> Command {
        .transaction(
            Transaction(
                then: keys.map { .put(Key(utf8: $0), [1], timeToLive: nil, returnPrevious: false) })
        )
    }

    @Test(arguments: [0, 300] as [UInt64])
    mutating func aRegionMovesToTheLeastBusyStoreIfThatNarrowsTheGap(rate: UInt64) {
        loads.own = 400
        loads.others = [StoreID(2): StoreLoad(rate: 400), StoreID(3): StoreLoad(rate: rate)]
        let target = placement.target(among: Self.voters, loads, settings: settings)
        #expect(target == (rate == 0 ? Self.voters[1] : nil))
    }

    @Test mutating func nearnessNeitherOverloadsAStoreNorUndoesAMoveForLoad() {
        func mayGather(after seconds: Int) -> Bool {
            placement.mayGather(
                on: StoreID(2), loads, at: .origin + .seconds(seconds), settings: settings)
        }
        #expect(!mayGather(after: 30))
        settings.busyStoreLoad = 500
        #expect(mayGather(after: 30))
        placement.noteMoveForLoad(at: .origin)
        placement.endWindowWhenDue(at: .origin + .seconds(30), onCore: 0, loads, settings: settings)
        #expect(!mayGather(after: 629) && mayGather(after: 630))
    }

    @Test mutating func aSplitNeedsABusyLoopAndACalmOne() throws {
        #expect(try split?.get().place == RegionAllocation.Place(core: 1, of: 2))
        use(90, 50)
        #expect(try #require(split).get().place == nil)
        #expect(!placement.fits(on: StoreID(3), loads, settings: settings))
        for voter in Self.voters { loads.others[voter.store] = StoreLoad(isOccupied: true) }
        #expect(split == .failure(.noSpareCore))
        use(70, 0)
        #expect(split == nil)
        loads.loops[0] = LoopUse(last: 100, before: 60)
        #expect(split == nil)
    }

    @Test mutating func transactionsAllowOnlyABorderThatFewOfThemCross() throws {
        var random = SeededGenerator(seed: 1)
        serve { _ in Self.transfer("\(random.next())", "\(random.next())") }
        #expect(split == .failure(.crossingWrites))
        serve { Self.transfer("\($0 % 100)/a", "\($0 % 100)/b") }
        #expect(try split?.get() != nil)
    }

    @Test mutating func theBorderHalvesTheWorkAndNotTheCommands() throws {
        settings.busyStoreLoad = Limits.busyStoreLoad
        serve(work: Array(repeating: 0, count: 8) + [4_000, 4_000]) { Part.put("\($0 % 10)") }
        #expect(try split?.get().border == Part.put("9").storedExtent?.start)
    }

    @Test mutating func costlyCommandsSplitAlthoughTheirWorkIsUnderestimated() throws {
        settings.busyStoreLoad = Limits.busyStoreLoad
        serve(work: [70]) { Part.put("\($0 % 10)") }
        #expect(try split?.get().place == RegionAllocation.Place(core: 1, of: 2))
    }

    @Test mutating func aFullLoopAlwaysHasAReason() {
        settings.busyStoreLoad = Limits.busyStoreLoad
        serve { Part.put("\($0 % 10)") }
        #expect(split == .failure(.otherWork))
        serve(work: [1_000]) { _ in Part.put("hot") }
        #expect(split == .failure(.fewKeys))
        let puts = (0..<Limits.bulkWrites).map {
            Transaction.Operation.put(
                Key(utf8: "\($0)"), [1], timeToLive: nil, returnPrevious: false)
        }
        serve(work: [1_000]) { _ in .transaction(Transaction(then: puts)) }
        #expect(split == .failure(.bulkWrites) && !placement.isBusy(settings))
        placement = LeaderPlacement()
        #expect(split == .failure(.measuring))
    }

    @Test mutating func importsAndSingleKeysCauseNoSplit() {
        serve(inBatchesOf: Limits.bulkWrites) { Part.put("\($0 % 10)") }
        #expect(split == .failure(.bulkWrites))
        serve { _ in Part.put("hot") }
        #expect(split == .failure(.fewKeys))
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
