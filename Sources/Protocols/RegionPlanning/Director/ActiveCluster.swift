/// The part of a director that exists once the cluster is active. It turns reports into the map,
/// and the map into orders. It reads the applied cluster state, and never changes it.

internal import Base
internal import Placement
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

struct ActiveCluster: Sendable {
    let own: StoreID
    private let term: Term
    private let options: PlacementOptions
    private(set) var state = ClusterState()
    private var topology = Topology(ClusterState())
    private(set) var liveness: StoreLiveness
    private(set) var map = ClusterMap()
    /// The key from which the stored map has not been read; nil once all of it has.
    private var unread: Key? = .least
    private var reports = ReportQueue()
    private(set) var chart: StoreChart
    /// Whether the map or the moves have changed since the chart was made.
    private var isChartOld = true
    private(set) var planner: Planner
    private(set) var moves = Moves()
    private var heat: HeatRule
    private(set) var merges: Merges
    private var bulletin = Bulletin()
    private var latestExpiry = WallTime(milliseconds: 0)
    private var nextTick: Instant
    /// The moves whose orders the last tick has not repeated yet, and when it goes on.
    private var repeating: (regions: ArraySlice<GroupID>, at: Instant) = ([], .distantFuture)
    /// Reported labels that the applied state lacks. A move without them might have to be undone.
    private var newLabels: [StoreID: [String: String]] = [:]
    /// The stores that leave according to the applied state.
    private var leaving: [StoreID] = []

    init(_ first: ClusterState, own: StoreID, term: Term, options: PlacementOptions, at now: Now) {
        (self.own, self.term, self.options) = (own, term, options)
        liveness = StoreLiveness(options: options, start: now.instant)
        liveness.inherit(from: first, at: now.wall)
        chart = StoreChart(options: options)
        planner = Planner(term: term, options: options)
        heat = HeatRule(options: options)
        merges = Merges(term: term, options: options)
        nextTick = now.instant
    }

    var isLoaded: Bool { unread == nil }
    var nextDeadline: Instant {
        isLoaded ? min(nextTick, repeating.at, planner.nextDeadline) : nextTick
    }

    /// The leaving stores that no record names any more.
    var vacatedStores: [StoreID] { isLoaded ? leaving.filter(map.isRid(of:)) : [] }

    /// Takes a newly applied state.
    mutating func follow(
        _ new: ClusterState, at now: Instant, into effects: inout [Director.Effect]
    ) {
        for store in topology.stores where new.stores[store] == nil { liveness.forget(store) }
        Bulletin.announce(new, after: state, own: own, into: &effects)
        state = new
        topology = Topology(new)
        leaving = topology.stores.filter { new.stores[$0]?.intent == .leave }
        newLabels = newLabels.filter { store, labels in
            new.stores[store].map { $0.labels != labels } ?? false
        }
        drawChart(at: now)
        planner.reconsiderAll(at: now)
    }

    mutating func follow(_ copies: CopyCount) { liveness.behind = Set(copies.behind.keys) }

    mutating func reachDeadline(
        reading data: any EngineView, at now: Now, into effects: inout [Director.Effect]
    ) throws(StorageError) {
        if let key = unread {
            let records = try StoredMap.records(from: key, limit: Limits.recordsPerStep, in: data)
            map.load(records)
            unread = records.count == Limits.recordsPerStep ? records.last?.region.range.end : nil
            nextTick = now.instant + options.portionPause / 10
            isChartOld = true
            if isLoaded { try merges.load(from: data) }
            if isLoaded { plan(at: now.instant, into: &effects) }
        } else if now.instant >= nextTick {
            tick(at: now, into: &effects)
        } else if now.instant >= repeating.at {
            repeatOrders(at: now.instant, into: &effects)
        } else if now.instant >= planner.nextDeadline {
            plan(at: now.instant, into: &effects)
        }
    }

    // MARK: Moves

    mutating func currentChart(at now: Instant) -> StoreChart {
        drawChart(at: now)
        return chart
    }

    /// Examines the next portion of the map.
    mutating func plan(at now: Instant, into effects: inout [Director.Effect]) {
        if isChartOld { drawChart(at: now) }
        let begun = planner.examine(
            map, &chart, &moves, hasAllLabels: newLabels.isEmpty, heat: heat, at: now)
        for region in begun { advance(region, at: now, into: &effects) }
        guard let entry = planner.regionToSplit.take(), let leader = entry.leader else { return }
        let order = MoveOrder(
            .split, for: entry.record.region.route, membershipNumber: entry.record.membership.number
        )
        effects.append(.send(.order(order), to: leader))
    }

    private mutating func relieveHotStores(at now: Instant, into effects: inout [Director.Effect]) {
        let mayMove = map.isComplete && chart.hasHeardAll && newLabels.isEmpty && planner.mayBalance
        let begun = heat.relieve(map, &chart, &moves, mayMove: mayMove, at: now, into: &effects)
        for region in begun { advance(region, at: now, into: &effects) }
    }

    mutating func move(
        _ region: GroupID, from source: StoreID, to target: StoreID, at now: Instant,
        into effects: inout [Director.Effect]
    ) -> AdminAnswer {
        drawChart(at: now)
        let request = ManualMove(region: region, source: source, target: target)
        let (answer, plan) = request.check(state, map, chart, moves)
        if let plan, let entry = map[region] {
            moves.begin(Move(plan, of: entry, at: now))
            isChartOld = true
            advance(region, at: now, into: &effects)
        }
        return answer
    }

    private mutating func drawChart(at now: Instant) {
        chart = StoreChart(
            state, topology: topology, liveness: liveness, map: map, moves: moves, at: now)
        isChartOld = false
    }

    private mutating func advance(
        _ region: GroupID, at now: Instant, into effects: inout [Director.Effect]
    ) {
        guard moves.advance(region, chart, map, at: now, into: &effects) else { return }
        isChartOld = true
        planner.hurry(at: now)
    }

    private mutating func repeatOrders(at now: Instant, into effects: inout [Director.Effect]) {
        for region in repeating.regions.prefix(Limits.changesPerStep) {
            advance(region, at: now, into: &effects)
        }
        repeating.regions = repeating.regions.dropFirst(Limits.changesPerStep)
        repeating.at = repeating.regions.isEmpty ? .distantFuture : now + options.portionPause / 2
    }

    private mutating func tick(at now: Now, into effects: inout [Director.Effect]) {
        nextTick = now.instant + options.tick
        drawChart(at: now.instant)
        bulletin.tick(state, chart, liveness, at: now.instant, into: &effects)
        planner.watch(chart, at: now.instant)
        let maySearch = state.upgrade.finished == .current && planner.splitting == nil
        merges.tick(map, chart, &moves, maySearch: maySearch, at: now.instant, into: &effects)
        if repeating.regions.isEmpty { repeating.regions = moves.regions[...] }
        repeatOrders(at: now.instant, into: &effects)
        relieveHotStores(at: now.instant, into: &effects)
        // A store should hear from the director even while the log is slow.
        let pause = options.reportPause
        for report in reports.take(where: { now.instant >= $0.arrivedAt + pause }) {
            reply(to: report, at: now, into: &effects)
        }
    }

    // MARK: Merges

    mutating func merge(
        at border: Key, at now: Instant, into effects: inout [Director.Effect]
    ) -> AdminAnswer {
        drawChart(at: now)
        defer { merges.advance(map, chart, &moves, at: now, into: &effects) }
        return merges.merge(at: border, map, chart, moves, at: now)
    }

    mutating func receive(
        _ message: MergeMessage, from store: StoreID, at now: Now,
        into effects: inout [Director.Effect]
    ) {
        merges.receive(message, from: store, at: now.instant)
        merges.advance(map, chart, &moves, at: now.instant, into: &effects)
    }

    mutating func receive(regionID: GroupID, at now: Now, into effects: inout [Director.Effect]) {
        merges.receive(regionID: regionID)
        merges.advance(map, chart, &moves, at: now.instant, into: &effects)
    }

    /// Tells a store which of the replicas in its report belong to regions that have merged away.
    func tellMerged(
        in report: PlacementReport, to store: StoreID, reading data: any EngineView,
        into effects: inout [Director.Effect]
    ) throws(StorageError) {
        var merged: [GroupID: Membership] = [:]
        for region in report.replicas.keys
        where isLoaded && map[region] == nil && !merges.needs(region, on: store) {
            if try StoredMerges.hasMerged(region, in: data) { merged[region] = .dissolved }
        }
        if !merged.isEmpty { effects.append(.send(.removed(merged), to: store)) }
    }

    // MARK: Reports

    mutating func receive(
        _ report: PlacementReport, from store: StoreID, at now: Now,
        into effects: inout [Director.Effect]
    ) {
        if let record = state.stores[store] {
            let isNew =
                report.labels != record.labels && StoreLabels.problem(of: report.labels) == nil
            newLabels[store] = isNew ? report.labels : nil
            if liveness[store] == nil { isChartOld = true }
            liveness.hear(report, from: store, isFirst: !record.hasReported, at: now.instant)
        }
        latestExpiry = max(latestExpiry, report.latestExpiry)
        if report.revision < state.revision { effects.append(.send(.state(state), to: store)) }
        var waiting = ReportQueue.Waiting(
            store: store, number: report.number, arrivedAt: now.instant, regions: [])
        for region in report.regions where region.record.isReportable {
            if isLoaded, map.edit(for: region, from: store) == nil {
                note(region, from: store, at: now.instant, into: &effects)
            } else {
                waiting.regions.append(region)
            }
        }
        moves.follow(report.copies, from: store, at: now.instant)
        if let new = report.heat { heat.hear(new, from: store, map: map, at: now.instant) }
        var removed: [GroupID: Membership] = [:]
        for (region, replica) in report.replicas {
            guard let membership = map[region]?.record.membership else { continue }
            if membership.provesRemoval(of: replica) { removed[region] = membership }
        }
        if !removed.isEmpty { effects.append(.send(.removed(removed), to: store)) }
        if waiting.regions.isEmpty || !isLoaded || !reports.add(waiting) {
            reply(to: waiting, at: now, into: &effects)
        }
    }

    mutating func write(into batch: inout WriteBatch) {
        guard isLoaded, !merges.write(map, into: &batch) else { return }
        reports.write(to: map, into: &batch)
    }

    mutating func finishWrite(
        isApplied: Bool, at now: Now, into effects: inout [Director.Effect]
    ) {
        let edits = reports.finishWrite()
        let count = map.total.regions
        merges.finishWrite(isApplied: isApplied, &map, at: now.instant, into: &effects)
        if map.total.regions != count { isChartOld = true }
        guard isApplied else {
            for report in reports.take(where: { _ in true }) {
                reply(to: report, at: now, into: &effects)
            }
            return
        }
        guard !edits.isEmpty else { return }
        for edit in edits { map.apply(edit) }
        isChartOld = true
        planner.hurry(at: now.instant)
        Self.tellRemoved(by: edits, into: &effects)
        let recorded = reports.takeRecorded(in: map)
        // The report of an edit may have been given up meanwhile.
        for (region, store) in edits.map({ ($0.region, $0.reporter) }) + recorded.regions {
            note(region, from: store, at: now.instant, into: &effects)
        }
        for report in recorded.reports { reply(to: report, at: now, into: &effects) }
        merges.advance(map, chart, &moves, at: now.instant, into: &effects)
    }

    private mutating func note(
        _ region: LedRegion, from store: StoreID, at now: Instant,
        into effects: inout [Director.Effect]
    ) {
        let leader = map[region.record.region.route.region]?.leader
        guard let entry = map.note(region, from: store) else { return }
        heat.follow(entry, ledBefore: leader, at: now)
        if moves.follow(entry, at: now) { advance(entry.id, at: now, into: &effects) }
    }

    private static func tellRemoved(by edits: [MapEdit], into effects: inout [Director.Effect]) {
        var removed: [StoreID: [GroupID: Membership]] = [:]
        for edit in edits {
            let new = edit.region.record
            let region = new.region.route.region
            for old in edit.replaced where old.region.route.region == region {
                for member in old.membership.everyone where new.membership.provesRemoval(of: member)
                {
                    removed[member.store, default: [:]][region] = new.membership
                }
            }
        }
        for (store, regions) in removed.sorted(by: { $0.key < $1.key }) {
            effects.append(.send(.removed(regions), to: store))
        }
    }

    private mutating func reply(
        to report: ReportQueue.Waiting, at now: Now, into effects: inout [Director.Effect]
    ) {
        var reply = ReportReply(number: report.number, term: term, time: now.wall)
        reply.isRecorded = report.regions.isEmpty
        reply.unlockedBelow = planner.unlockedBelow
        reply.latestExpiry = latestExpiry
        reply.leastCapacityBytes = chart.leastCapacityBytes
        reply.leaderCounts = bulletin.leaderCounts(for: report.store, chart, liveness)
        reply.work = heat.work(of: reply.leaderCounts.keys + [report.store])
        effects.append(.send(.reply(reply), to: report.store))
    }
}

extension MapRecord {
    /// Whether the record has an order among those of its region, and names voters to ask.
    fileprivate var isReportable: Bool {
        membership.number > 0 && !membership.isJoint && !membership.voters.isEmpty && !isRemainder
    }
}
