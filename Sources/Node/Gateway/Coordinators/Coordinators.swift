/// The coordinators of two-phase commits (`TwoPhaseCommit`) on one gateway.
///
///     admit → start → step, for each outcome and timer → conclude
///
/// A coordinator outlives its request while it unlocks the other parts. At most
/// `Limits.coordinatorsPerCore` exist at a time.
///
/// Transactions with more bytes than `Limits.partsInFlight` parts run one at a time, oldest first,
/// because the parts of several would share large log entries, which stall the event loop. The
/// waiting ones hold no locks, so the running one never waits for them.
package import Base
internal import Commands
package import Coordination
internal import Replication
package import Transactions

package struct HostedCommit: Sendable {
    package typealias Handle = Slab<HostedCommit>.Handle

    fileprivate var coordinator: TwoPhaseCommit
    fileprivate let exchange: CommandExchange.Handle
    /// The deadline of the client's request.
    fileprivate let deadline: Instant
    fileprivate var hasStarted = false
    /// The number of steps that were sent, and neither answered nor withdrawn.
    private var pendingCount = 0

    fileprivate init(_ plan: CommitPlan, of exchange: CommandExchange.Handle, until end: Instant) {
        coordinator = TwoPhaseCommit(plan)
        self.exchange = exchange
        deadline = end
    }

    fileprivate mutating func step(
        _ event: TwoPhaseCommit.Event, _ rules: GatewayRules, at now: Instant
    ) -> [TwoPhaseCommit.Effect] {
        if case .answered = event { pendingCount -= 1 }
        var effects: [TwoPhaseCommit.Effect] = []
        coordinator.step(event, at: now, into: &effects)
        rules.keepRevisions(in: &effects, of: &coordinator, at: now)
        return effects.compactMap { effect in
            switch effect {
            case .send(let step):
                pendingCount += 1
                return coordinator.isSmall ? .send(SpareTimestamps.request(for: step)) : effect
            case .withdrawSteps:
                // A withdrawal searches the steps of all coordinators.
                defer { pendingCount = 0 }
                return pendingCount == 0 ? nil : effect
            case .answer: return effect
            }
        }
    }
}

package struct HostedCommits: Sendable {
    package enum Admission: Hashable, Sendable {
        /// The caller steps the coordinator with `started`.
        case ready(HostedCommit.Handle)
        /// A later `conclude` returns the coordinator.
        case waiting(HostedCommit.Handle)
        case overloaded
    }

    /// What a coordinator wants after an event.
    package struct Progress: Sendable {
        package let effects: [TwoPhaseCommit.Effect]
        /// The request that gets the answer.
        package let exchange: CommandExchange.Handle
        package let hasCommittedAsync: Bool
        fileprivate let clientDeadline: Instant
        fileprivate let stepTimeout: Duration

        /// A step for which the client waits has at least as much time as the client.
        package func deadline(of step: CommitStep, at now: Instant) -> Instant {
            switch step {
            // The leader names the lock for which a prewrite has waited until then.
            case .prewrite: clientDeadline
            case .timestamp, .commitTimestamp, .grant: max(now + stepTimeout, clientDeadline)
            case .finish(let id, let verdict, _) where id.part == 0 && verdict != .rolledBack:
                max(now + stepTimeout, clientDeadline)
            case .finish, .finishLater, .heartbeat, .status, .check: now + stepTimeout
            }
        }
    }

    package let limits: CommitLimits
    private let rules: GatewayRules
    private var hosted = Slab<HostedCommit>()
    private var spare = SpareTimestamps()
    /// The large transactions, oldest first. Only the first one runs.
    private var large: [HostedCommit.Handle] = []
    /// No heartbeat is due before this time.
    package private(set) var nextDeadline = Instant.distantFuture

    package init(limits: CommitLimits, mutations: Mutations = Mutations()) {
        self.limits = limits
        rules = GatewayRules(mutations: mutations)
    }

    package var isEmpty: Bool { hosted.isEmpty }

    /// The request of a coordinator. The handle is stale after the answer.
    package func exchange(of handle: HostedCommit.Handle) -> CommandExchange.Handle? {
        hosted[handle]?.exchange
    }

    package mutating func admit(
        _ plan: CommitPlan, of exchange: CommandExchange.Handle, until deadline: Instant
    ) -> Admission {
        guard hosted.count < Limits.coordinatorsPerCore else { return .overloaded }
        let handle = hosted.insert(HostedCommit(plan, of: exchange, until: deadline))
        guard plan.byteCount / Limits.partsInFlight > limits.bytes else { return .ready(handle) }
        large.append(handle)
        return large.count == 1 ? .ready(handle) : .waiting(handle)
    }

    /// Passes an event to a coordinator. The caller executes the effects, and then calls
    /// `conclude`. A coordinator that waits for its start has no timers.
    /// - Returns: nil if the coordinator has ended, or ignores the event.
    package mutating func step(
        _ handle: HostedCommit.Handle, _ event: TwoPhaseCommit.Event, at now: Instant
    ) -> Progress? {
        guard let hasStarted = hosted[handle]?.hasStarted else { return nil }
        if case .deadlineReached = event, !hasStarted { return nil }
        var event = spare.receive(event, at: now)
        if case .started = event {
            hosted[handle]?.hasStarted = true
            if hosted[handle]?.coordinator.isSmall == true, let start = spare.take(at: now) {
                event = rules.start(at: start)
            }
        }
        let effects = hosted[handle]?.step(event, rules, at: now) ?? []
        guard let commit = hosted[handle] else { return nil }
        if let due = commit.coordinator.nextDeadline { nextDeadline = min(nextDeadline, due) }
        return Progress(
            effects: effects, exchange: commit.exchange,
            hasCommittedAsync: commit.coordinator.hasCommittedAsync,
            clientDeadline: commit.deadline, stepTimeout: limits.stepTimeout)
    }

    /// Removes a coordinator if its last step has left it nothing to do.
    /// - Returns: how often it began again, and the large transaction that the caller starts now.
    package mutating func conclude(
        _ handle: HostedCommit.Handle
    ) -> (restartCount: Int, next: HostedCommit.Handle?)? {
        guard hosted[handle]?.coordinator.isDone == true, let commit = hosted.remove(handle) else {
            return nil
        }
        large.removeAll { $0 == handle }
        let next = large.first.flatMap { hosted[$0]?.hasStarted == false ? $0 : nil }
        return (commit.coordinator.restartCount, next)
    }

    /// Forgets `nextDeadline`. The caller then steps all `handles` with `deadlineReached`.
    package mutating func resetDeadline() { nextDeadline = .distantFuture }

    package var handles: [HostedCommit.Handle] { hosted.handles }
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
