/// Connects two-phase commits (`TwoPhaseCommit`) and the resolvers of locks (`LockResolvers`) with
/// their requests and with `Deliveries`.
internal import API
package import Base
internal import Commands
internal import Coordination
internal import Messages
internal import Replication
package import Transactions

extension Gateway {
    mutating func beginCommit(
        _ plan: CommitPlan, of exchange: CommandExchange.Handle, at now: Now,
        into effects: inout Effects
    ) {
        guard !plan.isTooLarge, let deadline = requests[exchange]?.deadline else {
            return answerCommit(exchange, .refused(.rangeTooLarge), at: now, into: &effects)
        }
        // The parts of several large transactions would share log entries that stall the event
        // loop. The waiting ones hold no locks, so the running one never waits for them.
        let isLarge = plan.byteCount / Limits.partsInFlight > commitLimits.bytes
        var work = TwoPhaseCommit(plan)
        // Only a reply can tell a limited caller's gateway what a finish has cost.
        let bill = requests[exchange]?.context.bill ?? Bill()
        work.mayOmitIntents = isUpgraded
        work.sendsNotices = isUpgraded && !bill.hasRates && !bill.paysForWrites
        guard
            let (handle, mustWait) = commits.admit(
                work, of: exchange, until: deadline,
                for: requests[exchange]?.context.holder ?? .withoutToken, isQueued: isLarge)
        else {
            counters.commits.overloads += 1
            let refusal = Refusal.overloaded(resource: .commits)
            return answerCommit(exchange, .refused(refusal), at: now, into: &effects)
        }
        requests[exchange]?.worker = .commit(handle)
        guard !mustWait else { return }
        let start = plan.isSmall ? spare.take(at: now.instant) : nil
        if plan.isSmall, routing.leader(of: .first) != .here { spare.keepFresh(at: now.instant) }
        stepCommit(handle, start.map { .startedAt($0) } ?? .started, at: now, into: &effects)
    }

    mutating func continueDueCommits(at now: Now, into effects: inout Effects) {
        for handle in commits.takeDue(at: now.instant) {
            stepCommit(handle, .deadlineReached, at: now, into: &effects)
        }
    }

    mutating func stepCommit(
        _ handle: Coordinators<TwoPhaseCommit>.Handle, _ event: TwoPhaseCommit.Event, at now: Now,
        into effects: inout Effects
    ) {
        var wanted: [TwoPhaseCommit.Effect] = []
        let stepped = commits.step(handle) { hosted in
            hosted.step(event, at: now.instant, into: &wanted)
            return (hosted.exchange, hosted.clientDeadline, hosted.work.hasCommittedAsync)
        }
        guard case (let exchange?, let client, let isAsync)? = stepped else { return }
        for effect in wanted {
            switch effect {
            case .send(let step):
                let deadline = commitLimits.deadline(of: step, ofClient: client, at: now.instant)
                send(.commitStep(step), for: .commit(handle), until: deadline, into: &effects)
            case .notify(let step): deliveries.notify(step, by: routing, into: &effects)
            case .ask(let step):
                let deadline = max(now.instant + commitLimits.stepTimeout, client)
                send(.timestamps(step), for: .commit(handle), until: deadline, into: &effects)
            case .withdrawSteps: deliveries.withdrawAll(of: .commit(handle), into: &effects)
            case .needsRegions:
                return stepCommit(handle, .regions(routing.regions), at: now, into: &effects)
            case .answer(let outcome):
                if isAsync { counters.commits.asyncCommits += 1 }
                if let owner = requests[exchange]?.owner {
                    open.hosted[owner.transaction]?.work.commitFreesLocks = isAsync
                }
                if allowances.hasAttempts {
                    endAttempt(of: .commit(handle), for: exchange, with: outcome, at: now.instant)
                }
                answerCommit(exchange, outcome, at: now, into: &effects)
            }
        }
        guard let (ended, next) = commits.conclude(handle) else { return }
        counters.commits.restarts += UInt64(ended.restartCount)
        if let next { stepCommit(next, .started, at: now, into: &effects) }
    }

    private mutating func answerCommit(
        _ handle: CommandExchange.Handle, _ outcome: Outcome, at now: Now,
        into effects: inout Effects
    ) {
        throttle.endReads(of: handle, at: now.instant)
        guard let run = requests[handle]?.run else { return }
        requests[handle]?.worker = nil
        // A region has split inside a part. Nothing was committed, and the parts are cut anew.
        if case .refused(.staleRoute) = outcome {
            if returnsToPlanner(handle, at: now, into: &effects) { return }
            return dispatch(run, of: handle, at: now, into: &effects)
        }
        if outcome.heldKey != nil {
            return waitForLocks(handle, after: [outcome], inParts: true, at: now, into: &effects)
        }
        counters.commits.count(outcome)
        if case .refused = outcome { requests[handle]?.reads.forgetServed() }
        proceed(handle, coordinated: outcome, at: now, into: &effects)
    }

    // MARK: Lock resolution

    mutating func resolve(
        _ lock: LockID, primary: LockID, at now: Now, into effects: inout Effects
    ) {
        guard let step = resolvers.begin(lock, primary: primary) else { return }
        send(step, resolving: lock, at: now, into: &effects)
    }

    /// Sends a notice as an ordinary finish, which searches for the leader.
    mutating func finish(returned notice: CommitStep, at now: Now, into effects: inout Effects) {
        guard let lock = notice.lock, resolvers.begin(lock, primary: lock) != nil else { return }
        send(notice.atOnce, resolving: lock, at: now, into: &effects)
    }

    mutating func continueResolution(
        of lock: LockID, after step: CommitStep, _ outcome: Outcome, at now: Now,
        into effects: inout Effects
    ) {
        switch resolvers.next(for: lock, after: step, outcome) {
        case .send(let step): send(step, resolving: lock, at: now, into: &effects)
        case .resolved: counters.commits.locksResolved += 1
        case .postponed: break
        }
    }

    private mutating func send(
        _ step: CommitStep, resolving lock: LockID, at now: Now, into effects: inout Effects
    ) {
        let deadline = now.instant + commitLimits.stepTimeout
        send(.commitStep(step), for: .resolver(lock), until: deadline, into: &effects)
    }
}

extension Coordinators<TwoPhaseCommit>.Hosted {
    fileprivate mutating func step(
        _ event: TwoPhaseCommit.Event, at now: Instant, into effects: inout [TwoPhaseCommit.Effect]
    ) {
        if case .answered = event { stepCount -= 1 }
        if case .timestamped = event { stepCount -= 1 }
        work.step(event, at: now, into: &effects)
        effects.removeAll { effect in
            if case .send = effect { stepCount += 1 }
            if case .ask = effect { stepCount += 1 }
            // A withdrawal searches all parcels, so it is left out if it would find none.
            guard case .withdrawSteps = effect else { return false }
            return Swift.exchange(&stepCount, with: 0) == 0
        }
        for index in effects.indices where work.isSmall {
            guard case .ask(let step) = effects[index] else { continue }
            effects[index] = .ask(SpareTimestamps.request(for: step))
        }
    }
}

extension RoutingTable {
    func keysToLookUp(for transaction: Transaction) -> [Key] {
        regions.visits(of: transaction).filter { !knows($0.key, in: $0.region.route) }
            .prefix(Limits.lookupsAtOnce).map(\.key)
    }
}

extension CommitLimits {
    /// The plan of a request that needs two phases.
    func plan(of run: [Command], in regions: RegionMap, needsLocks: Bool = false) -> CommitPlan? {
        guard run.count == 1, case .transaction(let transaction) = run[0], transaction.isWrite
        else { return nil }
        var piece: KeyRange?
        if needsLocks, let range = transaction.rangeBeyondRegion {
            piece = regions.firstPiece(of: range, in: .versioned)
        }
        return CommitPlan(
            transaction, limits: self, borders: regions.versionedBorders(in: run[0]),
            needsLocks: needsLocks, piece: piece)
    }

    /// Cuts a large transaction also within its ranges. That is too slow for an event loop.
    func parts(of transaction: Transaction, in regions: RegionMap) -> CommitPlan? {
        let ofRegions = regions.versionedBorders(in: .transaction(transaction))
        let borders = Set(ofRegions + transaction.bordersOfParts(self)).sorted()
        return CommitPlan(transaction, limits: self, borders: borders, needsLocks: true)
    }

    /// A step for which the client waits has at least as much time as the client.
    package func deadline(of step: CommitStep, ofClient client: Instant, at now: Instant) -> Instant
    {
        switch step {
        // The leader names the lock for which a prewrite has waited until then.
        case .prewrite: client
        case .probe: max(now + stepTimeout, client)
        case .finish(let id, let verdict, _) where id.part == 0 && verdict != .rolledBack:
            max(now + stepTimeout, client)
        case .finish, .finishLater, .heartbeat, .status, .check, .listCells: now + stepTimeout
        }
    }
}
