/// What operators and metrics see of an active cluster.

internal import Base
internal import Placement
internal import Raft
internal import Replication

extension ActiveCluster {
    var overview: ClusterOverview {
        let census = planner.census
        var overview = ClusterOverview(leader: own)
        overview.settings = state.settings
        overview.stores = chart.stores.compactMap(describe)
        overview.moves = moves.regions.prefix(Limits.movesPerOverview).compactMap { region in
            guard let move = moves[region] else { return nil }
            let delay = move.isOverdue ? "; the copy is overdue, see the log of its store" : ""
            let reason = move.cancellation.map { "cancelled, because \($0)" } ?? move.reason + delay
            var listed = ClusterOverview.Move(
                region, from: move.from, to: move.to, step: move.step, reason: reason)
            listed.bytes = move.entry.record.bytes
            listed.sentBytes = move.sentBytes
            return listed
        }
        if overview.moves.isEmpty, let region = planner.splitting {
            let reason = "it is too large to balance the stores, and splits first"
            overview.moves = [.init(region, from: nil, to: nil, step: .adding, reason: reason)]
        }
        overview.blocked = Obstacle.allCases.compactMap { obstacle in
            census.blocked[obstacle].map { .init(regions: $0, reason: obstacle.text) }
        }
        overview.regionCount = map.total.regions
        overview.regionsLackingReplicas = census.lackingReplicas
        overview.toleratedFailures = toleratedFailures
        overview.isRepairPaused = chart.isRepairPaused
        return overview
    }

    var gauges: PlacementGauges {
        let census = planner.census
        var gauges = PlacementGauges()
        gauges.regions = map.total.regions
        gauges.regionsLackingReplicas = census.lackingReplicas
        gauges.regionsBlocked = census.blocked.values.reduce(0, +)
        gauges.movesInProgress = moves.count
        gauges.movesFinished = moves.finished
        gauges.movesCancelled = moves.cancelled
        gauges.merges = merges.finished
        let fullest = chart.stores.lazy.filter { $0.isServing && $0.share > 0 }.map(\.fill).max()
        gauges.imbalancePermille = max(1_000, Int((fullest ?? 0) / (StoreChart.Store.even / 1_000)))
        for store in chart.stores where state.stores[store.id] != nil {
            gauges.stores[condition(of: store), default: 0] += 1
        }
        gauges.isRepairPaused = chart.isRepairPaused
        gauges.toleratedFailures = toleratedFailures
        return gauges
    }

    /// Until regions have reported, they have the members of region 1.
    private var toleratedFailures: Int {
        let voters = state.system.voters
        let present = voters.ids.count { chart[$0.store]?.isPresent == true }
        return planner.census.toleratedFailures ?? present - voters.majority
    }

    private func condition(of store: StoreChart.Store) -> ClusterOverview.Store.State {
        switch store.intent {
        case .leave: .leaving
        case .empty: map.isRid(of: store.id) ? .empty : .emptying
        case .serve: store.isPresent ? .up : store.isDead ? .dead : .down
        }
    }

    private func describe(_ store: StoreChart.Store) -> ClusterOverview.Store? {
        guard let record = state.stores[store.id] else { return nil }
        let (tally, contact) = (map.tallies[store.id], liveness[store.id])
        var listed = ClusterOverview.Store(store.id)
        listed.address = state.table[store.id] ?? ""
        listed.state = condition(of: store)
        listed.isPresent = store.isPresent
        listed.hasReported = record.hasReported
        listed.labels = record.labels
        listed.regions = tally?.regions ?? 0
        listed.leaders = store.isPresent ? contact?.leaderCount ?? 0 : 0
        listed.bytes = tally?.bytes ?? 0
        listed.targetBytes = store.share.scaled(by: map.total.bytes, over: map.total.weight)
        listed.capacityBytes = contact?.capacityBytes ?? 0
        listed.freeBytes = contact?.freeBytes ?? 0
        if listed.state == .down, store.hasJoined {
            let wait = state.settings.replaceAfterSeconds
            listed.replacedInSeconds = wait - min(wait, UInt64(store.absence.components.seconds))
        }
        return listed
    }
}

extension ClusterMap {
    static func notFound(_ region: GroupID) -> AdminAnswer {
        .refused(.regionNotFound, "There is no region \(region). List them: martlet region list.")
    }

    func list(from key: Key, limit: Int) -> AdminAnswer {
        .regions(entries(from: key, limit: min(limit, Limits.regionsPerListing)).map(\.listed))
    }

    func list(_ region: GroupID) -> AdminAnswer {
        if let entry = self[region] { return .regions([entry.listed]) }
        guard isComplete, !isAnySplitUnreported else {
            return .refused(.busy, "Some regions have not reported yet. Try again.")
        }
        return Self.notFound(region)
    }
}

extension MapEntry {
    fileprivate var listed: ListedRegion { ListedRegion(record, leader: leader, term: term) }
}
