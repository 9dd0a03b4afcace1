/// The coordinators of range deletes that span regions (`CrossRegionDeletion`) on one gateway.
///
/// A coordinator works for a client, or resolves an overdue intent whose own coordinator is gone.
/// Each kind is limited to `Limits.coordinatorsPerCore`, so that clients cannot keep resolvers from
/// opening closed keys. An intent has one resolver at a time.
///
/// The first event of a coordinator is `deadlineReached`. It is removed by the step that ends it.
package import Base
package import Commands
package import Coordination
package import Replication

package struct HostedDeletion: Sendable {
    package typealias Handle = Slab<HostedDeletion>.Handle

    fileprivate enum Owner: Sendable {
        case client(CommandExchange.Handle)
        case resolver(DeletionIntent)
    }

    fileprivate var coordinator: CrossRegionDeletion
    fileprivate let owner: Owner
    /// Until then a prepare may wait for other deletes.
    fileprivate let deadline: Instant

    fileprivate var exchange: CommandExchange.Handle? {
        if case .client(let exchange) = owner { exchange } else { nil }
    }
}

package struct HostedDeletions: Sendable {
    /// What a coordinator wants after an event.
    package struct Progress: Sendable {
        package let effects: [CrossRegionDeletion.Effect]
        /// The request that gets the answer; nil for a resolver.
        package let exchange: CommandExchange.Handle?
        fileprivate let clientDeadline: Instant

        /// A prepare may wait for other deletes as long as the client waits.
        package func deadline(of step: DeletionStep, at now: Instant) -> Instant {
            let deadline = now + Limits.commitStepTimeout
            return step.action.isPrepare ? max(deadline, clientDeadline) : deadline
        }
    }

    private var hosted = Slab<HostedDeletion>()
    /// The intents that have a resolver in `hosted`.
    private var overdueIntents: Set<DeletionIntent> = []
    /// No heartbeat is due before this time.
    package private(set) var nextDeadline = Instant.distantFuture

    package init() {}

    package var isEmpty: Bool { hosted.isEmpty }

    /// The request of a coordinator; nil for a resolver.
    package func exchange(of handle: HostedDeletion.Handle) -> CommandExchange.Handle? {
        hosted[handle]?.exchange
    }

    /// - Returns: nil if clients have too many coordinators.
    package mutating func admit(
        _ range: KeyRange, of exchange: CommandExchange.Handle, until deadline: Instant
    ) -> HostedDeletion.Handle? {
        guard hosted.count - overdueIntents.count < Limits.coordinatorsPerCore else { return nil }
        return hosted.insert(
            HostedDeletion(
                coordinator: CrossRegionDeletion(range), owner: .client(exchange),
                deadline: deadline))
    }

    /// - Returns: nil if the report is dropped. The region repeats it while it has the intent.
    package mutating func admit(
        resolving intent: DeletionIntent, at now: Instant
    ) -> HostedDeletion.Handle? {
        guard overdueIntents.count < Limits.coordinatorsPerCore,
            overdueIntents.insert(intent).inserted
        else { return nil }
        return hosted.insert(
            HostedDeletion(
                coordinator: CrossRegionDeletion(resolving: intent), owner: .resolver(intent),
                deadline: now))
    }

    /// Passes an event to a coordinator; nil if that has ended before.
    package mutating func step(
        _ handle: HostedDeletion.Handle, _ event: CrossRegionDeletion.Event, by map: RegionMap,
        at now: Instant
    ) -> Progress? {
        var effects: [CrossRegionDeletion.Effect] = []
        hosted[handle]?.coordinator.step(event, by: map, at: now, into: &effects)
        guard let deletion = hosted[handle] else { return nil }
        if deletion.coordinator.isDone {
            hosted.remove(handle)
            if case .resolver(let intent) = deletion.owner { overdueIntents.remove(intent) }
        } else if let due = deletion.coordinator.nextDeadline {
            nextDeadline = min(nextDeadline, due)
        }
        return Progress(
            effects: effects, exchange: deletion.exchange, clientDeadline: deletion.deadline)
    }

    /// Forgets `nextDeadline`. The caller then steps all `handles` with `deadlineReached`.
    package mutating func resetDeadline() { nextDeadline = .distantFuture }

    package var handles: [HostedDeletion.Handle] { hosted.handles }
}
