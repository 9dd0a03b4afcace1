/// The shard of core 0 as a member of an active cluster: its reports, its copy of the cluster
/// state, its lookups, and the requests of operators.

internal import Base
internal import Messages
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import Storage

extension Shard {
    /// Whether the planner decides where the replicas are.
    var isPlaced: Bool { state.store.demands.isPlaced }

    mutating func handle(_ event: PlacementEvent, at now: Now) {
        switch event {
        case .destroyed(let group): destroyed(group)
        case .erased: directory.endErasure()
        case .secured(let parts): confirm(parts)
        case .planted(let group): planted(group)
        case .measured(let sizes):
            for (group, bytes) in sizes.sorted(by: { $0.key < $1.key }) {
                placement.reporter.note(bytes: max(bytes, 1), of: group)
                state.tell(group, .measured(group, bytes: bytes))
            }
            if !isPlaced { lookForNeedlessBorder(by: sizes, at: now) }
        case .timed(let times): return noteLoops(times, at: now)
        case .snapshotTooLarge(let group): halveForSnapshots(group)
        case .copied(let copy):
            if isPlaced { placement.copies[copy.target] = copy }
            return
        case .asked(let ticket, let request, let wait):
            execute(call: placement.calls.begin(request, ticket: ticket, wait: wait, at: now))
        case .surveyed(let copies):
            placement.seat?.copies = copies
            if isPlaced { stepDirector(.surveyed(copies), at: now) }
        case .raised(let level): noteRaised(to: level)
        case .distances(let distances):
            if distances.zones != state.store.demands.distances.zones {
                placement.seat?.conditions = nil
            }
            state.store.demands.distances = distances
        case .sizesSurveyed(let survey): stepQuotaKeeper(.measured(survey), at: now)
        case .advertised(let address): placement.address = address
        case .undrained: withFirst(at: now) { $0.setDrained(false, at: $1, on: &$2) }
        }
        placement.deadline = .origin
    }

    mutating func receive(_ message: PlacementMessage, from sender: StoreID, at now: Now) {
        switch message {
        case .report, .ask, .raised: direct(message, from: sender, at: now)
        case .allocate(let request):
            guard request.granted == nil else { break }
            handle(request, from: ReplicaID(on: sender), at: now)
        case .reply(let reply): finishReport(with: reply, from: sender, at: now)
        case .answer(let number, let answer):
            execute(call: placement.calls.receive(answer, number: number, at: now))
        case .order(let order) where order.step == .split:
            // The size in the map also has the memtables and the records beside the keys.
            halve(order.route, above: settings.placement.splitBytesForMove / 4 * 3)
        case .order(let order): state.tell(order.route.region, .order(order))
        case .merge(let message): receive(message, from: sender, at: now)
        case .removed(let memberships):
            for (group, membership) in memberships.sorted(by: { $0.key < $1.key }) {
                removeReplica(of: group, ifProvenBy: membership, at: now)
            }
        case .needsFeature(let name): send(.hasFeature(name), to: sender)
        case .hasFeature: break
        case .exceeded(let notice): adopt(notice)
        case .state(let new): if placement.contact.adopt(new) { keep(new, at: now) }
        case .notLeader(let leader):
            guard sender == placement.contact.target else { break }
            // A store that names itself has won its election, and does not serve yet.
            guard leader != sender else {
                placement.reporter.refused(by: sender, at: now.instant)
                break
            }
            doubt(sender, at: now)
            if let leader { hear(leader: leader, at: now) }
        case .lookUp(let key): locate(from: key, for: sender)
        case .located(let key, let locations):
            placement.lookups.end(key)
            state.tellGateways(.located(locations))
        }
        placement.deadline = .origin
    }

    /// Called at the end of each turn, before the regions propose.
    mutating func endPlacementTurn(at now: Now) {
        guard state.failure == nil else {
            sendCalls(to: nil, at: now)
            return placement.deadline = placement.calls.nextDeadline
        }
        if let unfinished = placement.unfinished.take() { resume(unfinished, at: now) }
        followFirstRegion(at: now)
        followDisk()
        if !placement.upgrade.isFinished { followSettings() }
        guard isPlaced || placement.deadline < .distantFuture else { return }
        let followed = table.regions[RegionTable.firstSlot].standing.leader?.store
        if placement.contact.follow(followed), let followed { hear(leader: followed, at: now) }
        if let range = directory.beginErasure() { state.tellHost(.erase(range)) }
        goOnWithMerges(at: now)
        if placement.calls.nextDeadline <= now.instant { sendCalls(to: leaderOfFirst, at: now) }
        var deadline = placement.calls.nextDeadline
        if placement.contact.state != nil, !placement.isDiskHung {
            if placement.reporter.nextDeadline <= now.instant { report(at: now) }
            deadline = min(deadline, placement.reporter.nextDeadline)
        }
        placement.deadline = min(deadline, directorDeadline)
    }

    // MARK: The cluster state

    /// The first turn of a store that was active before its start.
    private mutating func resume(_ unfinished: [GroupID], at now: Now) {
        directory.beginErasing()
        for group in unfinished { destroy(group, hasData: true) }
        if !first.hasReplica { state.announceAbsence(of: .first) }
        if let known = placement.contact.state { follow(known, at: now) }
    }

    mutating func becomePlaced(at now: Now) {
        guard !isPlaced else { return }
        (state.store.demands.isPlaced, state.isSplit) = (true, true)
        directory.beginErasing()
        rounds.hurry(at: now.instant)
        // The directory has heard nothing of region 1 while that was the only region.
        withFirst(at: now) { _, _, _ in }
    }

    private mutating func keep(_ new: ClusterState, at now: Now) {
        state.tellHost(.keep(new))
        becomePlaced(at: now)
        follow(new, at: now)
    }

    private mutating func follow(_ new: ClusterState, at now: Now) {
        placement.isEmptied = ownStore.map(takesLeaders) == false
        placement.leaderCounts = placement.leaderCounts.filter { new.stores[$0.key] != nil }
        state.tellGateways(.zones(new.stores.compactMapValues { $0.labels["zone"] }))
        announceFirstRegion()
        removeReplica(of: .first, ifProvenBy: new.system, at: now)
    }

    mutating func announceFirstRegion() {
        guard let location = placement.contact.systemLocation else { return }
        state.tellGateways(.located([location]))
    }

    private mutating func hear(leader: StoreID, at now: Now) {
        guard placement.contact.hear(leader: leader) else { return }
        placement.calls.noteNewLeader(at: now.instant)
        announceFirstRegion()
    }

    /// That store does not lead region 1, or cannot be reached.
    mutating func doubt(_ store: StoreID, at now: Now) {
        placement.contact.doubt(store)
        placement.reporter.refused(by: store, at: now.instant)
    }

    // MARK: Reports and requests

    private mutating func report(at now: Now) {
        if let silent = placement.reporter.takeOverdue(at: now.instant) {
            placement.contact.doubt(silent)
        }
        guard let target = placement.contact.target ?? ownStore else { return }
        var report = PlacementReport(number: placement.calls.nextNumber(at: now))
        report.revision = placement.contact.state?.revision ?? 0
        report.address = placement.address
        report.labels = settings.placement.labels
        report.capacityBytes = state.disk?.space.capacityBytes ?? 0
        report.freeBytes = state.disk?.space.freeBytes ?? 0
        report.leaderCount = placement.reporter.leaderCount
        let pause = settings.placement.reportPause
        if let ownStore {
            report.heat = placement.heat.takeDue(of: ownStore, pause: pause, at: now.instant)
        }
        report.heat?.avoidsLeading =
            state.store.demands.avoidsLeading || placement.followed.hasSlowLinks
        report.latestExpiry = state.store.demands.latestExpiry
        report.copies = exchange(&placement.copies, with: [:]).values.sorted {
            $0.target < $1.target
        }
        report.regions = placement.reporter.begin(report.number, to: target, at: now.instant)
        report.replicas = replicasToName()
        send(.report(report), to: target)
    }

    /// A replica that has missed its removal soon has no leader, so those go first.
    private mutating func replicasToName() -> [GroupID: ReplicaID] {
        let leaderless = directory.nextLeaderless(Limits.replicasPerReport / 2)
        var named = placement.register.nextToName(Limits.replicasPerReport - leaderless.count)
        for group in leaderless { named[group] = placement.register.live(in: group) }
        return named
    }

    private mutating func finishReport(with reply: ReportReply, from leader: StoreID, at now: Now) {
        guard placement.reporter.finish(with: reply, at: now.instant) else { return }
        hear(leader: leader, at: now)
        if !state.clusterTime.isKnown { rounds.hurry(at: now.instant) }
        state.clusterTime.hear(reply.time, at: now.instant)
        state.store.clusterTime = state.clusterTime
        state.store.unlockedBelow = max(state.store.unlockedBelow, reply.unlockedBelow)
        state.store.demands.latestExpiry = max(state.store.demands.latestExpiry, reply.latestExpiry)
        placement.leaderCounts.merge(reply.leaderCounts) { $1 }
        placement.leastCapacity = reply.leastCapacityBytes
        state.store.loads.hear(work: reply.work, as: ownStore)
    }

    private mutating func sendCalls(to leader: StoreID?, at now: Now) {
        let keeper = leader.flatMap { isConnected($0) ? $0 : nil }
        for effect in placement.calls.takeDue(keeper: keeper, at: now) { execute(call: effect) }
    }

    mutating func execute(call effect: FirstRegionCalls.Effect?) {
        switch effect {
        case .askPlanner(let number, let request):
            guard let target = placement.contact.target, state.failure == nil else { break }
            send(.ask(number: number, request), to: target)
        case .askKeeper(let message, let store): send(access: message, to: store)
        case .answerHost(let ticket, let answer): state.tellHost(.answer(number: ticket, answer))
        case .answerGateway(let core, let ticket, let answer):
            state.send(
                .toGateway(.tokenAnswer(ticket, answer)),
                to: UnitAddress(core: core, unit: .gateway))
        case nil: break
        }
    }

    mutating func send(_ message: PlacementMessage, to store: StoreID) {
        guard store != ownStore else { return state.tellDirectory(.placement(message)) }
        state.send(.placement(message), to: UnitAddress(core: 0, unit: .shard, store: store))
    }

    // MARK: Lookups

    mutating func lookUp(_ key: Key, at now: Now) {
        guard placement.lookups.begin(key, at: now.instant) else { return }
        // A replica without a leader may have an old map for a long time.
        let isLocal = hasMap && table.regions[RegionTable.firstSlot].standing.leader != nil
        guard let store = isLocal ? ownStore : placement.contact.nextForLookup() else { return }
        state.counters.regionLookups += 1
        send(.lookUp(key), to: store)
    }

    var hasMap: Bool { first.hasData && first.replica?.status.isReadable == true }

    /// The records are nearly always cached, like those that a new leader reads.
    private mutating func locate(from key: Key, for store: StoreID) {
        guard hasMap, !first.range.isClosed else { return }
        do throws(StorageError) {
            let found = try StoredMap.locations(
                from: key, limit: Limits.regionsPerLookup, in: state.engine.view())
            if !found.isEmpty { send(.located(from: key, found), to: store) }
        } catch {
            state.effects.append(.damaged(error))
        }
    }

    // MARK: Leaders

    /// The counts by which regions balance their leaders. Local regions show only a part of what
    /// other stores lead. A store that leads no more than the mean gives nothing away, so that
    /// reports which are a second old do not make leaders go back and forth.
    var leaderCountsOfCluster: [StoreID: Int] {
        guard let store = ownStore else { return [:] }
        let own = directory.leaderCounts[store] ?? 0
        var counts = placement.leaderCounts.filter { takesLeaders($0.key) }
        counts[store] = own
        let isAboveMean = own * counts.count > counts.values.reduce(0, +)
        let others = directory.neighbours.map { ($0, isAboveMean ? counts[$0] ?? own : own) }
        return Dictionary(others + [(store, own)]) { $1 }
    }

    func takesLeaders(_ store: StoreID) -> Bool {
        placement.contact.state?.stores[store]?.intent ?? .serve == .serve
    }
}
