/// Finds the step that evens out the work of a hot store and a cooler one best. The hot store
///
///     leads the region    and a follower takes over. That copies nothing, so it goes first.
///     follows             and its replica moves.
///     leads the region    and the replica of the busiest follower moves, and then takes over.
///
/// A step must leave the cooler store with clearly less work than the hot one had. So no step is
/// undone by another, and a region with one hot key stays while the others leave its store.

internal import Base
internal import Placement
internal import Raft
internal import Replication

struct Relief: Sendable {
    let entry: MapEntry
    let target: StoreID
    /// The store whose replica moves to the target; nil if that has one.
    let leaving: StoreID?
    let transfersLeader: Bool
    /// The work of the hot store and of the target before the step.
    let work: (source: Int, target: Int)
}

struct ReliefSearch {
    struct Candidate {
        let region: PlacedRegion
        let mark: RecentMoves.Mark?
        let mayCopy: Bool
    }

    /// A relief with the stores as indexes of the chart.
    private struct Step {
        let entry: MapEntry
        let rates: CommandRates
        let target: Int
        let leaving: Int?
        let transfersLeader: Bool

        var gain: Int {
            (transfersLeader ? rates.leaderWork : 0) + (leaving == nil ? 0 : rates.replicaWork)
        }
        var loss: Int { transfersLeader ? rates.leaderWork : rates.replicaWork }
    }

    private let loads: HeatMap
    private let ids: [StoreID]
    /// By the index of the store, with the steps of this round.
    private var work: [Int]
    /// The named regions of each hot store, with the work that it could lose with each.
    private var regions: [StoreID: [(loss: Int, id: GroupID)]] = [:]
    /// The stores that may get a replica, the coolest first.
    private var targets: [Int] = []
    /// How many stores the searches have compared.
    private(set) var effort = 0

    init(for hot: [Int], work: [Int], loads: HeatMap, chart: StoreChart) {
        (self.loads, self.work, ids) = (loads, work, chart.stores.map(\.id))
        guard !hot.isEmpty else { return }
        for index in hot { regions[chart.stores[index].id] = [] }
        for (id, region) in loads.regions {
            for store in region.voters.lazy.map(\.store) where regions.index(forKey: store) != nil {
                let rates = region.rates
                regions[store]?.append(
                    (store == region.leader ? rates.leaderWork : rates.replicaWork, id))
            }
        }
        targets = work.indices.filter { Self.isTarget(chart.stores[$0]) }
        targets.sort { (work[$0], $0) < (work[$1], $1) }
    }

    /// The regions that cost a hot store most, the dearest first.
    func regions(on source: Int) -> [GroupID] {
        let least = max(1, work[source] / Limits.reliefWorkShare)
        let found = (regions[ids[source]] ?? []).filter { $0.loss >= least }
        return found.sorted(by: >).prefix(2 * Limits.busyRegionsPerReport).map(\.id)
    }

    /// Returns the best step, and counts it as done.
    mutating func take(
        from source: Int, among candidates: [Candidate], _ chart: StoreChart, rule: HeatRule
    ) -> Relief? {
        let settled = candidates.filter { Self.isSettled($0.region, in: chart) }
        var steps = settled.flatMap { transfers(of: $0.region, from: source, chart, rule) }
        if steps.isEmpty {
            steps = settled.compactMap { move(of: $0, from: source, chart, rule) }
        }
        func peak(_ step: Step) -> Int {
            max(work[source] - step.loss, work[step.target] + step.gain)
        }
        guard let step = steps.min(by: { peak($0) < peak($1) }) else { return nil }
        let relief = Relief(
            entry: step.entry, target: ids[step.target], leaving: step.leaving.map { ids[$0] },
            transfersLeader: step.transfersLeader, work: (work[source], work[step.target]))
        work[step.target] += step.gain
        if step.transfersLeader { work[source] -= step.rates.leaderWork }
        if let leaving = step.leaving { work[leaving] -= step.rates.replicaWork }
        targets.sort { (work[$0], $0) < (work[$1], $1) }
        return relief
    }

    private func transfers(
        of region: PlacedRegion, from source: Int, _ chart: StoreChart, _ rule: HeatRule
    ) -> [Step] {
        let entry = region.entry
        guard entry.leader == ids[source], let rates = loads.regions[entry.id]?.rates else {
            return []
        }
        return region.voters.filter { Self.isTarget(chart.stores[$0]) }
            .map {
                Step(entry: entry, rates: rates, target: $0, leaving: nil, transfersLeader: true)
            }
            .filter { helps($0, source) && mayLead($0, after: source, chart, rule) }
    }

    private mutating func move(
        of candidate: Candidate, from source: Int, _ chart: StoreChart, _ rule: HeatRule
    ) -> Step? {
        let (entry, voters, mark) = (
            candidate.region.entry, candidate.region.voters, candidate.mark
        )
        guard candidate.mayCopy, mark != .placedByHand, let rates = loads.regions[entry.id]?.rates
        else { return nil }
        let leads = entry.leader == ids[source]
        let followers = voters.filter { $0 != source }.sorted { (work[$0], $0) > (work[$1], $1) }
        // The leader's own replica is the last choice: another voter leads while it moves.
        let senders = ((leads ? followers : []) + [source]).filter {
            chart.stores[$0].outgoing < Limits.movesPerStore
        }
        for target in targets {
            effort += senders.count
            let store = chart.stores[target]
            guard isCooler(target, than: source) else { break }
            guard !voters.contains(target), store.incoming < Limits.movesPerStore,
                mark != .left(store.id), mark != .failed(on: store.id),
                !rule.hasLeft(store.id, region: entry.id),
                chart.hasRoom(on: target, for: entry.record.bytes, isRepair: false),
                let leaving = senders.first(where: {
                    Self.keepsSpread(of: voters, replacing: $0, by: target, chart.topology)
                })
            else { continue }
            let step = Step(
                entry: entry, rates: rates, target: target, leaving: leaving, transfersLeader: leads
            )
            guard helps(step, source) else { break }
            if !leads || mayLead(step, after: source, chart, rule) { return step }
        }
        return nil
    }

    private func isCooler(_ target: Int, than source: Int) -> Bool {
        work[target] * 100 <= work[source] * Limits.coolerPercent
    }

    private func helps(_ step: Step, _ source: Int) -> Bool {
        isCooler(step.target, than: source)
            && work[step.target] + step.gain + step.loss / 2 <= work[source]
    }

    private func mayLead(_ step: Step, after source: Int, _ chart: StoreChart, _ rule: HeatRule)
        -> Bool
    {
        !loads.avoidsLeading(ids[step.target])
            && (chart.stores[step.target].isInLeaderZone || !chart.stores[source].isInLeaderZone)
            && !rule.hasLeft(ids[step.target], region: step.entry.id, asLeader: true)
    }

    private static func keepsSpread(
        of voters: [Int], replacing leaving: Int, by target: Int, _ topology: Topology
    ) -> Bool {
        let others = voters.filter { $0 != leaving }
        return topology.crowding(of: target, among: others)
            <= topology.crowding(of: leaving, among: others)
    }

    private static func isTarget(_ store: StoreChart.Store) -> Bool {
        store.isServing && store.isSteady
    }

    /// Whether the region needs no more urgent move. No load moves the leader of region 1.
    private static func isSettled(_ region: PlacedRegion, in chart: StoreChart) -> Bool {
        region.entry.id != .first && region.entry.isMovable
            && region.entry.record.membership.learners.isEmpty
            && region.voters.count == region.wanted && region.presentVoters == region.wanted
            && region.voters.allSatisfy { chart.stores[$0].isServing }
    }
}
