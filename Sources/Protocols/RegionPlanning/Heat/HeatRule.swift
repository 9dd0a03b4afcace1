/// Takes work off the stores that have had clearly more than the mean for some time.
///
/// In each round a hot store gets one `Relief`. A region does not return to a store for ten
/// minutes, and balancing by size leaves the busy regions where they are.

internal import Base
internal import Placement
internal import Raft
internal import Replication

struct HeatRule: Sendable {
    /// A leadership that a store has given up or refused, or a replica that it has lost.
    struct Departure: Hashable, Sendable {
        var region: GroupID
        var store: StoreID
        var isOfLeader: Bool
    }

    private struct Transfer: Sendable {
        var to: StoreID
        var reason: String
        var until: Instant
    }

    private let options: PlacementOptions
    private(set) var loads = HeatMap()
    private var hotStores: [StoreID: (since: Instant, examinedAt: Instant)] = [:]
    private var transfers: [GroupID: Transfer] = [:]
    /// Each counts until its time. `departuresRemembered` and the reliefs bound their number.
    private var departures: [Departure: Instant] = [:]
    private var nextRound = Instant.origin
    /// The mean work of the stores in the last round; nil if none of them was busy.
    private var mean: Int?
    /// The work and the weight of all regions in the last round.
    private var total = (work: 0, weight: UInt64(0))

    init(options: PlacementOptions) { self.options = options }

    mutating func hear(_ report: HeatReport, from store: StoreID, map: ClusterMap, at now: Instant)
    {
        loads.hear(report, from: store, map: map, at: now)
    }

    /// A leader that has left for any reason counts. History otherwise: (1) balancing by number
    /// takes a leader from a store, (2) a load begins, (3) the leader returns there for its load.
    mutating func follow(_ entry: MapEntry, ledBefore: StoreID?, at now: Instant) {
        loads.follow(entry)
        guard let store = ledBefore, store != entry.leader,
            departures.count < Limits.departuresRemembered
        else { return }
        remember(Departure(region: entry.id, store: store, isOfLeader: true), at: now)
    }

    /// See `ReportReply.work`.
    func work(of stores: some Sequence<StoreID>) -> [StoreID: Int] {
        guard mean != nil else { return [:] }
        return Dictionary(stores.map { ($0, loads.work[$0] ?? 0) }) { $1 }
    }

    // MARK: Heat and size

    /// Whether the region has a third more work for its size than all regions together. Only such a
    /// region moves for heat. History otherwise: (1) all keys are equally busy, (2) a store with a
    /// large disk is hot and loses a region, (3) it gets an equal one for its share, and so on.
    func isDense(_ entry: MapEntry) -> Bool {
        guard mean != nil, let region = loads.regions[entry.id] else { return false }
        let usual = UInt64(total.work).scaled(by: entry.record.weight, over: total.weight)
        return UInt64(region.totalWork) * 3 / 4 > usual
    }

    func hasLeft(_ store: StoreID, region: GroupID, asLeader: Bool = false) -> Bool {
        departures[Departure(region: region, store: store, isOfLeader: asLeader)] != nil
    }

    /// Whether a move for size neither undoes one for heat nor causes one.
    func allows(moving entry: MapEntry, from source: StoreID, to target: StoreID) -> Bool {
        guard !hasLeft(target, region: entry.id) else { return false }
        guard let mean, let region = loads.regions[entry.id], isDense(entry) else { return true }
        let after = loads.work[target, default: 0] + region.rates.replicaWork
        return region.leader != source && transfers[entry.id] == nil
            && after * 100 <= mean * Limits.cooledPercent
    }

    // MARK: Rounds

    /// Runs a round if one is due, and returns the regions whose moves it has begun.
    /// - Parameter mayMove: whether the map is complete, and no more urgent move waits.
    mutating func relieve(
        _ map: ClusterMap, _ chart: inout StoreChart, _ moves: inout Moves, mayMove: Bool,
        at now: Instant, into effects: inout [Director.Effect]
    ) -> [GroupID] {
        guard now >= nextRound else { return [] }
        nextRound = now + options.pauses(Limits.pausesPerHeatRound)
        loads.forget(olderThan: options.pauses(Limits.pausesOfHeat), at: now)
        departures = departures.filter { now < $0.value }
        endTransfers(map, moves, at: now, into: &effects)
        let work = expectedWork(chart, moves)
        let hot = findHotStores(work, chart, at: now)
        total = (work.reduce(0, +), map.total.weight)
        var begun: [GroupID] = []
        var search = ReliefSearch(for: hot, work: work, loads: loads, chart: chart)
        for source in hot where search.effort < Limits.candidatesPerStep {
            let id = chart.stores[source].id
            let age = now.since(hotStores[id]?.since ?? now)
            hotStores[id]?.examinedAt = now
            let copies =
                mayMove && chart.settings.balances
                && age >= options.pauses(Limits.pausesUntilHeatMove)
            let regions = search.regions(on: source).compactMap { region in
                let isFree = transfers[region] == nil && !moves.contains(region)
                return (isFree ? map[region] : nil).map {
                    ReliefSearch.Candidate(
                        region: PlacedRegion($0, in: chart),
                        mark: moves.recent.mark(of: region, at: now),
                        mayCopy: copies && map.mayShrink(region) && isDense($0))
                }
            }
            guard let relief = search.take(from: source, among: regions, chart, rule: self) else {
                continue
            }
            guard let move = begin(relief, from: id, at: now) else { continue }
            chart.count(move)
            moves.begin(move)
            begun.append(move.entry.id)
        }
        orderTransfers(map, moves, into: &effects)
        return begun
    }

    /// The work of the chart's stores, with the moves and transfers in progress counted as done.
    private func expectedWork(_ chart: StoreChart, _ moves: Moves) -> [Int] {
        var work = loads.work
        moves.forEachUnordered { move in
            guard let region = loads.regions[move.entry.id], move.cancellation == nil else {
                return
            }
            func votes(_ store: StoreID) -> Bool { region.voters.contains { $0.store == store } }
            if let to = move.to, !votes(to) { work[to, default: 0] += region.rates.replicaWork }
            if let from = move.from, votes(from) {
                work[from, default: 0] -= region.rates.replicaWork
            }
        }
        for (id, transfer) in transfers {
            guard let region = loads.regions[id] else { continue }
            work[region.leader, default: 0] -= region.rates.leaderWork
            work[transfer.to, default: 0] += region.rates.leaderWork
        }
        return chart.stores.map { work[$0.id] ?? 0 }
    }

    /// Returns the stores to relieve. Those that have waited longest come first, so that stores
    /// which nothing can help do not keep out the others.
    private mutating func findHotStores(_ work: [Int], _ chart: StoreChart, at now: Instant)
        -> [Int]
    {
        let serving = work.indices.filter {
            chart.stores[$0].isServing && chart.stores[$0].isPresent
        }
        let mean = serving.reduce(0) { $0 + work[$1] } / max(1, serving.count)
        let busy = serving.filter { work[$0] >= options.busyStoreWork }
        let before = hotStores
        (self.mean, hotStores) = (busy.isEmpty ? nil : mean, [:])
        var due: [(examinedAt: Instant, lightness: Int, index: Int)] = []
        for index in busy {
            let id = chart.stores[index].id
            let percent = before[id] == nil ? Limits.hotPercent : Limits.cooledPercent
            guard work[index] * 100 > mean * percent else { continue }
            let times = before[id] ?? (now, .origin)
            hotStores[id] = times
            guard now.since(times.since) >= options.pauses(Limits.pausesUntilTransfer) else {
                continue
            }
            due.append((times.examinedAt, -work[index], index))
        }
        return due.sorted(by: <).prefix(Limits.hotStoresPerRound).map(\.index)
    }

    private mutating func begin(_ relief: Relief, from source: StoreID, at now: Instant) -> Move? {
        let region = relief.entry.id
        func percent(_ work: Int) -> Int { work * 100 / max(1, mean ?? 0) }
        let reason =
            "store \(source) has \(percent(relief.work.source)) % of the mean load, "
            + "store \(relief.target) has \(percent(relief.work.target)) %"
        if relief.transfersLeader {
            let until = now + options.pauses(Limits.pausesPerTransfer)
            transfers[region] = Transfer(to: relief.target, reason: reason, until: until)
            remember(Departure(region: region, store: source, isOfLeader: true), at: now)
        }
        guard let leaving = relief.leaving else { return nil }
        remember(Departure(region: region, store: leaving, isOfLeader: false), at: now)
        let plan = Plan(
            from: leaving, to: relief.target, sender: leaving, cause: .heat, reason: reason)
        return Move(plan, of: relief.entry, at: now)
    }

    private mutating func remember(_ departure: Departure, at now: Instant) {
        departures[departure] = now + options.pauses(Limits.pausesAfterMove)
    }

    // MARK: Transfers

    private mutating func endTransfers(
        _ map: ClusterMap, _ moves: Moves, at now: Instant, into effects: inout [Director.Effect]
    ) {
        for (region, transfer) in transfers.sorted(by: { $0.key < $1.key }) {
            let entry = map[region]
            if entry?.leader == transfer.to {
                let text = "region \(region): store \(transfer.to) leads now (\(transfer.reason))"
                effects.append(.note(PlacementNote("leader_moved", text)))
                transfers[region] = nil
            } else if moves[region]?.to == transfer.to {
                transfers[region]?.until = now + options.pauses(Limits.pausesPerTransfer)
            } else if now >= transfer.until
                || entry?.record.membership.member(on: transfer.to) == nil
            {
                remember(Departure(region: region, store: transfer.to, isOfLeader: true), at: now)
                transfers[region] = nil
            }
        }
    }

    private func orderTransfers(
        _ map: ClusterMap, _ moves: Moves, into effects: inout [Director.Effect]
    ) {
        for (region, transfer) in transfers.sorted(by: { $0.key < $1.key }) {
            guard !moves.contains(region), let entry = map[region], let leader = entry.leader else {
                continue
            }
            let order = MoveOrder(
                .lead(on: transfer.to), for: entry.record.region.route,
                membershipNumber: entry.record.membership.number)
            effects.append(.send(.order(order), to: leader))
        }
    }
}
