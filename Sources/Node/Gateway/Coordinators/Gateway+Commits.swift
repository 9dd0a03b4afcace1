/// The gateway as the host of coordinators (`TwoPhaseCommit`), and as the resolver of locks whose
/// coordinator is gone. `Gateway+Steps` delivers the steps of both.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import Replication
internal import Transactions

/// A coordinator, which outlives its request while it unlocks the other parts.
struct HostedCommit: Sendable {
    typealias Handle = Slab<HostedCommit>.Handle

    var coordinator: TwoPhaseCommit
    var exchange: CommandExchange.Handle
    var deadline: Instant
    var hasStarted = false
}

struct Commits: Sendable {
    let limits: CommitLimits
    let mutations: Mutations
    var hosted = Slab<HostedCommit>()
    /// The coordinators of transactions with more bytes than `Limits.partsInFlight` parts, oldest
    /// first. Only the first one runs, because the parts of several would share large log entries,
    /// which stall the event loop. The others hold no locks, so it never waits for them.
    var large: [HostedCommit.Handle] = []
    var steps = Slab<PendingStep>()
    /// The locks for which a step of the resolver is pending.
    var resolving: [LockID: LockResolution] = [:]
    var deletions = Slab<HostedDeletion>()
    /// The intents that have a resolver in `deletions`.
    var overdueIntents: Set<DeletionIntent> = []
    /// No heartbeat and no step is due before this time.
    var nextDeadline = Instant.distantFuture

    var isIdle: Bool { hosted.isEmpty && deletions.isEmpty && steps.isEmpty }
}

extension CommitLimits {
    /// The plan of a request that needs two phases.
    func plan(of run: [Command], in regions: RegionMap, needsLocks: Bool = false) -> CommitPlan? {
        guard run.count == 1, case .transaction(let transaction) = run[0], transaction.isWrite
        else { return nil }
        return CommitPlan(
            transaction, limits: self, borders: regions.versionedBorders(in: run[0]),
            needsLocks: needsLocks)
    }
}

extension Gateway {
    mutating func beginCommit(
        _ plan: CommitPlan, of exchange: CommandExchange.Handle, until deadline: Instant,
        at now: Now,
        into effects: inout Effects
    ) {
        guard !plan.isTooLarge else {
            return answerCommit(exchange, .refused(.rangeTooLarge), at: now, into: &effects)
        }
        guard commits.hosted.count < Limits.coordinatorsPerCore else {
            counters.commits.overloads += 1
            let refusal = Refusal.overloaded(resource: .largeTransactions)
            return answerCommit(exchange, .refused(refusal), at: now, into: &effects)
        }
        let coordinator = TwoPhaseCommit(
            plan, revisesParts: !commits.mutations.has(.expiriesRestartForever))
        let handle = commits.hosted.insert(
            HostedCommit(coordinator: coordinator, exchange: exchange, deadline: deadline))
        exchanges[exchange]?.commit = handle
        if plan.byteCount / Limits.partsInFlight > commits.limits.bytes {
            commits.large.append(handle)
            guard commits.large.count == 1 else { return }
        }
        startCommit(handle, at: now, into: &effects)
    }

    private mutating func startCommit(
        _ handle: HostedCommit.Handle, at now: Now, into effects: inout Effects
    ) {
        guard commits.hosted[handle]?.hasStarted == false else { return }
        commits.hosted[handle]?.hasStarted = true
        stepCommit(handle, .started, at: now, into: &effects)
    }

    mutating func stepCommit(
        _ handle: HostedCommit.Handle, _ event: TwoPhaseCommit.Event, at now: Now,
        into effects: inout Effects
    ) {
        var wanted: [TwoPhaseCommit.Effect] = []
        commits.hosted[handle]?.coordinator.step(event, at: now.instant, into: &wanted)
        guard let commit = commits.hosted[handle] else { return }
        for effect in wanted {
            switch effect {
            case .send(let step):
                var deadline = now.instant + commits.limits.stepTimeout
                if step.isAwaitedByClient { deadline = max(deadline, commit.deadline) }
                // The leader names the lock for which a prewrite has waited until then.
                if case .prewrite = step { deadline = commit.deadline }
                beginStep(step, for: .coordinator(handle), until: deadline, into: &effects)
            case .withdrawSteps: withdrawSteps(of: .coordinator(handle), into: &effects)
            case .answer(let outcome):
                if commit.coordinator.hasCommittedAsync { counters.commits.asyncCommits += 1 }
                answerCommit(commit.exchange, outcome, at: now, into: &effects)
            }
        }
        if commit.coordinator.isDone {
            counters.commits.restarts += UInt64(commit.coordinator.restartCount)
            commits.hosted.remove(handle)
            commits.large.removeAll { $0 == handle }
            if let next = commits.large.first { startCommit(next, at: now, into: &effects) }
        } else if let due = commit.coordinator.nextDeadline {
            commits.nextDeadline = min(commits.nextDeadline, due)
        }
    }

    private mutating func answerCommit(
        _ handle: CommandExchange.Handle, _ outcome: Outcome, at now: Now,
        into effects: inout Effects
    ) {
        guard let run = exchanges[handle]?.run else { return }
        exchanges[handle]?.commit = nil
        // A region has split inside a part. Nothing was committed, and the parts are cut anew.
        if case .refused(.staleRoute) = outcome {
            return send(run, of: handle, at: now, into: &effects)
        }
        counters.commits.count(outcome)
        if case .refused = outcome { exchanges[handle]?.served = nil }
        proceed(handle, with: [outcome], endsRequest: outcome.isUnknown, at: now, into: &effects)
    }

    mutating func continueDueCommits(at now: Now, into effects: inout Effects) {
        guard commits.nextDeadline <= now.instant else { return }
        commits.nextDeadline = .distantFuture
        continueDueSteps(at: now, into: &effects)
        for handle in commits.deletions.handles {
            stepDeletion(handle, .deadlineReached, at: now, into: &effects)
        }
        for handle in commits.hosted.handles where commits.hosted[handle]?.hasStarted == true {
            stepCommit(handle, .deadlineReached, at: now, into: &effects)
        }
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
        guard let exchange = exchanges[handle], exchange.target?.store == store else { return }
        guard !exchange.isExpired, case .transaction(var read)? = exchange.run.first else {
            let reply = RegionReply(number: handle.number, outcomes: [.refused(.deadlineExceeded)])
            return received(reply, from: store, at: now, into: &effects)
        }
        if let plan = commits.limits.plan(of: exchange.run, in: regions, needsLocks: true) {
            exchanges[handle]?.target = nil
            return beginCommit(plan, of: handle, until: exchange.deadline, at: now, into: &effects)
        }
        read.requireTimestamp()
        exchanges[handle]?.rule = nil
        send([.transaction(read)], of: handle, at: now, into: &effects)
    }

    // MARK: Lock resolution

    mutating func resolve(
        _ lock: LockID, primary: LockID, at now: Now, into effects: inout Effects
    ) {
        guard commits.resolving[lock] == nil else { return }
        let resolution = LockResolution(of: lock, primary: primary)
        commits.resolving[lock] = resolution
        let deadline = now.instant + commits.limits.stepTimeout
        beginStep(resolution.firstStep, for: .resolver(lock), until: deadline, into: &effects)
    }

    mutating func continueResolution(
        of lock: LockID, after step: CommitStep, _ outcome: Outcome, at now: Now,
        into effects: inout Effects
    ) {
        let found: StepOutcome? = if case .commitStep(let found) = outcome { found } else { nil }
        let next = commits.resolving[lock]?.next(after: step, found)
        if case .send(let step)? = next {
            let deadline = now.instant + commits.limits.stepTimeout
            return beginStep(step, for: .resolver(lock), until: deadline, into: &effects)
        }
        if next == .resolved { counters.commits.locksResolved += 1 }
        commits.resolving[lock] = nil
    }
}

extension CommitStep {
    fileprivate var isAwaitedByClient: Bool {
        switch self {
        case .timestamp, .prewrite: true
        case .finish(let id, let verdict, _): id.part == 0 && verdict != .rolledBack
        case .heartbeat, .status, .check, .grant: false
        }
    }
}
