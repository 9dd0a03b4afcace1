/// How a run finds its region once placement is active, when its store may have no replica.
///
/// A run that was refused without any effect goes to the next store at once, as long as the
/// refusals lead somewhere. Otherwise it is parked like one that waits for an election, and a
/// lookup ends its pause. A write whose connection broke is never sent again.
internal import API
internal import Base
internal import Commands
internal import DequeModule
internal import Placement
internal import Replication
internal import Transactions

extension Gateway {
    /// Takes the result of a lookup, and continues the runs and steps that it helps.
    mutating func follow(_ locations: [RegionLocation], at now: Now, into effects: inout Effects) {
        routing.learn(lookup: locations)
        let regions = Set(locations.map(\.region.route.region))
        let ready = parked.take { handle in
            guard let exchange = requests[handle], exchange.target == nil else { return true }
            if let key = exchange.soughtKey {
                return routing.knows(key, in: routing.regions.route(ofStored: key))
            }
            let route = routing.regions.route(of: exchange.run[0])
            // The local shard would refuse it again, and begin the next lookup without a pause.
            return regions.contains(route.region)
                && routing.target(of: exchange.run[0], by: route).store != nil
        }
        resend(ready, at: now, into: &effects)
        steps.wake(in: regions, by: routing, at: now.instant)
        if regions.contains(.first), routing.leader(of: .first) != .unknown {
            steps.redirect(in: .first, by: routing, into: &effects)
        }
    }

    // MARK: Refusals

    /// Sends a refused run to another store, or parks it.
    /// - Returns: false if the refusal is final.
    mutating func searchesOn(
        _ refusal: Refusal, _ reply: RegionReply, _ handle: CommandExchange.Handle,
        from store: StoreID?, at now: Now, into effects: inout Effects
    ) -> Bool {
        if case .staleRoute(let known) = refusal { routing.learn(known, from: store) }
        guard let exchange = requests[handle], let target = exchange.target, target.store == store,
            !exchange.isExpired, reply.outcomes.allSatisfy(\.isAboutPlace)
        else { return false }
        let (command, route) = (exchange.run[0], exchange.route)
        requests[handle]?.retries.note(routing.bearing(of: command), at: now.instant)
        guard routing.regions.route(ofAll: exchange.run) == route else {
            send(exchange.run, of: handle, at: now, into: &effects)
            return true
        }
        if !command.isWrite, let rule = exchange.reads.rule(in: route.region, by: routing.regions),
            rule.replica != .leader
        {
            if case .replicaTooStale(let text) = refusal, exchange.staleness == nil {
                requests[handle]?.staleness = text
            }
            if let next = nextReplica(after: refusal, rule, handle, from: store, at: now) {
                redirect(handle, to: next, rule: rule, into: &effects)
                return true
            }
            return endsRound(reply, handle, from: store, at: now, into: &effects)
        }
        guard reply.outcomes.allSatisfy(\.letsSendAgain) else { return false }
        noteRefusal(of: handle, by: store, at: now)
        guard routing.target(of: command, by: route) != target,
            requests[handle]?.retries.takeHint() == true
        else { return parks(reply, handle, from: store, at: now) }
        send(exchange.run, of: handle, at: now, into: &effects)
        return true
    }

    /// Moves the search for the leader of a run's region on.
    mutating func noteRefusal(of handle: CommandExchange.Handle, by store: StoreID?, at now: Now) {
        guard routing.isActive, let command = requests[handle]?.run.first,
            let route = requests[handle]?.route
        else { return }
        routing.noteRefusal(of: command, sentBy: route, to: store, at: now.instant)
    }

    /// The next replica for reads that need no leader; nil if all have refused them.
    private mutating func nextReplica(
        after refusal: Refusal, _ rule: ReadRule, _ handle: CommandExchange.Handle,
        from store: StoreID?, at now: Now
    ) -> UnitAddress? {
        guard let exchange = requests[handle] else { return nil }
        let (refuser, earlier) = (store ?? info.store, exchange.retries.refusers)
        if case .notFollower(let named?) = refusal {
            // The leader knows its followers best, but not which of them have refused. History:
            // (1) both lack the version, (2) the leader names them in turns, (3) the read ends as
            // `no_follower`, with the advice to repeat it.
            if !earlier.contains(named), requests[handle]?.retries.takeDetour() == true {
                return routing.detour(
                    after: refusal, from: store, in: exchange.route.region, rule: rule)
            }
        }
        guard requests[handle]?.retries.leaveReplica(on: refuser, at: now.instant) == true else {
            return nil
        }
        return routing.replica(
            for: exchange.run[0], by: exchange.route, rule: rule, except: earlier + [refuser])
    }

    /// After the last replica the keys of the reads are looked up again, and the reads wait for
    /// that unless a replica has found its data too old.
    private mutating func endsRound(
        _ reply: RegionReply, _ handle: CommandExchange.Handle, from store: StoreID?, at now: Now,
        into effects: inout Effects
    ) -> Bool {
        guard let exchange = requests[handle] else { return false }
        requests[handle]?.retries.endRound()
        if store != nil, let key = exchange.run[0].storedExtent?.start {
            lookUp(key, into: &effects)
        }
        guard let text = exchange.staleness else {
            // Also after `notFollower`. History otherwise: (1) a region is new, and its followers
            // refuse, (2) the leader names one of them, (3) the read fails without any fault.
            var reply = reply
            reply.outcomes = reply.outcomes.map { _ in .refused(.noLeader) }
            return parks(reply, handle, from: store, at: now)
        }
        let outcomes = exchange.run.map { _ in Outcome.refused(.replicaTooStale(text)) }
        proceed(handle, with: outcomes, at: now, into: &effects)
        return true
    }

    // MARK: Lookups

    /// Parks a transaction until the regions of all its keys are known. History that this prevents:
    /// (1) a transaction has keys in 500 unknown regions, (2) each attempt locks the known ones,
    /// learns of 16 more, and rolls back, (3) it needs thousands of log entries.
    /// - Returns: false if the transaction can be cut into parts now.
    mutating func awaitsLookup(
        _ handle: CommandExchange.Handle, at now: Now, into effects: inout Effects
    ) -> Bool {
        guard case .transaction(let transaction)? = requests[handle]?.run.first else {
            return false
        }
        let unknown = routing.regions.visits(of: transaction)
            .filter { !routing.knows($0.key, in: $0.region.route) }.map(\.key)
        if requests[handle]?.soughtKey != unknown.first {
            requests[handle]?.soughtKey = unknown.first
            requests[handle]?.retries.beginRun(at: now.instant)
        }
        guard !unknown.isEmpty else { return false }
        guard
            requests[handle]?.retries.waitForLeader(at: now.instant, hasWaitedAtReplica: false)
                == true
        else {
            requests[handle]?.soughtKey = nil
            proceed(handle, with: [.refused(.noLeader)], at: now, into: &effects)
            return true
        }
        for key in unknown.prefix(Limits.lookupsAtOnce) { lookUp(key, into: &effects) }
        parkForLeader(handle, at: now)
        return true
    }

    /// Makes the local shard look up the regions from a stored key on.
    private func lookUp(_ key: Key, into effects: inout Effects) {
        let shard = routing.shard(of: .first)
        effects.append(.send(Envelope(from: address, to: shard, body: .placement(.lookUp(key)))))
    }
}

extension CommandRequest {
    /// Makes a request for all locks visit every region, because no store has them all.
    mutating func inspectEveryRegion() {
        guard case .transaction(var transaction)? = commands.first,
            case .inspect(var inspection)? = transaction.then.first, inspection.key == nil
        else { return }
        inspection.range = .all
        transaction.then = [.inspect(inspection)]
        commands = [.transaction(transaction)]
    }
}

extension Refusal {
    /// Whether another store may serve the command, which has had no effect.
    var isAboutPlace: Bool {
        switch self {
        case .replicaTooStale, .notFollower(elsewhere: _?): true
        default: letsSendAgain
        }
    }
}

extension Outcome {
    fileprivate var isAboutPlace: Bool {
        if case .refused(let refusal) = self { refusal.isAboutPlace } else { false }
    }
}
