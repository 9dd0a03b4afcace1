/// Delivers each step of a coordinator or resolver to the leader of its region, and one outcome
/// back to the step's owner.
///
/// A step that no leader has taken is sent again after `Limits.leaderRetry`, for at most
/// `Limits.leaderWait`, and so is a repeatable step whose response was lost. A prewrite or a step
/// of a range delete whose region has split meanwhile returns to its owner, which cuts it anew. A
/// step that reaches its deadline ends with an unknown outcome. A withdrawn step ends without any.
///
/// Each sending has its own number, so that a late response is never taken for a newer one.
package import Base
package import Commands
package import Coordination
internal import DequeModule
package import Replication
package import Transactions

package struct PendingStep: Sendable {
    package typealias Handle = Slab<PendingStep>.Handle

    package enum Owner: Hashable, Sendable {
        case commit(HostedCommit.Handle)
        case resolver(LockID)
        /// The leader of a region on this store, which needs timestamps.
        case leader(OracleCall)
        case deletion(HostedDeletion.Handle)
    }

    /// A step of a transaction, or of a range delete that spans regions.
    package let command: Command
    package let owner: Owner
    fileprivate let deadline: Instant
    /// nil while the step waits to be sent again.
    fileprivate var target: UnitAddress?
    fileprivate var retryAt = Instant.distantFuture
    /// When the step was refused for the first time.
    fileprivate var refusedAt: Instant?
}

package struct PendingSteps: Sendable {
    /// The end of a step, as its owner takes it.
    package enum Report: Sendable {
        case commit(HostedCommit.Handle, TwoPhaseCommit.Event)
        case resolver(LockID, CommitStep, Outcome)
        /// The call has a grant if region 1 has answered.
        case leader(OracleCall)
        case deletion(HostedDeletion.Handle, CrossRegionDeletion.Event)
    }

    package static let unanswered = Outcome.refused(.outcomeUnknown("the leader did not answer"))

    /// Distinguishes the request numbers of steps from those of exchanges.
    private static var numberFlag: RegionRequest.Number { 1 << 31 }

    package static func isStep(_ number: RegionRequest.Number) -> Bool { number & numberFlag != 0 }

    private let address: UnitAddress
    private var steps = Slab<PendingStep>()
    /// No step is due before this time.
    package private(set) var nextDeadline = Instant.distantFuture

    /// - Parameter address: the gateway, to which the replies go.
    package init(address: UnitAddress) { self.address = address }

    package var isEmpty: Bool { steps.isEmpty }

    package var handles: [PendingStep.Handle] { steps.handles }

    // MARK: Sending

    package mutating func send(
        _ command: Command, for owner: PendingStep.Owner, until deadline: Instant,
        by routing: RoutingTable, into effects: inout Effects
    ) {
        let step = PendingStep(command: command, owner: owner, deadline: deadline)
        send(step, by: routing, into: &effects)
    }

    private mutating func send(
        _ step: PendingStep, by routing: RoutingTable, into effects: inout Effects
    ) {
        let command = step.command
        let route = routing.regions.route(of: command)
        let target = routing.target(in: route.region, isWrite: command.isWrite)
        var step = step
        step.target = target
        step.retryAt = .distantFuture
        let number = steps.insert(step).number | Self.numberFlag
        nextDeadline = min(nextDeadline, step.deadline)
        if let (store, level) = routing.outdatedProgram(at: target), level < command.level {
            let reply = RegionReply(
                number: number, outcomes: [.refused(.notUnderstood(.outdated(store)))])
            return effects.append(.send(Envelope(from: target, to: address, body: .reply(reply))))
        }
        let request = RegionRequest(
            number: number, deadline: step.deadline, commands: [command], route: route)
        effects.append(.send(Envelope(from: address, to: target, body: .request(request))))
    }

    /// Sends the repeatable steps of a region to its new leader. History that this prevents: (1)
    /// the leader of region 1 falls silent and has a successor after a second, (2) the request for
    /// timestamps stays with it until the connection is given up, (3) other regions wait that long.
    package mutating func redirect(
        in region: GroupID, by routing: RoutingTable, into effects: inout Effects
    ) {
        guard !steps.isEmpty else { return }
        for handle in steps.handles {
            guard let pending = steps[handle], let store = pending.target?.store,
                case .commitStep(let step) = pending.command, step.isRepeatable,
                routing.regions.route(of: pending.command).region == region,
                routing.leader(of: region) != .store(store)
            else { continue }
            withdraw(handle, into: &effects)
            send(pending, by: routing, into: &effects)
        }
    }

    package mutating func withdrawAll(of owner: PendingStep.Owner, into effects: inout Effects) {
        for handle in steps.handles where steps[handle]?.owner == owner {
            withdraw(handle, into: &effects)
        }
    }

    private mutating func withdraw(_ handle: PendingStep.Handle, into effects: inout Effects) {
        guard let target = steps.remove(handle)?.target else { return }
        let body = Envelope.Body.expire(handle.number | Self.numberFlag)
        effects.append(.send(Envelope(from: address, to: target, body: body)))
    }

    // MARK: Outcomes

    /// The step that waits for the reply with this number; nil if the reply is late.
    /// - Parameter store: the sender of the reply; nil for this store.
    package func awaiting(
        _ number: RegionRequest.Number, from store: StoreID?
    ) -> (handle: PendingStep.Handle, owner: PendingStep.Owner)? {
        let handle = PendingStep.Handle(number: number & ~Self.numberFlag)
        guard let step = steps[handle], let target = step.target, target.store == store else {
            return nil
        }
        return (handle, step.owner)
    }

    /// The steps that wait for a reply from another store.
    package func inFlight(to store: StoreID) -> [(handle: PendingStep.Handle, command: Command)] {
        steps.handles.compactMap { handle in
            guard let step = steps[handle], step.target?.store == store else { return nil }
            return (handle, step.command)
        }
    }

    /// Takes the outcome of a sending. A stale route corrects `routing`.
    /// - Returns: nil if the step will be sent again, or has ended before.
    package mutating func receive(
        _ outcome: Outcome, of handle: PendingStep.Handle, by routing: inout RoutingTable,
        at now: Instant
    ) -> Report? {
        guard var pending = steps.remove(handle) else { return nil }
        let since = pending.refusedAt ?? now
        guard case .refused(let refusal) = outcome, pending.command.isSentAgain(after: refusal),
            now < since + Limits.leaderWait
        else { return pending.report(outcome) }
        if case .staleRoute(let known) = refusal {
            routing.learn(known, from: pending.target?.store)
        }
        switch (pending.owner, pending.command) {
        case (.deletion(let deletion), .rangeDeletion(let step))
        where routing.regions.route(ofAll: pending.command) == nil:
            return .deletion(deletion, .returned(step))
        case (_, .commitStep(.prewrite)) where routing.regions.route(ofAll: pending.command) == nil:
            return pending.report(.refused(.staleRoute([])))
        default: break
        }
        pending.refusedAt = since
        pending.target = nil
        pending.retryAt = now + Limits.leaderRetry
        nextDeadline = min(nextDeadline, pending.retryAt)
        _ = steps.insert(pending)
        return nil
    }

    // MARK: Timers

    /// Forgets `nextDeadline`. The caller then calls `continueIfDue` for all `handles`.
    package mutating func resetDeadline() { nextDeadline = .distantFuture }

    /// Ends a step whose deadline has passed, or sends it again if its pause is over.
    package mutating func continueIfDue(
        _ handle: PendingStep.Handle, by routing: RoutingTable, at now: Instant,
        into effects: inout Effects
    ) -> Report? {
        guard let pending = steps[handle] else { return nil }
        if pending.deadline <= now {
            withdraw(handle, into: &effects)
            return pending.report(Self.unanswered)
        }
        if pending.retryAt <= now {
            steps.remove(handle)
            send(pending, by: routing, into: &effects)
        } else {
            nextDeadline = min(nextDeadline, pending.deadline, pending.retryAt)
        }
        return nil
    }
}

extension PendingStep {
    fileprivate func report(_ outcome: Outcome) -> PendingSteps.Report? {
        switch (owner, command) {
        case (.commit(let commit), .commitStep(let step)):
            return .commit(commit, .answered(step, outcome))
        case (.resolver(let lock), .commitStep(let step)): return .resolver(lock, step, outcome)
        case (.leader(var call), _):
            if case .commitStep(.granted(let grant)) = outcome { call.grant = grant }
            return .leader(call)
        case (.deletion(let deletion), .rangeDeletion(let step)):
            return .deletion(deletion, .answered(step, outcome))
        default:
            invariant(false, "a step is of the same kind as its owner")
            return nil
        }
    }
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
