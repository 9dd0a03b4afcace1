/// Which path a command takes, and what follows the planner's answer.
///
/// While every store has every region, the leader of region 1 changes the stores itself. In an
/// active cluster any store passes these commands to the planner. Splits, transfers and drains stay
/// with the store that leads.
internal import API
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import Replication

extension StoreChanges {
    mutating func route(
        _ command: StoreCommand, _ asker: Asker, _ view: View, at now: Instant
    ) throws(Problem) -> [Effect] {
        func call(_ request: AdminRequest, wait: Duration = Limits.adminChangeWait) -> [Effect] {
            [.call(PlannerCall(request: request, wait: wait, command: command, asker: asker))]
        }
        // A copy may take minutes. The wait ends in time to report what the change waits for.
        let copyWait = max(Limits.adminChangeWait, asker.timeout - Limits.adminAnswerLead)
        switch command {
        case .list, .regions, .region, .load, .sizes, .inquire, .profile:
            throw Problem(.internal, "A command that only collects reports is no change.")
        case .mayStop(let store):
            // No region needs a former member, which also could not ask the others any more.
            let isRemoved = view.table.hasRemoved(store) && !view.members.contains(store)
            if isRemoved || store == view.own && view.isExcluded {
                return [.done(asker, .stores())]
            }
            try mustBeListed(store, view)
            return [.done(asker, .stores(ifSafeToStop: store))]
        case .moves:
            guard view.isActive else { return [.done(asker, .complete(.moves(nil)))] }
            return call(.overview, wait: Limits.adminElectionWait)
        case .settings(let change, _):
            let wait = change.isEmpty ? Limits.adminElectionWait : Limits.adminChangeWait
            return call(.configure(change), wait: wait)
        case .quotas(let request): return call(.quotas(request))
        case .move(let region, let from, let to):
            return call(.move(GroupID(region), from: from, to: to), wait: copyWait)
        case .merge(let border):
            // Only this answer says what a merge waits for, so it has to come in time.
            let wait = max(asker.timeout / 2, asker.timeout - Limits.adminAnswerLead)
            return call(.merge(border: border), wait: wait)
        case .split(let region, let key):
            guard let status = view.status else { return [.refer(asker, to: GroupID(region))] }
            return try split(status.region, at: key, asker, view)
        case .transfer(let region, let store):
            guard let status = view.status else { return [.refer(asker, to: GroupID(region))] }
            return try transfer(status, to: store, asker, view)
        case .join(let address, let nonce, _):
            // The first join also records the founder's address, which the planner does not know.
            guard view.isActive || view.status?.isServing == true && view.table[view.own] != nil
            else { return try join(address, nonce, asker, view, at: now) }
            return call(.join(address: address, nonce: nonce), wait: Limits.adminBriefWait)
        case .remove(let store):
            guard view.isActive else { return try remove(store, asker, view) }
            guard !view.table.hasRemoved(store) else { throw Self.notFound(store, in: view.table) }
            return call(.remove(store), wait: copyWait)
        case .drain(let store): return try drain(store, asker, view)
        case .undrain(let store):
            // Only the emptying is recorded in the cluster. A drain is in its store's memory.
            guard store != view.own else { return [.undrain] + call(.setEmptying(store, false)) }
            if view.isActive { return call(.setEmptying(store, false)) }
            try mustBeListed(store, view)
            throw Self.yieldsByItself(store, at: view.addresses[store])
        case .setEmptying(let store, let isEmptying):
            if !view.isActive { try mustBeListed(store, view) }
            return call(.setEmptying(store, isEmptying))
        }
    }

    mutating func follow(
        _ answer: AdminAnswer, to call: PlannerCall, _ view: View, at now: Instant
    ) throws(Problem) -> [Effect] {
        func done(_ receipt: Receipt) -> [Effect] { [.done(call.asker, receipt)] }
        switch (call.command, answer) {
        case (.move(let region, _, _), .done): return done(.region(GroupID(region)))
        case (.merge(let border), .done): return done(.merged(at: border))
        case (.remove, .done), (.undrain, .done), (.setEmptying, .done): return done(.stores())
        case (.quotas, .quotas(let quotas)): return done(.complete(.quotas(quotas)))
        case (.moves, .overview(let overview)): return done(.complete(.moves(overview)))
        case (.settings(let change, let rest), .settings(let settings)):
            let rest = rest.adding(settings, hasChanged: !change.isEmpty)
            return done(.complete(.settings(then: rest)))
        case (.settings(let change, let rest), _) where change.isEmpty:
            let known = view.cluster.map { rest.adding($0.settings, hasChanged: false) }
            return done(.complete(.settings(then: known ?? rest)))
        case (.join(let address, _, _), .joined(let store)):
            return [.learn(store, address: address)] + done(.joined(store))
        case _ where view.isActive: break
        // If the activation has begun meanwhile, the shard refuses the change.
        case (.join(let address, let nonce, _), .notActive),
            (.join(let address, let nonce, _), .unanswered):
            return try join(address, nonce, call.asker, view, at: now)
        // No store is being emptied before the activation.
        case (_, .notActive), (_, .unanswered):
            if case .setEmptying(_, false) = call.request { return done(.stores()) }
        default: break
        }
        throw answer.problem(of: call.request)
    }
}
