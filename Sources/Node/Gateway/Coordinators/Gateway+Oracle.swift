/// Passes replies, lost connections and timers to `PendingSteps`, and the end of each step to its
/// owner.
internal import Base
internal import Commands
internal import Coordination
internal import DequeModule
internal import Replication
internal import Transactions

extension Gateway {
    /// Whether a coordinator or a step is left. They may outlive all requests.
    var isCoordinating: Bool { !(commits.isEmpty && deletions.isEmpty && steps.isEmpty) }

    /// No heartbeat and no step is due before this time.
    var coordinatorsDeadline: Instant {
        min(commits.nextDeadline, deletions.nextDeadline, steps.nextDeadline)
    }

    mutating func send(
        _ step: Command, for owner: PendingStep.Owner, until deadline: Instant,
        into effects: inout Effects
    ) {
        steps.send(step, for: owner, until: deadline, by: routing, into: &effects)
    }

    /// Asks region 1 for timestamps, on behalf of the leader of another region.
    mutating func askOracle(_ call: OracleCall, at now: Now, into effects: inout Effects) {
        if !oracleCalls.add(call, at: now.instant) { answer(call, into: &effects) }
        sendOracleCalls(into: &effects)
    }

    /// If the end of a scan does not reach region 1, its hold lasts for the whole time. If the
    /// beginning does not, the second page has only as long as the parts of a request.
    mutating func report(_ use: VersionUse, at now: Now, into effects: inout Effects) {
        let request = TimestampRequest(count: 1, holds: [use], writes: [])
        askOracle(OracleCall(region: .first, number: 0, request: request), at: now, into: &effects)
    }

    private mutating func sendOracleCalls(into effects: inout Effects) {
        guard let (request, deadline) = oracleCalls.nextRequest() else { return }
        send(.commitStep(.grant(request)), for: .leaders, until: deadline, into: &effects)
    }

    private func answer(_ call: OracleCall, into effects: inout Effects) {
        guard call.region != .first else { return }
        let leader = routing.shard(of: call.region)
        effects.append(.send(Envelope(from: address, to: leader, body: .oracle(call))))
    }

    mutating func receiveStep(
        _ reply: RegionReply, from store: StoreID?, at now: Now, into effects: inout Effects
    ) {
        guard let (handle, owner) = steps.awaiting(reply.number, from: store),
            let outcome = reply.outcomes.first
        else { return }
        if let stamp = reply.stamp, let exchange = exchange(of: owner) {
            let own = info.store
            requests[exchange]?.note(stamp, of: store ?? own)
        }
        let report = steps.receive(outcome, of: handle, by: &routing, at: now.instant)
        deliver(report, at: now, into: &effects)
    }

    /// The connection to that store is gone.
    mutating func loseSteps(at store: StoreID, at now: Now, into effects: inout Effects) {
        for (handle, command) in steps.inFlight(to: store) {
            let outcome = rules.outcomeOfLostReply(to: command)
            let report = steps.receive(outcome, of: handle, by: &routing, at: now.instant)
            deliver(report, at: now, into: &effects)
        }
    }

    mutating func continueDueCoordinators(at now: Now, into effects: inout Effects) {
        guard coordinatorsDeadline <= now.instant else { return }
        steps.resetDeadline()
        deletions.resetDeadline()
        commits.resetDeadline()
        for handle in steps.handles {
            let report = steps.continueIfDue(handle, by: routing, at: now.instant, into: &effects)
            deliver(report, at: now, into: &effects)
        }
        for handle in deletions.handles {
            stepDeletion(handle, .deadlineReached, at: now, into: &effects)
        }
        for handle in commits.handles {
            stepCommit(handle, .deadlineReached, at: now, into: &effects)
        }
    }

    /// The request for which a step works; nil if no client waits for it.
    private func exchange(of owner: PendingStep.Owner) -> CommandExchange.Handle? {
        switch owner {
        case .commit(let commit): commits.exchange(of: commit)
        case .deletion(let deletion): deletions.exchange(of: deletion)
        case .resolver, .leaders, .feed: nil
        }
    }

    private mutating func deliver(
        _ report: PendingSteps.Report?, at now: Now, into effects: inout Effects
    ) {
        switch report {
        case nil: break
        case .commit(let commit, let event): stepCommit(commit, event, at: now, into: &effects)
        case .deletion(let deletion, let event):
            stepDeletion(deletion, event, at: now, into: &effects)
        case .resolver(let lock, let step, let outcome):
            continueResolution(of: lock, after: step, outcome, at: now, into: &effects)
        case .feed(let group, let step, let outcome):
            continueFeed(of: group, after: step, outcome, at: now, into: &effects)
        case .leaders(let grant):
            for call in oracleCalls.finish(with: grant, at: now.instant) {
                answer(call, into: &effects)
            }
            sendOracleCalls(into: &effects)
        }
    }
}
