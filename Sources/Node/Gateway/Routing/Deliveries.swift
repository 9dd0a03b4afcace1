/// Delivers each step of a coordinator or resolver to the leader of its region, and one outcome
/// back to the step's owner.
///
/// A step that no leader has taken is sent again after `Limits.leaderRetry`, for at most
/// `Limits.leaderWait`, and so is a repeatable step whose response was lost. A prewrite or a step
/// of a range delete whose region has split meanwhile returns to its owner, which cuts it anew. A
/// step that reaches its deadline ends with an unknown outcome. A withdrawn step ends without any.
///
/// Once placement is active, the pause is skipped when a refusal or a lookup leads to another
/// store, and the wait begins anew when the gateway learns more of the step's region.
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
        /// The leaders of regions on this core, which need timestamps (`OracleCalls`).
        case leaders
        case deletion(HostedDeletion.Handle)
        case feed(ChangeFeed.GroupNumber)
    }

    /// A step of a transaction, of a range delete that spans regions, or of the change feed.
    package let command: Command
    package let owner: Owner
    fileprivate let deadline: Instant
    /// nil while the step waits to be sent again.
    fileprivate var target: UnitAddress?
    fileprivate var retryAt = Instant.distantFuture
    /// When the step was refused for the first time.
    fileprivate var refusedAt: Instant?
    /// The region to which the step was sent last.
    fileprivate var route = RegionRoute.first
    /// What was known of that region at the last refusal.
    fileprivate var bearing: Bearing?
    /// How often the step was sent again without a pause.
    fileprivate var hints = 0
}

package struct PendingSteps: Sendable {
    /// The end of a step, as its owner takes it.
    package enum Report: Sendable {
        case commit(HostedCommit.Handle, TwoPhaseCommit.Event)
        case resolver(LockID, CommitStep, Outcome)
        /// nil if region 1 has not answered.
        case leaders(TimestampGrant?)
        case deletion(HostedDeletion.Handle, CrossRegionDeletion.Event)
        case feed(ChangeFeed.GroupNumber, FeedStep, Outcome)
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
        let target = routing.target(of: command, by: route)
        var step = step
        step.route = route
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
                pending.command.kind != .rangeDeletion, pending.command.isRepeatable,
                routing.regions.route(of: pending.command).region == region,
                routing.leader(of: region) != .store(store),
                routing.target(of: pending.command, by: pending.route).store != store
            else { continue }
            withdraw(handle, into: &effects)
            send(pending, by: routing, into: &effects)
        }
    }

    /// Ends the pause of the steps for which a lookup of these regions has found a store.
    package mutating func wake(in regions: Set<GroupID>, by routing: RoutingTable, at now: Instant)
    {
        guard !steps.isEmpty else { return }
        for handle in steps.handles where steps[handle]?.target == nil {
            guard let command = steps[handle]?.command else { continue }
            let route = routing.regions.route(of: command)
            guard regions.contains(route.region),
                routing.target(of: command, by: route).store != nil
            else { continue }
            steps[handle]?.retryAt = now
            nextDeadline = min(nextDeadline, now)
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
        guard case .refused(let refusal) = outcome else { return pending.report(outcome) }
        let hasNewTarget = routing.isActive && pending.search(after: refusal, by: &routing, at: now)
        let since = pending.refusedAt ?? now
        guard pending.command.isSentAgain(after: refusal), now < since + Limits.leaderWait else {
            return pending.report(outcome)
        }
        if case .staleRoute(let known) = refusal, !routing.isActive {
            routing.learn(known, from: pending.target?.store)
        }
        if let report = pending.returned(by: routing.regions) { return report }
        pending.refusedAt = since
        pending.target = nil
        pending.retryAt = hasNewTarget ? now : now + Limits.leaderRetry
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
            if routing.isActive, let report = pending.returned(by: routing.regions) {
                return report
            }
            send(pending, by: routing, into: &effects)
        } else {
            nextDeadline = min(nextDeadline, pending.deadline, pending.retryAt)
        }
        return nil
    }
}

extension PendingStep {
    /// Tells `routing` of a refusal, and returns whether the step goes elsewhere without a pause.
    fileprivate mutating func search(
        after refusal: Refusal, by routing: inout RoutingTable, at now: Instant
    ) -> Bool {
        if case .staleRoute(let known) = refusal { routing.learn(known, from: target?.store) }
        if refusal.letsSendAgain || Outcome.refused(refusal).isUnknown {
            routing.noteRefusal(of: command, sentBy: route, to: target?.store, at: now)
        }
        let known = routing.bearing(of: command)
        if bearing != known { (bearing, refusedAt, hints) = (known, nil, 0) }
        guard known.route != route || routing.target(of: command, by: route) != target,
            hints < Limits.hintsFollowed
        else { return false }
        hints += 1
        return true
    }

    /// The report of a step that no region has taken, if its keys now span regions.
    fileprivate func returned(by map: RegionMap) -> PendingSteps.Report? {
        switch (owner, command) {
        case (.deletion(let deletion), .rangeDeletion(let step))
        where map.route(ofAll: command) == nil:
            .deletion(deletion, .returned(step))
        case (_, .commitStep(.prewrite)) where map.route(ofAll: command) == nil,
            (_, .feed) where map.route(ofAll: command) == nil:
            report(.refused(.staleRoute([])))
        default: nil
        }
    }

    fileprivate func report(_ outcome: Outcome) -> PendingSteps.Report? {
        switch (owner, command) {
        case (.commit(let commit), .commitStep(let step)):
            return .commit(commit, .answered(step, outcome))
        case (.resolver(let lock), .commitStep(let step)): return .resolver(lock, step, outcome)
        case (.feed(let group), .feed(let step)): return .feed(group, step, outcome)
        case (.leaders, _):
            guard case .commitStep(.granted(let grant)) = outcome else { return .leaders(nil) }
            return .leaders(grant)
        case (.deletion(let deletion), .rangeDeletion(let step)):
            return .deletion(deletion, .answered(step, outcome))
        default:
            invariant(false, "a step is of the same kind as its owner")
            return nil
        }
    }
}

extension Command {
    fileprivate var isRepeatable: Bool {
        if case .feed = self { return true }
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
