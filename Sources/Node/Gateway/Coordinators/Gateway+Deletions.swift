/// Connects the coordinators of range deletes that span regions (`HostedDeletions`) with their
/// requests and with the delivery of their steps.
internal import Base
internal import Commands
internal import Coordination
internal import Replication

extension Gateway {
    mutating func beginDeletion(
        of range: KeyRange, for exchange: CommandExchange.Handle, at now: Now,
        into effects: inout Effects
    ) {
        guard let deadline = requests[exchange]?.deadline else { return }
        guard let handle = deletions.admit(range, of: exchange, until: deadline) else {
            counters.commits.overloads += 1
            let refusal = Refusal.overloaded(resource: .largeTransactions)
            return proceed(exchange, with: [.refused(refusal)], at: now, into: &effects)
        }
        requests[exchange]?.coordinator = .deletion(handle)
        stepDeletion(handle, .deadlineReached, at: now, into: &effects)
    }

    mutating func resolve(_ intent: DeletionIntent, at now: Now, into effects: inout Effects) {
        guard let handle = deletions.admit(resolving: intent, at: now.instant) else { return }
        stepDeletion(handle, .deadlineReached, at: now, into: &effects)
    }

    mutating func stepDeletion(
        _ handle: HostedDeletion.Handle, _ event: CrossRegionDeletion.Event, at now: Now,
        into effects: inout Effects
    ) {
        let event = rules.reportingFailedPrepare(event)
        guard let progress = deletions.step(handle, event, by: routing.regions, at: now.instant)
        else { return }
        for effect in progress.effects {
            switch effect {
            case .send(let step):
                let deadline = progress.deadline(of: step, at: now.instant)
                send(.rangeDeletion(step), for: .deletion(handle), until: deadline, into: &effects)
            case .answer(let outcome):
                guard let exchange = progress.exchange else { break }
                proceed(
                    exchange, with: [outcome], endsRequest: outcome.isUnknown, at: now,
                    into: &effects)
            }
        }
    }
}
