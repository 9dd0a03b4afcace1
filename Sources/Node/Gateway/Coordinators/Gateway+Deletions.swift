/// The gateway as the host of range deletes that span regions (`CrossRegionDeletion`), and of the
/// reads that wait for them. `Gateway+Steps` delivers the steps.
internal import Base
internal import Commands
internal import Coordination
internal import DequeModule
internal import Replication
internal import Storage

struct HostedDeletion: Sendable {
    typealias Handle = Slab<HostedDeletion>.Handle

    enum Owner: Sendable {
        case client(CommandExchange.Handle)
        case resolver(DeletionIntent)
    }

    var coordinator: CrossRegionDeletion
    var owner: Owner
    /// Until then a prepare may wait for other deletes.
    var deadline: Instant
}

extension Gateway {
    mutating func beginDeletion(
        of range: KeyRange, for exchange: CommandExchange.Handle, at now: Now,
        into effects: inout Effects
    ) {
        guard let deadline = exchanges[exchange]?.deadline else { return }
        guard commits.deletions.count - commits.overdueIntents.count < Limits.coordinatorsPerCore
        else {
            counters.commits.overloads += 1
            let refusal = Refusal.overloaded(resource: .largeTransactions)
            return proceed(exchange, with: [.refused(refusal)], at: now, into: &effects)
        }
        let handle = commits.deletions.insert(
            HostedDeletion(
                coordinator: CrossRegionDeletion(range), owner: .client(exchange),
                deadline: deadline))
        exchanges[exchange]?.coordinator = .deletion(handle)
        stepDeletion(handle, .deadlineReached, at: now, into: &effects)
    }

    /// A report may be dropped, because the region repeats it while it has the intent.
    mutating func resolve(_ intent: DeletionIntent, at now: Now, into effects: inout Effects) {
        guard commits.overdueIntents.count < Limits.coordinatorsPerCore,
            commits.overdueIntents.insert(intent).inserted
        else { return }
        let handle = commits.deletions.insert(
            HostedDeletion(
                coordinator: CrossRegionDeletion(resolving: intent), owner: .resolver(intent),
                deadline: now.instant))
        stepDeletion(handle, .deadlineReached, at: now, into: &effects)
    }

    mutating func stepDeletion(
        _ handle: HostedDeletion.Handle, _ event: CrossRegionDeletion.Event, at now: Now,
        into effects: inout Effects
    ) {
        let event = ignoringFailedPrepare(event)
        var wanted: [CrossRegionDeletion.Effect] = []
        commits.deletions[handle]?.coordinator.step(
            event, by: regions, at: now.instant, into: &wanted)
        guard let deletion = commits.deletions[handle] else { return }
        if deletion.coordinator.isDone {
            commits.deletions.remove(handle)
            if case .resolver(let intent) = deletion.owner { commits.overdueIntents.remove(intent) }
        } else if let due = deletion.coordinator.nextDeadline {
            commits.nextDeadline = min(commits.nextDeadline, due)
        }
        for effect in wanted {
            switch effect {
            case .send(let step):
                var deadline = now.instant + Limits.commitStepTimeout
                if step.action.isPrepare { deadline = max(deadline, deletion.deadline) }
                sendStep(
                    PendingStep(
                        command: .rangeDeletion(step), owner: .deletion(handle),
                        deadline: deadline),
                    into: &effects)
            case .answer(let outcome):
                guard case .client(let exchange) = deletion.owner else { break }
                let isUnknown = if case .refused(.outcomeUnknown) = outcome { true } else { false }
                proceed(exchange, with: [outcome], endsRequest: isUnknown, at: now, into: &effects)
            }
        }
    }

    /// Returns the event unchanged, unless the known bug is switched on.
    private func ignoringFailedPrepare(_ event: CrossRegionDeletion.Event)
        -> CrossRegionDeletion.Event
    {
        guard commits.mutations.has(.failedPrepareIsIgnored), case .answered(let step, _) = event,
            step.action.isPrepare, let id = step.id
        else { return event }
        if case .answered(_, .rangeDeletion(.prepared)) = event { return event }
        return .answered(step, .rangeDeletion(.prepared(id, live: 0, .none)))
    }

    /// Parks a run of reads of which one has found an intent. The whole run is repeated, so that no
    /// read sees an older state than the one before it.
    mutating func parksClosed(
        _ reply: RegionReply, _ handle: CommandExchange.Handle, from store: StoreID?, at now: Now
    ) -> Bool {
        guard reply.outcomes.contains(where: \.isClosed), let target = exchanges[handle]?.target,
            target.store == store, exchanges[handle]?.isExpired == false
        else { return false }
        exchanges[handle]?.target = nil
        exchanges[handle]?.leaderlessSince = nil
        exchanges[handle]?.askedAt = now.instant
        exchanges[handle]?.detours = 0
        retryAt = min(retryAt, now.instant + Limits.closedRangeRetry)
        parked.append(handle)
        return true
    }
}
