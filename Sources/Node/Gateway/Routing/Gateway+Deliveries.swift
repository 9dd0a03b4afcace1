/// How a gateway follows the leaders, and what it does with a run that was refused or lost.
///
/// Commands go to the leader and are never forwarded a second time. A run that was refused because
/// its target did not lead had no effect. It waits briefly and is sent again, which hides elections
/// from clients. A write without a definite reply is reported as unknown.
internal import Base
internal import Commands
internal import Coordination
internal import DequeModule
internal import Replication

// MARK: New leaders

extension Gateway {
    /// Takes the leader of region 1, and sends all runs that wait.
    mutating func follow(_ place: LeaderPlace, at now: Now, into effects: inout Effects) {
        routing.follow(place)
        guard place != .unknown else { return }
        resend(parked.takeAll(), at: now, into: &effects)
        steps.redirect(in: .first, by: routing, into: &effects)
    }

    /// Takes a notice of the local replica, and sends the runs that wait for that region.
    mutating func follow(_ notice: RegionNotice, at now: Now, into effects: inout Effects) {
        routing.follow(notice)
        guard notice.leader != .unknown else { return }
        let region = notice.descriptor.route.region
        let ready = parked.take { handle in
            guard let exchange = requests[handle], exchange.target == nil else { return true }
            return routing.regions.route(of: exchange.run[0]).region == region
        }
        resend(ready, at: now, into: &effects)
        steps.redirect(in: region, by: routing, into: &effects)
    }

    /// Sends runs that were parked to the current leader.
    mutating func resend(
        _ handles: [CommandExchange.Handle], at now: Now, into effects: inout Effects
    ) {
        for handle in handles {
            // nil: its deadline passed, or its client left.
            guard let exchange = requests[handle], exchange.target == nil else { continue }
            if exchange.soughtKey != nil,
                let plan = commits.limits.plan(of: exchange.run, in: routing.regions)
            {
                beginCommit(plan, of: handle, until: exchange.deadline, at: now, into: &effects)
            } else {
                send(exchange.run, of: handle, at: now, into: &effects)
            }
        }
    }
}

// MARK: Refusals

extension Gateway {
    /// Redirects or parks a refused run; returns false if the refusal is final.
    mutating func movesOn(
        _ refusal: Refusal, _ reply: RegionReply, _ handle: CommandExchange.Handle,
        from store: StoreID?, at now: Now, into effects: inout Effects
    ) -> Bool {
        if routing.isActive, refusal.isAboutPlace {
            return searchesOn(refusal, reply, handle, from: store, at: now, into: &effects)
        }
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
        routing.learn(known, from: store)
        guard let exchange = requests[handle], exchange.target?.store == store,
            !exchange.isExpired, reply.outcomes.allSatisfy(\.letsSendAgain)
        else { return false }
        guard routing.regions.route(ofAll: exchange.run) != exchange.route else {
            let isSent =
                exchange.run[0].kind == .transaction
                ? sendsToLeader(handle, at: now, into: &effects)
                : detours(.noLeader, handle, from: store, into: &effects)
            return isSent || parks(reply, handle, from: store, at: now)
        }
        send(exchange.run, of: handle, at: now, into: &effects)
        return true
    }

    /// Redirects a read to another replica that its consistency option allows.
    private mutating func detours(
        _ refusal: Refusal, _ handle: CommandExchange.Handle, from store: StoreID?,
        into effects: inout Effects
    ) -> Bool {
        guard let exchange = requests[handle], let target = exchange.target,
            target.store == store, !exchange.isExpired, !exchange.run[0].isWrite,
            let rule = exchange.reads.rule(in: exchange.route.region, by: routing.regions),
            let next = routing.detour(
                after: refusal, from: store, in: exchange.route.region, rule: rule),
            requests[handle]?.retries.takeDetour() == true
        else { return false }
        redirect(handle, to: next, rule: rule, into: &effects)
        return true
    }

    /// Sends the same reads by the same route to another replica.
    mutating func redirect(
        _ handle: CommandExchange.Handle, to next: UnitAddress, rule: ReadRule,
        into effects: inout Effects
    ) {
        guard let exchange = requests[handle] else { return }
        requests[handle]?.target = next
        let request = RegionRequest(
            number: handle.number, deadline: exchange.deadline, commands: exchange.run, rule: rule,
            route: exchange.route)
        effects.append(.send(Envelope(from: address, to: next, body: .request(request))))
    }

    /// Parks a run that had no effect, unless it has waited too long for a leader.
    mutating func parks(
        _ reply: RegionReply, _ handle: CommandExchange.Handle, from store: StoreID?, at now: Now
    ) -> Bool {
        guard let exchange = requests[handle], exchange.target?.store == store,
            !exchange.isExpired, reply.outcomes.allSatisfy(\.letsSendAgain)
        else { return false }
        let mayAskFollower = exchange.reads.rule.map { $0.replica != .leader } ?? false
        let hasWaited = mayAskFollower && routing.leader(of: exchange.route.region) != .here
        let mayWait = requests[handle]?.retries.waitForLeader(
            at: now.instant, hasWaitedAtReplica: hasWaited)
        guard mayWait == true else { return false }
        parkForLeader(handle, at: now)
        return true
    }

    /// Parks the refused writes of a run whose other writes have their outcomes.
    mutating func parksRest(
        _ reply: RegionReply, _ handle: CommandExchange.Handle, from store: StoreID?, at now: Now
    ) -> Bool {
        let refusedCount = reply.outcomes.count(where: \.letsSendAgain)
        // If every write was refused, `parks` has already given up on finding a leader.
        guard refusedCount > 0, refusedCount < reply.outcomes.count,
            requests[handle]?.target?.store == store, requests[handle]?.isExpired == false,
            let rest = requests[handle]?.batch.rest(after: reply.outcomes)
        else { return false }
        note(reply, handle, from: store)
        requests[handle]?.run = rest
        for case .refused(.staleRoute(let known)) in reply.outcomes {
            routing.learn(known, from: store)
        }
        noteRefusal(of: handle, by: store, at: now)
        requests[handle]?.retries.waitAnew(at: now.instant)
        parkForLeader(handle, at: now)
        return true
    }

    mutating func parkForLeader(_ handle: CommandExchange.Handle, at now: Now) {
        counters.leaderWaits += 1
        requests[handle]?.target = nil
        parked.park(handle, until: now.instant + Limits.leaderRetry)
    }

    /// Parks a run of reads of which one has found the intent of a range delete. The whole run is
    /// repeated, so that no read sees an older state than the one before it.
    mutating func parksClosed(
        _ reply: RegionReply, _ handle: CommandExchange.Handle, from store: StoreID?, at now: Now
    ) -> Bool {
        guard reply.outcomes.contains(where: \.isClosed), let target = requests[handle]?.target,
            target.store == store, requests[handle]?.isExpired == false
        else { return false }
        requests[handle]?.target = nil
        requests[handle]?.retries = RetryAllowance(at: now.instant)
        parked.park(handle, until: now.instant + Limits.closedRangeRetry)
        return true
    }
}

// MARK: Other stores

extension Gateway {
    /// Returns the commands of a run that the target's program supports, and refuses the others
    /// here. An unknown command would close the connection and leave every write on it with an
    /// unknown outcome.
    /// - Returns: nil if nothing is left to be sent; the reply that ends the run is in flight.
    // Hot path: nothing is checked while all programs are of one level.
    mutating func understood(
        _ run: [Command], _ route: RegionRoute, by target: UnitAddress,
        of handle: CommandExchange.Handle, into effects: inout Effects
    ) -> [Command]? {
        guard let (store, level) = routing.outdatedProgram(at: target),
            route.level > level || run.contains(where: { $0.level > level })
        else { return run }
        let refusal = Refusal.notUnderstood(.outdated(store))
        let rest =
            requests[handle]?.batch.refuse(refusal) { max($0.level, route.level) > level } ?? []
        guard rest.isEmpty else {
            requests[handle]?.run = rest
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
            let command = requests[handle]?.run.first, !rules.canHaveUnknownOutcome(command)
        else { return reply.outcomes }
        return reply.outcomes.map {
            $0.isUnknown ? .refused(.overloaded(resource: .peerRequests)) : $0
        }
    }

    /// Counts a reply from another store. A late reply was already counted as expired.
    mutating func count(_ reply: RegionReply) {
        guard requests[CommandExchange.Handle(number: reply.number)]?.target?.store != nil else {
            return
        }
        let isRefused = reply.outcomes.allSatisfy { if case .refused = $0 { true } else { false } }
        counters.forwarded[isRefused ? .refused : .answered, default: 0] += 1
    }

    /// Ends the runs that were in flight on a broken connection.
    mutating func lost(_ store: StoreID, at now: Now, into effects: inout Effects) {
        loseSteps(at: store, at: now, into: &effects)
        for handle in requests.handles where requests[handle]?.target?.store == store {
            counters.forwarded[.lost, default: 0] += 1
            if requests[handle]?.run.first?.isWrite == true {
                noteRefusal(of: handle, by: store, at: now)
            }
            answerUnknown(handle, reads: .noLeader, at: now, into: &effects)
        }
    }

    /// Continues as if the other store had replied that the outcomes are unknown.
    mutating func answerUnknown(
        _ handle: CommandExchange.Handle, reads: Refusal, at now: Now, into effects: inout Effects
    ) {
        guard let exchange = requests[handle], let target = exchange.target,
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
