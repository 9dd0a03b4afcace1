/// Delivers each step of two-phase commit to the leader of its region, and one outcome back.
///
/// A step that no leader has taken is sent again, and so is a repeatable step whose response was
/// lost. Each sending has its own number, so that a late response is never taken for a newer one.
internal import Base
internal import Commands
internal import Coordination
internal import Replication
internal import Transactions

struct PendingStep: Sendable {
    typealias Handle = Slab<PendingStep>.Handle

    enum Owner: Hashable, Sendable {
        case coordinator(HostedCommit.Handle)
        case resolver(LockID)
        /// The leader of a region on this store, which needs timestamps.
        case leader(OracleCall)
        case deletion(HostedDeletion.Handle)
    }

    /// Distinguishes the request numbers of steps from those of exchanges.
    static let numberFlag: RegionRequest.Number = 1 << 31

    /// A step of a transaction, or of a range delete that spans regions.
    var command: Command
    var owner: Owner
    var deadline: Instant
    /// nil while the step waits to be sent again.
    var target: UnitAddress?
    var retryAt = Instant.distantFuture
    /// When the step was refused for the first time.
    var refusedAt: Instant?
}

extension Gateway {
    mutating func beginStep(
        _ step: CommitStep, for owner: PendingStep.Owner, until deadline: Instant,
        into effects: inout Effects
    ) {
        sendStep(
            PendingStep(command: .commitStep(step), owner: owner, deadline: deadline),
            into: &effects)
    }

    mutating func sendStep(_ pending: PendingStep, into effects: inout Effects) {
        let command = pending.command
        let route = regions.route(of: command)
        let target = owner(of: [command], nil, in: route)
        var pending = pending
        pending.target = target
        pending.retryAt = .distantFuture
        let number = commits.steps.insert(pending).number | PendingStep.numberFlag
        commits.nextDeadline = min(commits.nextDeadline, pending.deadline)
        if let store = target.store, let level = levels[store], level < command.level {
            let reply = RegionReply(
                number: number, outcomes: [.refused(.notUnderstood(.outdated(store)))])
            return effects.append(.send(Envelope(from: target, to: address, body: .reply(reply))))
        }
        let request = RegionRequest(
            number: number, deadline: pending.deadline, commands: [command],
            route: route)
        effects.append(.send(Envelope(from: address, to: target, body: .request(request))))
    }

    mutating func receiveStep(
        _ reply: RegionReply, from store: StoreID?, at now: Now, into effects: inout Effects
    ) {
        let handle = PendingStep.Handle(number: reply.number & ~PendingStep.numberFlag)
        guard let pending = commits.steps[handle], let target = pending.target,
            target.store == store, let outcome = reply.outcomes.first
        else { return }
        if let stamp = reply.stamp, case .coordinator(let commit) = pending.owner,
            let exchange = commits.hosted[commit]?.exchange
        {
            exchanges[exchange]?.note(stamp, of: store ?? info.store)
        }
        if let stamp = reply.stamp, case .deletion(let deletion) = pending.owner,
            case .client(let exchange)? = commits.deletions[deletion]?.owner
        {
            exchanges[exchange]?.note(stamp, of: store ?? info.store)
        }
        retryOrEndStep(handle, outcome, at: now, into: &effects)
    }

    /// Sends the repeatable steps of a region to its new leader. History that this prevents: (1)
    /// the leader of region 1 falls silent and has a successor after a second, (2) the request for
    /// timestamps stays with it until the connection is given up, (3) other regions wait that long.
    mutating func redirectSteps(of region: GroupID, into effects: inout Effects) {
        guard !commits.steps.isEmpty else { return }
        for handle in commits.steps.handles {
            guard let pending = commits.steps[handle], let store = pending.target?.store,
                case .commitStep(let step) = pending.command, step.isRepeatable
            else { continue }
            let route = regions.route(of: pending.command)
            guard route.region == region, leader(of: route) != .store(store) else { continue }
            withdrawStep(handle, into: &effects)
            sendStep(pending, into: &effects)
        }
    }

    /// The connection to that store is gone.
    mutating func loseSteps(at store: StoreID, at now: Now, into effects: inout Effects) {
        for handle in commits.steps.handles where commits.steps[handle]?.target?.store == store {
            retryOrEndStep(handle, outcomeOfLost(handle), at: now, into: &effects)
        }
    }

    /// A step whose reply was lost may have taken effect.
    private func outcomeOfLost(_ handle: PendingStep.Handle) -> Outcome {
        switch commits.steps[handle]?.command {
        case .commitStep(.finish)? where commits.mutations.has(.lostCommitIsRollback),
            .commitStep(.prewrite)? where commits.mutations.has(.lostPrewriteIsRollback):
            .commitStep(.finished(.rolledBack))
        default: Self.unanswered
        }
    }

    mutating func continueDueSteps(at now: Now, into effects: inout Effects) {
        for handle in commits.steps.handles {
            guard let pending = commits.steps[handle] else { continue }
            if pending.deadline <= now.instant {
                withdrawStep(handle, into: &effects)
                endStep(pending, Self.unanswered, at: now, into: &effects)
            } else if pending.retryAt <= now.instant {
                commits.steps.remove(handle)
                sendStep(pending, into: &effects)
            } else {
                commits.nextDeadline = min(commits.nextDeadline, pending.deadline, pending.retryAt)
            }
        }
    }

    mutating func withdrawSteps(of owner: PendingStep.Owner, into effects: inout Effects) {
        for handle in commits.steps.handles where commits.steps[handle]?.owner == owner {
            withdrawStep(handle, into: &effects)
        }
    }

    private mutating func withdrawStep(_ handle: PendingStep.Handle, into effects: inout Effects) {
        guard let target = commits.steps.remove(handle)?.target else { return }
        let body = Envelope.Body.expire(handle.number | PendingStep.numberFlag)
        effects.append(.send(Envelope(from: address, to: target, body: body)))
    }

    private mutating func retryOrEndStep(
        _ handle: PendingStep.Handle, _ outcome: Outcome, at now: Now,
        into effects: inout Effects
    ) {
        guard var pending = commits.steps.remove(handle) else { return }
        let since = pending.refusedAt ?? now.instant
        guard case .refused(let refusal) = outcome, pending.command.isSentAgain(after: refusal),
            now.instant < since + Limits.leaderWait
        else { return endStep(pending, outcome, at: now, into: &effects) }
        if case .staleRoute(let known) = refusal { learn(known, from: pending.target?.store) }
        if case .rangeDeletion(let step) = pending.command,
            case .deletion(let deletion) = pending.owner,
            regions.route(ofAll: pending.command) == nil
        {
            return stepDeletion(deletion, .returned(step), at: now, into: &effects)
        }
        if case .commitStep(.prewrite) = pending.command,
            regions.route(ofAll: pending.command) == nil
        {
            return endStep(pending, .refused(.staleRoute([])), at: now, into: &effects)
        }
        pending.refusedAt = since
        pending.target = nil
        pending.retryAt = now.instant + Limits.leaderRetry
        commits.nextDeadline = min(commits.nextDeadline, pending.retryAt)
        _ = commits.steps.insert(pending)
    }

    private mutating func endStep(
        _ pending: PendingStep, _ outcome: Outcome, at now: Now, into effects: inout Effects
    ) {
        switch (pending.owner, pending.command) {
        case (.coordinator(let commit), .commitStep(let step)):
            stepCommit(commit, .answered(step, outcome), at: now, into: &effects)
        case (.resolver(let lock), .commitStep(let step)):
            continueResolution(of: lock, after: step, outcome, at: now, into: &effects)
        case (.leader(var call), _):
            if case .commitStep(.granted(let grant)) = outcome { call.grant = grant }
            let leader = shard(of: call.region)
            effects.append(.send(Envelope(from: address, to: leader, body: .oracle(call))))
        case (.deletion(let deletion), .rangeDeletion(let step)):
            stepDeletion(deletion, .answered(step, outcome), at: now, into: &effects)
        default: invariant(false, "a step is of the same kind as its owner")
        }
    }

    private static let unanswered = Outcome.refused(.outcomeUnknown("the leader did not answer"))
}

extension Command {
    private var isRepeatable: Bool {
        if case .commitStep(let step) = self { return step.isRepeatable }
        // The coordinator of a delete must learn that a prepare or a commit may have happened.
        guard case .rangeDeletion(let step) = self else { return false }
        return !step.action.isPrepare && step.action != .commit
    }

    fileprivate func isSentAgain(after refusal: Refusal) -> Bool {
        // A transaction that waits for room in the lock table would keep its own locks there.
        if case .overloaded(let resource) = refusal { return resource != .largeTransactions }
        if case .outcomeUnknown = refusal { return isRepeatable }
        return refusal.letsSendAgain
    }
}
