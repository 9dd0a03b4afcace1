/// How a gateway finds the leader, and how it retries when there is none.
///
/// Commands go to the leader and are never forwarded a second time. A run that was refused because
/// its target did not lead had no effect. It waits briefly and is sent again, which hides elections
/// from clients. A write without a definite reply is reported as unknown.
internal import Base
internal import Commands
internal import Coordination
internal import DequeModule
internal import Replication

extension Gateway {
    mutating func follow(
        _ place: LeaderPlace, at now: Now, into effects: inout Effects
    ) {
        leader = place
        guard place != .unknown else { return }
        sendParked(at: now, into: &effects)
        redirectSteps(of: .first, into: &effects)
    }

    /// Sends the parked runs of one region, or of all, to the current leader.
    mutating func sendParked(for region: GroupID? = nil, at now: Now, into effects: inout Effects) {
        if region == nil { retryAt = .distantFuture }
        var waiting: Deque<CommandExchange.Handle> = []
        swap(&waiting, &parked)
        for handle in waiting {
            // nil: its deadline passed, or its client left.
            guard let exchange = exchanges[handle], exchange.target == nil else { continue }
            if region == nil || region == regions.route(of: exchange.run[0]).region {
                send(exchange.run, of: handle, at: now, into: &effects)
            } else {
                parked.append(handle)
            }
        }
    }

    /// Returns the commands of a run that the target's program supports, and refuses the others
    /// here. An unknown command would close the connection and leave every write on it with an
    /// unknown outcome.
    /// - Returns: nil if nothing is left to be sent; the reply that ends the run is in flight.
    // Hot path: nothing is checked while all programs are of one level.
    mutating func understood(
        _ run: [Command], _ route: RegionRoute, by target: UnitAddress,
        of handle: CommandExchange.Handle, into effects: inout Effects
    ) -> [Command]? {
        guard let store = target.store, let level = levels[store], level < .current,
            route.level > level || run.contains(where: { $0.level > level })
        else { return run }
        let refusal = Refusal.notUnderstood(.outdated(store))
        let rest =
            exchanges[handle]?.batch.refuse(refusal) { max($0.level, route.level) > level } ?? []
        guard rest.isEmpty else {
            exchanges[handle]?.run = rest
            return rest
        }
        // As an event, not as a call: a long batch would nest one call for each of its runs.
        let reply = RegionReply(number: handle.number, outcomes: [])
        effects.append(.send(Envelope(from: target, to: address, body: .reply(reply))))
        return nil
    }

    /// The outcomes in the reply of another store. If the reply to a transaction has found no room,
    /// the store cannot tell whether it has written. The command can.
    func outcomes(of reply: RegionReply, _ handle: CommandExchange.Handle) -> [Outcome] {
        guard reply.outcomes.contains(where: \.isUnknown),
            exchanges[handle]?.run.first?.isWrite == false,
            !commits.mutations.has(.readsHaveUnknownOutcome)
        else { return reply.outcomes }
        return reply.outcomes.map {
            $0.isUnknown ? .refused(.overloaded(resource: .peerRequests)) : $0
        }
    }

    /// Counts a reply from another store. A late reply was already counted as expired.
    mutating func count(_ reply: RegionReply) {
        guard exchanges[CommandExchange.Handle(number: reply.number)]?.target?.store != nil else {
            return
        }
        let isRefused = reply.outcomes.allSatisfy { if case .refused = $0 { true } else { false } }
        counters.forwarded[isRefused ? .refused : .answered, default: 0] += 1
    }

    /// Redirects or parks a refused run; returns false if the refusal is final.
    mutating func movesOn(
        _ refusal: Refusal, _ reply: RegionReply, _ handle: CommandExchange.Handle,
        from store: StoreID?, at now: Now, into effects: inout Effects
    ) -> Bool {
        if detours(refusal, handle, from: store, into: &effects) { return true }
        if case .staleRoute(let known) = refusal {
            return reroutes(reply, by: known, handle, from: store, at: now, into: &effects)
        }
        return refusal == .noLeader && parks(reply, handle, from: store, at: now)
    }

    /// The store has other regions than this gateway knew of, and refused the run before anything
    /// had happened. So the run is sent again by the corrected map. If the map knew more than the
    /// store, the run waits until the store has caught up.
    private mutating func reroutes(
        _ reply: RegionReply, by known: [RegionDescriptor], _ handle: CommandExchange.Handle,
        from store: StoreID?, at now: Now, into effects: inout Effects
    ) -> Bool {
        learn(known, from: store)
        guard let exchange = exchanges[handle], exchange.target?.store == store,
            !exchange.isExpired, reply.outcomes.allSatisfy(\.letsSendAgain)
        else { return false }
        guard regions.route(ofAll: exchange.run) != exchange.route else {
            return detours(.noLeader, handle, from: store, into: &effects)
                || parks(reply, handle, from: store, at: now)
        }
        send(exchange.run, of: handle, at: now, into: &effects)
        return true
    }

    /// Redirects a read to a follower that the leader named, or to the leader if any replica is
    /// allowed and the local one cannot serve it.
    private mutating func detours(
        _ refusal: Refusal, _ handle: CommandExchange.Handle, from store: StoreID?,
        into effects: inout Effects
    ) -> Bool {
        guard let exchange = exchanges[handle], let target = exchange.target,
            target.store == store, !exchange.isExpired, !exchange.run[0].isWrite,
            exchange.detours < Limits.readDetours,
            let rule = exchange.rule(in: exchange.route.region, by: regions)
        else { return false }
        let next: UnitAddress
        switch (refusal, rule.replica) {
        case (.notFollower(let other?), .follower):
            let remote = UnitAddress(core: 0, unit: .shard, store: other)
            next = other == info.store ? shard(of: exchange.route.region) : remote
        case (.noLeader, .any), (.replicaTooStale, .any):
            guard store == nil, case .store(let leading) = leader(of: exchange.route) else {
                return false
            }
            next = UnitAddress(core: 0, unit: .shard, store: leading)
        default: return false
        }
        exchanges[handle]?.detours += 1
        exchanges[handle]?.target = next
        let request = RegionRequest(
            number: handle.number, deadline: exchange.deadline, commands: exchange.run, rule: rule,
            route: exchange.route)
        effects.append(.send(Envelope(from: address, to: next, body: .request(request))))
        return true
    }

    /// Parks a run that had no effect, unless it has waited too long for a leader.
    mutating func parks(
        _ reply: RegionReply, _ handle: CommandExchange.Handle, from store: StoreID?, at now: Now
    ) -> Bool {
        guard let exchange = exchanges[handle], exchange.target?.store == store,
            !exchange.isExpired, reply.outcomes.allSatisfy(\.letsSendAgain)
        else { return false }
        // A follower read has already waited for a leader at the replica, so its wait is counted
        // from the start of the run.
        let mayAskFollower = exchange.rule.map { $0.replica != .leader } ?? false
        let begin =
            mayAskFollower && leader(of: exchange.route) != .here ? exchange.askedAt : now.instant
        let since = exchange.leaderlessSince ?? begin
        guard now.instant < since + Limits.leaderWait else { return false }
        park(handle, since: since, at: now)
        return true
    }

    /// Parks the refused writes of a run whose other writes have their outcomes.
    mutating func parksRest(
        _ reply: RegionReply, _ handle: CommandExchange.Handle, from store: StoreID?, at now: Now
    ) -> Bool {
        let refusedCount = reply.outcomes.count(where: \.letsSendAgain)
        // If every write was refused, `parks` has already given up on finding a leader.
        guard refusedCount > 0, refusedCount < reply.outcomes.count,
            exchanges[handle]?.target?.store == store, exchanges[handle]?.isExpired == false,
            let rest = exchanges[handle]?.batch.rest(after: reply.outcomes)
        else { return false }
        note(reply, handle, from: store)
        exchanges[handle]?.run = rest
        for case .refused(.staleRoute(let known)) in reply.outcomes { learn(known, from: store) }
        park(handle, since: now.instant, at: now)
        return true
    }

    private mutating func park(_ handle: CommandExchange.Handle, since: Instant, at now: Now) {
        counters.leaderWaits += 1
        exchanges[handle]?.leaderlessSince = since
        exchanges[handle]?.target = nil
        retryAt = min(retryAt, now.instant + Limits.leaderRetry)
        parked.append(handle)
    }

    /// Ends the runs that were in flight on a broken connection.
    mutating func lost(_ store: StoreID, at now: Now, into effects: inout Effects) {
        loseSteps(at: store, at: now, into: &effects)
        for handle in exchanges.handles where exchanges[handle]?.target?.store == store {
            counters.forwarded[.lost, default: 0] += 1
            answerUnknown(handle, reads: .noLeader, at: now, into: &effects)
        }
    }

    /// Continues as if the other store had replied that the outcomes are unknown.
    mutating func answerUnknown(
        _ handle: CommandExchange.Handle, reads: Refusal, at now: Now, into effects: inout Effects
    ) {
        guard let exchange = exchanges[handle], let target = exchange.target,
            let store = target.store
        else { return }
        let writes = Refusal.outcomeUnknown("store \(store) had the write and did not answer")
        let outcomes = exchange.run.map { Outcome.refused($0.isWrite ? writes : reads) }
        let reply = RegionReply(number: handle.number, outcomes: outcomes)
        // A write that may still be applied must not be overtaken by later commands of its request.
        let ends = exchange.run.contains(where: \.isWrite)
        received(reply, from: store, endsRequest: ends, at: now, into: &effects)
    }
}
