/// The leaders of the regions, and runs that span regions (`CrossRegionRun`).
///
/// Each part of such a run is an exchange of its own, which reports to its run and not to a client.
/// So a part waits for a leader, follows a detour and expires like any other request.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import DequeModule
internal import Raw
internal import Replication

struct HostedRun: Sendable {
    typealias Handle = Slab<HostedRun>.Handle

    var coordinator: CrossRegionRun
    var exchange: CommandExchange.Handle
    /// The parts in flight.
    var parts: [(exchange: CommandExchange.Handle, part: CrossRegionRun.Part)] = []
    /// Whether a write may still be applied, so that no later run may be sent.
    var endsRequest = false
}

extension Gateway {
    func leader(of route: RegionRoute) -> LeaderPlace {
        route.region == .first ? leader : leaders[route.region] ?? .unknown
    }

    /// The shard of this store that has the replica of a region.
    func shard(of region: GroupID) -> UnitAddress {
        UnitAddress(core: region.core(of: cores), unit: .shard)
    }

    /// Takes a notice of the local replica, and sends the runs that wait for that region.
    mutating func follow(
        _ region: RegionDescriptor, ledFrom place: LeaderPlace, at now: Now,
        into effects: inout Effects
    ) {
        regions.learn([region])
        leaders[region.route.region] = place
        guard place != .unknown else { return }
        sendParked(for: region.route.region, at: now, into: &effects)
        redirectSteps(of: region.route.region, into: &effects)
    }

    /// Corrects the map after a stale route. Until the local replica of a new region reports its
    /// leader, the best guess is the store that led its parent.
    mutating func learn(_ known: [RegionDescriptor], from store: StoreID?) {
        regions.learn(known)
        guard let store else { return }
        for region in known where leaders[region.route.region] == nil {
            leaders[region.route.region] = .store(store)
        }
    }

    mutating func sendAcrossRegions(
        _ run: [Command], of handle: CommandExchange.Handle, at now: Now,
        into effects: inout Effects
    ) {
        exchanges[handle]?.target = nil
        if run.count == 1, case .raw(.deleteRange(let range, dryRun: false)) = run[0] {
            beginDeletion(of: range, for: handle, at: now, into: &effects)
        } else if let plan = commits.limits.plan(of: run, in: regions),
            let deadline = exchanges[handle]?.deadline
        {
            exchanges[handle]?.run = run
            beginCommit(plan, of: handle, until: deadline, at: now, into: &effects)
        } else if exchanges[handle]?.parent != nil, var part = exchanges.remove(handle) {
            // Under the same map it would be cut in the same way, without end.
            let isCutAgain = part.cutAtRevision != regions.revision
            part.batch.abandon(isCutAgain ? .staleRoute([]) : .noLeader)
            finishPart(part, isReturned: isCutAgain, at: now, into: &effects)
        } else {
            let hosted = runs.insert(HostedRun(coordinator: CrossRegionRun(run), exchange: handle))
            exchanges[handle]?.coordinator = .run(hosted)
            continueRun(hosted, at: now, into: &effects)
        }
    }

    /// Reports a part, which has left `exchanges`, to its run.
    mutating func finishPart(
        _ ended: CommandExchange, isReturned: Bool = false, at now: Now, into effects: inout Effects
    ) {
        guard let handle = ended.parent, let whole = runs[handle]?.exchange,
            let index = runs[handle]?.parts.firstIndex(where: { !exchanges.contains($0.exchange) }),
            let part = runs[handle]?.parts.remove(at: index).part
        else { return invariant(false, "a run outlives its parts") }
        let outcomes = ended.batch.outcomes
        if let served = ended.served {
            let region = ended.coordinator == nil ? ended.route.region : nil
            exchanges[whole]?.note(served.stamp, of: served.store, in: region)
        }
        if ended.isCutShort { runs[handle]?.endsRequest = true }
        runs[handle]?.coordinator.receive(outcomes, of: part, isReturned: isReturned)
        if ended.deadline <= now.instant {
            exchanges[whole]?.isExpired = true
            runs[handle]?.coordinator.abandon()
        }
        continueRun(handle, at: now, into: &effects)
    }

    mutating func abandonRun(_ handle: HostedRun.Handle, at now: Now, into effects: inout Effects) {
        runs[handle]?.coordinator.abandon()
        for (part, _) in runs[handle]?.parts ?? [] where exchanges[part]?.isExpired == false {
            giveUp(part, at: now, into: &effects)
        }
    }

    private mutating func continueRun(
        _ handle: HostedRun.Handle, at now: Now, into effects: inout Effects
    ) {
        while let part = runs[handle]?.coordinator.nextPart(by: regions) {
            guard let whole = runs[handle]?.exchange,
                let exchange = exchanges[whole]?.exchange(
                    for: part, of: handle, by: regions, at: now)
            else { return invariant(false, "an exchange outlives its run") }
            let inserted = exchanges.insert(exchange)
            runs[handle]?.parts.append((inserted, part))
            noteDeadline(exchange.deadline)
            // A scan over thousands of empty regions must not stay in one turn.
            turnWeight += 1
            sendOrDefer(exchange.run, of: inserted, at: now, into: &effects)
        }
        guard let outcomes = runs[handle]?.coordinator.outcomes, let run = runs.remove(handle)
        else { return }
        proceed(run.exchange, with: outcomes, endsRequest: run.endsRequest, at: now, into: &effects)
    }
}

extension CommandExchange {
    fileprivate func exchange(
        for part: CrossRegionRun.Part, of run: HostedRun.Handle, by map: RegionMap, at now: Now
    ) -> CommandExchange {
        var question = CommandQuestion(context: context, request: request, deadline: deadline)
        question.request.commands = part.commands
        question.request.rule = rule(in: map.route(of: part.commands[0]).region, by: map)
        if part.isLinearizable { question.request.rule?.ageMillisecondsMax = nil }
        var exchange = CommandExchange(question)
        exchange.parent = run
        exchange.cutAtRevision = map.revision
        exchange.askedAt = now.instant
        exchange.run = exchange.firstRun()
        invariant(exchange.run.count == part.commands.count, "a part is one run")
        return exchange
    }
}
