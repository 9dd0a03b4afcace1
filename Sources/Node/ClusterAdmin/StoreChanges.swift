/// Decides the commands about stores, regions and moves: validates them, assigns store ids, and
/// passes each to a local leader or to the planner. The host collects the report for the response.
///
/// One local change runs at a time; a second one is refused and can be retried. A change completes
/// even if its client has left. A stopping node also transfers its leadership here, and retries
/// while the obstacle is temporary or the number of its leaders falls.
package import API
package import Base
package import Node
package import Placement
internal import Raft
package import Replication

package struct StoreChanges: Sendable {
    /// The request that waits for a result.
    package struct Asker: Hashable, Sendable {
        package var core: Int
        package var token: HostTicket
        package var timeout: Duration

        package init(
            core: Int, token: HostTicket, timeout: Duration = Limits.requestTimeoutDefault
        ) {
            self.timeout = timeout
            self.core = core
            self.token = token
        }
    }

    /// The state of the cluster when a change is requested.
    package struct View: Sendable {
        package var own: StoreID
        package var ownAddress: String?
        /// The local replica of region 1, or of the region that a split or a transfer names.
        package var status: GroupStatus?
        /// nil while every store has every region.
        package var cluster: ClusterState?
        package var table: StoreTable
        /// The known addresses of stores.
        package var addresses: [StoreID: String] = [:]
        /// Stores that have connected since this one started, and therefore know their ids.
        package var called: Set<StoreID> = []
        /// Unreachable members.
        package var absent: Set<StoreID> = []
        /// Whether the cluster has removed this store, or was recovered without it.
        package var isExcluded = false

        package init(own: StoreID, status: GroupStatus?, cluster: ClusterState?, table: StoreTable)
        {
            (self.own, self.status, self.cluster, self.table) = (own, status, cluster, table)
        }

        package var members: [StoreID] { membership.everyone.map(\.store) }
        var membership: Membership { status?.membership ?? Membership() }
        var isActive: Bool { cluster != nil }
    }

    package struct PlannerCall: Hashable, Sendable {
        package let request: AdminRequest
        package let wait: Duration
        let command: StoreCommand
        package let asker: Asker
    }

    /// The report with which a command succeeds.
    package enum Receipt: Hashable, Sendable {
        case stores(ifSafeToStop: StoreID? = nil)
        case joined(StoreID)
        case region(GroupID)
        case localRegion(GroupID)
        case halves(at: Key)
        case merged(at: Key)
        case complete(ClusterReport)
    }

    package enum Event: Sendable {
        case asked(StoreCommand, Asker, View)
        case answered(PlannerCall, AdminAnswer, View)
        /// The shard reports the result of a change.
        case told(GroupChangeID, GroupChangeResult)
        /// The node is stopping.
        case ends(GroupStatus?, ClusterState?)
        /// The number of regions that the store leads, reported after `ends` and before a deadline.
        case leads(Int)
        case deadlineReached
    }

    package enum Effect: Hashable, Sendable {
        /// Pass the change to the shard, which proposes the table first.
        case change(GroupID, GroupChangeID, GroupChange, StoreTable?)
        /// Pass the request to the shard, and report `answered`.
        case call(PlannerCall)
        /// Tell the shard that its drain has ended.
        case undrain
        case learn(StoreID, address: String)
        /// Forget the address of a removed store.
        case forget(StoreID)
        case done(Asker, Receipt)
        case refused(Asker, Problem)
        /// Refuse with the leader of this region, which has no local replica.
        case refer(Asker, to: GroupID)
        /// The leadership transfer before a stop has ended.
        case yielded
    }

    struct Waiting: Sendable {
        var change: GroupChange
        var asker: Asker
        var view: View
        var success: [Effect]
    }

    private struct Yield: Sendable {
        var id: GroupChangeID
        var until: Instant
        /// No progress extends `until` beyond this time.
        let latest: Instant
        /// The least number of regions that the store has led so far.
        var leaderCount = Int.max
        /// When to retry; nil while the shard works on the transfer.
        var again: Instant?
    }

    private var lastID: UInt64 = 0
    private var waiting: [GroupChangeID: Waiting] = [:]
    private var yield: Yield?
    private var vacated = VacatedPlaces()

    /// The retry interval of a yield. Its obstacles, another change or a lagging target, are brief.
    private static let yieldsAgain = Duration.milliseconds(50)

    package init() {}

    package var nextDeadline: Instant? { yield.map { min($0.until, $0.again ?? $0.until) } }

    package mutating func step(_ event: Event, at now: Instant) -> [Effect] {
        switch event {
        case .asked(let command, let asker, let view):
            do { return try route(command, asker, view, at: now) } catch {
                return [.refused(asker, error)]
            }
        case .answered(let call, let answer, let view):
            do { return try follow(answer, to: call, view, at: now) } catch {
                return [.refused(call.asker, error)]
            }
        case .told(let id, let result):
            if yield?.id == id { return yielded(result, at: now) }
            guard let change = waiting.removeValue(forKey: id) else { return [] }
            guard let problem = Self.problem(result, change) else { return change.success }
            return [.refused(change.asker, problem)]
        case .ends(let status, let cluster):
            let hasSuccessor = cluster.map { $0.stores.count > 1 } ?? status.map(Self.canYield)
            guard hasSuccessor == true else { return [.yielded] }
            let id = nextID()
            yield = Yield(
                id: id, until: now + Limits.leaderYields, latest: now + Limits.leaderYieldsMax)
            return [.change(.first, id, .stop, nil)]
        case .leads(let count):
            guard let old = yield, count < old.leaderCount else { return [] }
            yield?.leaderCount = count
            yield?.until = min(now + Limits.leaderYields, old.latest)
            return []
        case .deadlineReached: return yieldAgain(at: now)
        }
    }

    // MARK: Local changes

    /// A new store is added to the table, becomes a learner, and votes when it has all data.
    mutating func join(
        _ address: String, _ nonce: String?, _ asker: Asker, _ view: View, at now: Instant
    ) throws(Problem) -> [Effect] {
        func admit(_ store: StoreID) -> [Effect] {
            [.learn(store, address: address), .done(asker, .joined(store))]
        }
        try mayChange(view)
        if let store = known(nonce, view) { return admit(store) }
        var table = view.table
        switch vacated.former(at: address, view, at: now) {
        case .noMember: break
        case .mayCome(let store):
            throw Problem(
                .changeInProgress,
                "Store \(store) was at \(address). Ask again: if it stays away for "
                    + "\(Limits.storeGoneAfter.text), it is removed.")
        case .isGone(let store):
            let again = Problem(
                .changeInProgress,
                "Store \(store), which was at \(address), is removed. Ask again.")
            table[store] = nil
            return ask(
                .remove(store), table, asker, view, then: [.forget(store), .refused(asker, again)])
        }
        try mayJoin(view)
        let store = StoreID(max(table.next, (view.members.max()?.number ?? 0) + 1))
        table.next = store.number + 1
        if let address = view.ownAddress { table[view.own] = address }
        guard table[view.own] != nil else { throw Self.hasNoAddress(view.own) }
        table.add(store, at: address, nonce: nonce)
        return ask(.add(store), table, asker, view, then: admit(store))
    }

    mutating func remove(_ id: StoreID, _ asker: Asker, _ view: View) throws(Problem) -> [Effect] {
        try mayChange(view)
        try mustBeMember(id, view)
        guard id != view.own else { throw Self.removesItself(view) }
        try mustLeaveMajority(without: id, view)
        var table = view.table
        table[id] = nil
        return ask(.remove(id), table, asker, view, then: [.forget(id), .done(asker, .stores())])
    }

    mutating func drain(_ id: StoreID, _ asker: Asker, _ view: View) throws(Problem) -> [Effect] {
        if view.isActive { try mustBeListed(id, view) } else { try mustBeMember(id, view) }
        guard id == view.own else { throw Self.yieldsByItself(id, at: view.addresses[id]) }
        try mustBeAlone()
        return ask(.yield, nil, asker, view, then: [.done(asker, .stores())])
    }

    mutating func split(
        _ region: RegionDescriptor, at key: Key, _ asker: Asker, _ view: View
    ) throws(Problem) -> [Effect] {
        // Ranges only shrink, so this refusal is also right on a store that lags.
        guard region.range.contains(key) else {
            throw Problem(
                .wrongRegion,
                "The key is not in region \(region.route.region). Nothing was done. "
                    + "GET /v1/regions?key=KEY&space=SPACE returns its region.")
        }
        try mayChange(view)
        return ask(.split(border: key), nil, asker, view, then: [.done(asker, .halves(at: key))])
    }

    mutating func transfer(
        _ status: GroupStatus, to store: StoreID, _ asker: Asker, _ view: View
    ) throws(Problem) -> [Effect] {
        try mayChange(view)
        if status.membership.number > 0, view.table[store] != nil, !view.members.contains(store) {
            throw Self.hasNoReplica(store, of: status)
        }
        try mustBeMember(store, view)
        let done = Effect.done(asker, .localRegion(status.group))
        return ask(.transfer(to: store), nil, asker, view, then: [done])
    }

    /// The id that an earlier attempt of this join received. Voters and stores that have connected
    /// are excluded: they have a data directory, and the joining store has none.
    private func known(_ nonce: String?, _ view: View) -> StoreID? {
        guard let nonce, let store = view.table.store(withNonce: nonce),
            view.membership.learners.contains(where: { $0.store == store }),
            !view.called.contains(store)
        else { return nil }
        return store
    }

    private mutating func ask(
        _ change: GroupChange, _ table: StoreTable?, _ asker: Asker, _ view: View, then: [Effect]
    ) -> [Effect] {
        let id = nextID()
        waiting[id] = Waiting(change: change, asker: asker, view: view, success: then)
        return [.change(view.status?.group ?? .first, id, change, table)]
    }

    private mutating func nextID() -> GroupChangeID {
        lastID += 1
        return GroupChangeID(lastID)
    }

    // MARK: Validation

    private func mayChange(_ view: View) throws(Problem) {
        guard let status = view.status else { throw Self.stopping }
        guard status.isServing else {
            throw Self.elsewhere(status.leader?.store, view.own, view.addresses)
        }
        try mustBeAlone()
    }

    private func mustBeAlone() throws(Problem) {
        guard waiting.isEmpty else { throw Self.inProgress }
    }

    private func mustBeMember(_ store: StoreID, _ view: View) throws(Problem) {
        guard view.status != nil else { throw Self.stopping }
        guard view.members.contains(store) else { throw Self.notFound(store, in: view.table) }
    }

    func mustBeListed(_ id: StoreID, _ view: View) throws(Problem) {
        if id != view.own, view.table[id] == nil { throw Self.notFound(id, in: view.table) }
    }

    /// Refuses a removal that leaves no reachable majority; it could neither commit nor be undone.
    private func mustLeaveMajority(without store: StoreID, _ view: View) throws(Problem) {
        let membership = view.membership
        let voters = membership.everyone.filter { membership.isVoter($0) }.map(\.store)
        let rest = voters.filter { $0 != store }
        let absent = rest.filter { view.absent.contains($0) }.map(\.number).sorted()
        guard rest.count < voters.count, 2 * absent.count >= rest.count else { return }
        let names = absent.map(String.init).joined(separator: " and ")
        throw Problem(
            .membershipConflict,
            "Without store \(store) too few would be left that can be reached, and nothing could "
                + "be written. Start store \(names), or remove that first "
                + "(martlet stores --remove \(absent[0])).")
    }

    private func mayJoin(_ view: View) throws(Problem) {
        let learners = view.membership.learners.map(\.store.number).sorted()
        guard learners.count >= Limits.storesJoining else { return }
        let names = learners.map(String.init).joined(separator: " and ")
        throw Problem(
            .storesJoining,
            "Stores \(names) have joined and lack entries yet. Start them, or remove those that "
                + "never will (DELETE /v1/stores/\(learners[0])).")
    }

    // MARK: Stopping

    private static func canYield(_ status: GroupStatus) -> Bool {
        // After a split, a follower of region 1 may lead other regions.
        (status.role == .leader || status.region != .whole)
            && status.membership.everyone.contains {
                $0 != status.replica && status.membership.isVoter($0)
            }
    }

    private mutating func yielded(_ result: GroupChangeResult, at now: Instant) -> [Effect] {
        switch result {
        case .underWay, .overloaded, .timedOut, .impossible: yield?.again = now + Self.yieldsAgain
        case .done, .notLeader, .unknown, .preparing: yield = nil
        }
        return yield == nil ? [.yielded] : []
    }

    private mutating func yieldAgain(at now: Instant) -> [Effect] {
        guard let yield, let due = nextDeadline, due <= now else { return [] }
        if now < yield.until { self.yield?.again = nil } else { self.yield = nil }
        return [self.yield == nil ? .yielded : .change(.first, yield.id, .stop, nil)]
    }
}
