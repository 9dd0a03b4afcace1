/// The real `Director` with a cluster that is too large to simulate: no Raft, no data, no faults.
///
/// The cluster begins in balance, and one thing changes. Stores report once a second, and regions
/// obey each order after a short delay. The model ends when no order has come for a long time.

internal import Base
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
package import Storage
internal import Transactions

package struct PlacementModel {
    package enum Change: String, CaseIterable, Sendable {
        /// A tenth more stores.
        case addStores = "add-stores"
        case loseStore = "lose-store"
        /// One of four zones.
        case loseZone = "lose-zone"
        /// Every second store has twice the capacity.
        case mixCapacities = "mix-capacities"
        /// A tenth of the stores leads half of the busy regions.
        case skewLoad = "skew-load"
    }

    package struct Result: Sendable {
        package var moves = 0
        package var movedBytes: UInt64 = 0
        /// What the lost stores had, or what stores lack that are clearly below their share.
        package var leastBytes: UInt64 = 0
        /// Moves to a store that the region had left.
        package var movesBack = 0
        /// The bytes on the fullest and the emptiest store at the end, in percent of its share.
        package var fullestPercent: UInt64 = 0
        package var emptiestPercent: UInt64 = 0
        /// The regions that end without three voters in three zones, or with one on a lost store.
        package var misplaced = 0
        package var transfers = 0
        /// The work of the busiest store in percent of the mean, at the start and at the end.
        package var hottestPercents: [Int] = []
        package var steps = 0
        /// The steps that took more than `PlacementModel.stepTarget`.
        package var slowSteps = 0
        package var longestStep = Duration.zero
        package var allSteps = Duration.zero
    }

    package static let storeCounts = 8...1_800

    private static let stepTarget = Duration.milliseconds(10)
    private static let slice = Duration.milliseconds(10)
    private static let slicesPerReport = 100
    /// A model that still moves after an hour oscillates.
    private static let slicesMax = 3_600 * slicesPerReport
    private static let capacityPerReplica: UInt64 = 3 << 29

    private var regions: ModelRegions
    private var heat = ModelHeat()
    /// By the number of the store; 0 for one that is lost or does not exist.
    private var capacities: [UInt64]
    private var bytes: [UInt64]
    private var director = Director(term: 1, options: PlacementOptions())
    private var surroundings: Director.Surroundings
    private let readTime: () -> Duration
    private var now = Instant.origin
    private var isWriting = false
    /// The orders that arrive in the next slice.
    private var orders: [MoveOrder] = []
    private var lastOrderAt = Instant.origin
    /// Each pair of a region and a store that it has left.
    private var left: Set<UInt64> = []
    private var result = Result()

    /// - Parameters:
    ///   - stores: one of `storeCounts`; rounded down to a multiple of the zones.
    ///   - readTime: the clock by which the steps of the director are measured.
    package init(
        _ change: Change, stores: Int, regions count: Int, seed: UInt64,
        readTime: @escaping () -> Duration
    ) throws(StorageError) {
        var generator = SeededGenerator(seed: seed)
        let old = stores - stores % ModelRegions.zones
        let all = old + (change == .addStores ? max(1, old / 10) : 0)
        regions = ModelRegions(count: count, stores: old, generator: &generator)
        if change == .skewLoad { heat = ModelHeat(regions, stores: old, generator: &generator) }
        let capacity = Self.capacityPerReplica * UInt64(count * ModelRegions.replicas / old + 1)
        capacities = (0...all).map { store in
            switch change {
            case _ where store == 0: 0
            case .addStores, .skewLoad: capacity
            case .loseStore: store == old ? 0 : capacity
            case .loseZone: store % ModelRegions.zones == 0 ? 0 : capacity
            case .mixCapacities: capacity << ((store - 1) / ModelRegions.zones % 2)
            }
        }
        bytes = capacities.map { _ in 0 }
        self.readTime = readTime
        let engine = MemoryEngine()
        try engine.write(Self.state(stores: all, system: regions[count]), sync: false)
        surroundings = Director.Surroundings(
            own: StoreID(1), system: regions[count], isChanging: false, levels: ClusterLevel(),
            data: ModelView(regions, records: engine.view()))
        for index in 0..<count {
            for voter in regions[index].voters.ids {
                bytes[Int(voter.store.number)] += regions.bytes(of: index)
            }
        }
    }

    private static func labels(of store: Int) -> [String: String] {
        ["zone": "\(store % ModelRegions.zones)", "host": "\(store)"]
    }

    private static func state(stores: Int, system: Membership) -> WriteBatch {
        var state = ClusterState()
        (state.revision, state.isActive, state.system) = (1, true, system)
        state.settings = PlacementSettings(replicas: ModelRegions.replicas)
        state.settings.replaceAfterSeconds = Limits.replaceAfterSeconds.lowerBound
        for number in 1...stores {
            var record = StoreRecord()
            (record.hasReported, record.labels) = (true, labels(of: number))
            state.stores[StoreID(UInt32(number))] = record
            state.table[StoreID(UInt32(number))] = "10.0.\(number >> 8).\(number & 255):7171"
        }
        var batch = WriteBatch()
        state.put(into: &batch)
        return batch
    }

    package mutating func run() throws(StorageError) -> Result {
        let lost = bytes.indices.reduce(0) { $0 + (capacities[$1] == 0 ? bytes[$1] : 0) }
        let lacking = zip(shares, bytes).filter { $1 < $0 - $0 / 20 }.reduce(0) { $0 + $1.0 - $1.1 }
        result.leastBytes = lost > 0 ? lost : lacking
        try step(.surroundingsChanged)
        let portions = regions.count / Limits.recordsPerStep + 1
        let loaded = portions / 10 + 2
        noteHottest()
        let patience = heat.leaders.isEmpty ? 0 : Limits.pausesUntilHeatMove
        let quiet = Duration.seconds(10 + patience * 2) + Self.slice * 2 * portions
        for slice in 0..<Self.slicesMax where now.since(lastOrderAt) < quiet {
            if slice == loaded { try reportAllRegions() }
            try runSlice(slice)
        }
        noteHottest()
        let fills = zip(shares, bytes).filter { $0.0 > 0 }.map { $1 * 100 / $0 }
        (result.fullestPercent, result.emptiestPercent) = (fills.max() ?? 0, fills.min() ?? 0)
        result.misplaced = (0..<regions.count).count { index in
            let stores = regions[index].everyone.map { Int($0.store.number) }
            let zones = Set(stores.filter { capacities[$0] > 0 }.map { $0 % ModelRegions.zones })
            return stores.count != ModelRegions.replicas || zones.count != stores.count
        }
        return result
    }

    private mutating func noteHottest() {
        guard let percent = heat.hottestPercent(regions, stores: bytes.count - 1) else { return }
        result.hottestPercents.append(percent)
    }

    private var shares: [UInt64] {
        let (total, capacity) = (bytes.reduce(0, +), capacities.reduce(0, +))
        return capacities.map { UInt64(UInt128(total) * UInt128($0) / UInt128(capacity)) }
    }

    // MARK: Time

    private mutating func runSlice(_ slice: Int) throws(StorageError) {
        let first = slice % Self.slicesPerReport
        for store in stride(from: first, to: capacities.count, by: Self.slicesPerReport) {
            let isHeatDue = (slice / Self.slicesPerReport + store) % Limits.pausesPerHeatRound == 0
            try report([], from: store, heat: isHeatDue ? heat.report(of: store, regions) : nil)
        }
        var changed: [Int: [Int]] = [:]
        for order in orders {
            guard let index = obey(order) else { continue }
            changed[leader(of: index), default: []].append(index)
        }
        orders = []
        for store in changed.keys.sorted() { try report(changed[store] ?? [], from: store) }
        while isWriting {
            isWriting = false
            try step(.written(isApplied: true))
        }
        let end = now + Self.slice
        while director.nextDeadline < end {
            now = max(now, director.nextDeadline)
            try step(.deadlineReached)
        }
        now = end
    }

    private mutating func step(_ event: Director.Event) throws(StorageError) {
        var effects: [Director.Effect] = []
        let time = Now(instant: now, wall: WallTime(milliseconds: now.nanoseconds / 1_000_000))
        let start = readTime()
        try director.step(event, in: surroundings, at: time, into: &effects)
        let duration = readTime() - start
        result.steps += 1
        if duration > Self.stepTarget { result.slowSteps += 1 }
        result.allSteps += duration
        result.longestStep = max(result.longestStep, duration)
        for effect in effects {
            if case .write = effect { isWriting = true }
            guard case .send(.order(let order), _) = effect else { continue }
            orders.append(order)
            lastOrderAt = now
        }
    }

    // MARK: Stores and regions

    private func leader(of index: Int) -> Int {
        let stores = regions[index].voters.ids.map { Int($0.store.number) }
        let running = stores.filter { capacities[$0] > 0 }
        return running.first { $0 == heat.leaders[index] } ?? running[index % running.count]
    }

    /// What the stores do in a new term of region 1.
    private mutating func reportAllRegions() throws(StorageError) {
        var led = capacities.map { _ in [Int]() }
        for index in 0...regions.count {
            let store = leader(of: index)
            led[store].append(index)
            guard led[store].count == Limits.regionsPerReport else { continue }
            try report(led[store], from: store)
            led[store] = []
        }
        for (store, rest) in led.enumerated() { try report(rest, from: store) }
    }

    private mutating func report(_ indexes: [Int], from store: Int, heat: HeatReport? = nil)
        throws(StorageError)
    {
        guard capacities[store] > 0 else { return }
        var report = PlacementReport(number: UInt64(result.steps))
        (report.revision, report.labels) = (.max, Self.labels(of: store))
        report.heat = heat
        report.capacityBytes = capacities[store]
        report.freeBytes = capacities[store] - min(capacities[store], bytes[store])
        report.regions = indexes.map {
            LedRegion(regions.record($0), term: 1, unlockedBelow: .zero)
        }
        try step(.received(.report(report), from: StoreID(UInt32(store))))
    }

    /// Returns the region if the order has changed it.
    private mutating func obey(_ order: MoveOrder) -> Int? {
        let index = regions.index(of: order.route.region)
        let old = regions[index]
        guard old.number == order.membershipNumber else { return nil }
        var (voters, learners) = (old.voters.ids, old.learners)
        var removed: ReplicaID?
        switch order.step {
        case .addLearner(let store):
            learners.append(ReplicaID(on: store, generation: old.nextNumber))
            bytes[Int(store.number)] += regions.bytes(of: index)
            result.moves += 1
            result.movedBytes += regions.bytes(of: index)
            if left.contains(UInt64(index) << 32 | UInt64(store.number)) { result.movesBack += 1 }
        case .promote(let learner, let voter):
            learners.removeAll { $0 == learner }
            voters.append(learner)
            removed = voter
        case .remove(let replica): removed = replica
        case .split: return nil
        case .lead(let store):
            heat.transfer(index, to: Int(store.number))
            result.transfers += 1
            return index
        }
        if let store = removed?.store.number {
            bytes[Int(store)] -= regions.bytes(of: index)
            if capacities[Int(store)] > 0 { left.insert(UInt64(index) << 32 | UInt64(store)) }
        }
        regions[index] = Membership(
            voters: voters.filter { $0 != removed }, learners: learners.filter { $0 != removed },
            number: old.nextNumber)
        heat.transfer(index, to: leader(of: index))
        if index == regions.count { surroundings.system = regions[index] }
        return index
    }
}

extension PlacementModel.Result: CustomStringConvertible {
    /// Whether all regions are in place, with at most 1.2 times the least traffic, or under
    /// load with at most 1.3 times the mean work.
    package var isGood: Bool {
        misplaced == 0 && movesBack == 0
            && hottestPercents.last.map { $0 <= 130 } ?? (movedBytes <= leastBytes / 5 * 6)
    }

    package var description: String {
        let hottest = hottestPercents.map { "\($0) %" }.joined(separator: ", then ")
        let cost =
            hottestPercents.isEmpty
            ? "\(movedBytes / max(1, leastBytes / 100)) % of the least bytes"
            : "\(transfers) transfers, the busiest store at \(hottest) of the mean"
        return "\(moves) moves, \(cost), "
            + "\(movesBack) back, \(misplaced) regions misplaced; stores end at "
            + "\(emptiestPercent) to \(fullestPercent) % of their shares; \(steps) steps in "
            + "\(allSteps.text), \(slowSteps) above \(PlacementModel.stepTarget.text), "
            + "the longest \(longestStep.wholeNanoseconds / 1_000) µs"
    }
}
