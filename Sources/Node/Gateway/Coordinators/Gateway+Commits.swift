/// Connects the coordinators of two-phase commits (`HostedCommits`) with their requests, and them
/// and the resolvers of locks (`LockResolvers`) with the delivery of their steps.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import Replication
internal import Transactions

extension Gateway {
    mutating func beginCommit(
        _ plan: CommitPlan, of exchange: CommandExchange.Handle, until deadline: Instant,
        at now: Now, into effects: inout Effects
    ) {
        guard !plan.isTooLarge else {
            return answerCommit(exchange, .refused(.rangeTooLarge), at: now, into: &effects)
        }
        if routing.isActive, awaitsLookup(exchange, at: now, into: &effects) { return }
        switch commits.admit(plan, of: exchange, until: deadline) {
        case .ready(let handle):
            requests[exchange]?.commit = handle
            stepCommit(handle, .started, at: now, into: &effects)
        case .waiting(let handle): requests[exchange]?.commit = handle
        case .overloaded:
            counters.commits.overloads += 1
            let refusal = Refusal.overloaded(resource: .largeTransactions)
            answerCommit(exchange, .refused(refusal), at: now, into: &effects)
        }
    }

    mutating func stepCommit(
        _ handle: HostedCommit.Handle, _ event: TwoPhaseCommit.Event, at now: Now,
        into effects: inout Effects
    ) {
        guard let progress = commits.step(handle, event, at: now.instant) else { return }
        for effect in progress.effects {
            switch effect {
            case .send(let step):
                let deadline = progress.deadline(of: step, at: now.instant)
                send(.commitStep(step), for: .commit(handle), until: deadline, into: &effects)
            case .withdrawSteps: steps.withdrawAll(of: .commit(handle), into: &effects)
            case .answer(let outcome):
                if progress.hasCommittedAsync { counters.commits.asyncCommits += 1 }
                answerCommit(progress.exchange, outcome, at: now, into: &effects)
            }
        }
        guard let (restartCount, next) = commits.conclude(handle) else { return }
        counters.commits.restarts += UInt64(restartCount)
        if let next { stepCommit(next, .started, at: now, into: &effects) }
    }

    private mutating func answerCommit(
        _ handle: CommandExchange.Handle, _ outcome: Outcome, at now: Now,
        into effects: inout Effects
    ) {
        guard let run = requests[handle]?.run else { return }
        requests[handle]?.commit = nil
        // A region has split inside a part. Nothing was committed, and the parts are cut anew.
        if case .refused(.staleRoute) = outcome {
            return send(run, of: handle, at: now, into: &effects)
        }
        counters.commits.count(outcome)
        if case .refused = outcome { requests[handle]?.reads.forgetServed() }
        proceed(handle, with: [outcome], endsRequest: outcome.isUnknown, at: now, into: &effects)
    }

    /// A latest read has found an intent. As a snapshot read it waits at the leader for the
    /// verdict. History that this prevents: (1) a transaction is acknowledged, and `b` is still
    /// locked, (2) a read of `b` skips the intent and returns the old value.
    ///
    /// A blocked write has had no effect, because expiries have overtaken it. It takes locks now.
    mutating func repeatBlocked(
        _ handle: CommandExchange.Handle, from store: StoreID?, at now: Now,
        into effects: inout Effects
    ) {
        guard let exchange = requests[handle], exchange.target?.store == store else { return }
        guard !exchange.isExpired, case .transaction(var read)? = exchange.run.first else {
            let reply = RegionReply(number: handle.number, outcomes: [.refused(.deadlineExceeded)])
            return received(reply, from: store, at: now, into: &effects)
        }
        if let plan = commits.limits.plan(of: exchange.run, in: routing.regions, needsLocks: true) {
            requests[handle]?.target = nil
            return beginCommit(plan, of: handle, until: exchange.deadline, at: now, into: &effects)
        }
        read.requireTimestamp()
        requests[handle]?.reads.requireLeader()
        send([.transaction(read)], of: handle, at: now, into: &effects)
    }

    // MARK: Lock resolution

    mutating func resolve(
        _ lock: LockID, primary: LockID, at now: Now, into effects: inout Effects
    ) {
        guard let step = resolvers.begin(lock, primary: primary) else { return }
        send(step, resolving: lock, at: now, into: &effects)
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
        let deadline = now.instant + commits.limits.stepTimeout
        send(.commitStep(step), for: .resolver(lock), until: deadline, into: &effects)
    }
}
