/// Validates changes of the cluster's stores, assigns store ids, and tracks the waiting requests.
///
/// One change runs at a time; a second one is refused and can be retried. A change completes even
/// if its client has left. A stopping node also transfers its leadership here, and retries while
/// the obstacle is temporary.
package import API
package import Base
internal import Raft
package import Replication

package struct StoreChanges: Sendable {
    /// The request that waits for a result.
    package struct Asker: Hashable, Sendable {
        package var core: Int
        package var token: ScrapeToken

        package init(core: Int, token: ScrapeToken) {
            self.core = core
            self.token = token
        }
    }

    /// The state of the cluster when a change is requested.
    package struct View: Sendable {
        package var own: StoreID
        package var ownAddress: String?
        package var status: GroupStatus
        package var table: StoreTable
        /// The known addresses of members.
        package var addresses: [StoreID: String]
        /// Stores that have connected since this one started, and therefore know their ids.
        package var called: Set<StoreID>
        /// Unreachable members.
        package var absent: Set<StoreID>

        package init(
            own: StoreID, ownAddress: String?, status: GroupStatus, table: StoreTable,
            addresses: [StoreID: String], called: Set<StoreID> = [], absent: Set<StoreID> = []
        ) {
            self.own = own
            self.ownAddress = ownAddress
            self.status = status
            self.table = table
            self.addresses = addresses
            self.called = called
            self.absent = absent
        }
    }

    package enum Change: Hashable, Sendable {
        case join(address: String, nonce: String?)
        case remove(StoreID)
        case drain(StoreID)
        /// For this change and the next, `View.status` describes the named region.
        case transfer(region: UInt64, to: StoreID)
        case split(region: UInt64, border: Key)
    }

    package enum Event: Sendable {
        case asked(Change, Asker, View)
        /// The shard reports the result of a change.
        case told(GroupChangeID, GroupChangeResult)
        /// A drain of this store in an active cluster, where it may lack region 1.
        case drains(StoreID, Asker)
        /// The node is stopping. nil: the cluster is active, so the store may lead any region.
        case ends(GroupStatus?)
        case deadlineReached
    }

    package enum Effect: Hashable, Sendable {
        /// Pass the change to the shard, which proposes the table first.
        case change(GroupID, GroupChangeID, GroupChange, StoreTable?)
        case learn(StoreID, address: String)
        /// Forget the address of a removed store.
        case forget(StoreID)
        /// `about`: the store that the answer is about; nil: the region.
        case done(Asker, about: StoreID?)
        case refused(Asker, Problem)
        /// The leadership transfer before a stop has ended.
        case yielded
    }

    struct Waiting: Sendable {
        var change: GroupChange
        var asker: Asker
        var store: StoreID?
        /// The address of a joining store.
        var address: String?
        var removes: StoreID?
        /// The problem to report after success, if this change only prepares the requested one.
        var then: Problem?
        var own: StoreID
        var addresses: [StoreID: String]
    }

    private struct Yield: Sendable {
        var id: GroupChangeID
        var group: GroupID
        var until: Instant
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

    package mutating func step(
        _ event: Event, at now: Instant, into effects: inout [Effect]
    ) {
        switch event {
        case .asked(let change, let asker, let view):
            do throws(Problem) {
                try begin(change, asker, view, at: now, into: &effects)
            } catch {
                effects.append(.refused(asker, error))
            }
        case .drains(let store, let asker):
            guard waiting.isEmpty else { return effects.append(.refused(asker, Self.inProgress)) }
            let id = nextID()
            waiting[id] = Waiting(
                change: .yield, asker: asker, store: store, own: store, addresses: [:])
            effects.append(.change(.first, id, .yield, nil))
        case .told(let id, let result): told(id, result, at: now, into: &effects)
        case .ends(let status): end(status, at: now, into: &effects)
        case .deadlineReached: yieldAgain(at: now, into: &effects)
        }
    }

    // MARK: Validation

    private mutating func begin(
        _ change: Change, _ asker: Asker, _ view: View, at now: Instant,
        into effects: inout [Effect]
    ) throws(Problem) {
        switch change {
        case .join(let address, let nonce):
            try mayChange(view)
            if let store = known(nonce, view) {
                effects += [.learn(store, address: address), .done(asker, about: store)]
                return
            }
            switch vacated.former(at: address, view, at: now) {
            case .noMember: break
            case .mayCome(let store):
                throw Problem(
                    .changeInProgress,
                    "Store \(store) was at \(address). Ask again: if it stays away for "
                        + "\(Limits.storeGoneAfter.text), it is removed.")
            case .isGone(let store):
                let then = Problem(
                    .changeInProgress,
                    "Store \(store), which was at \(address), is removed. Ask again.")
                return remove(store, for: asker, view, then: then, into: &effects)
            }
            try mayJoin(view.status)
            let greatest = view.status.membership.everyone.map(\.store.number).max() ?? 0
            let store = StoreID(max(view.table.next, greatest + 1))
            var table = view.table
            table.next = store.number + 1
            if let address = view.ownAddress { table[view.own] = address }
            guard table[view.own] != nil else { throw Self.hasNoAddress(view.own) }
            table.add(store, at: address, nonce: nonce)
            ask(.add(store), table, about: store, at: address, for: asker, view, into: &effects)
        case .remove(let store):
            try mayChange(view)
            try mustBeMember(store, view)
            guard store != view.own else { throw Self.removesItself(view) }
            try mustLeaveMajority(without: store, view)
            remove(store, for: asker, view, into: &effects)
        case .drain(let store):
            try mustBeMember(store, view)
            guard store == view.own else {
                throw Self.yieldsByItself(store, at: view.addresses[store])
            }
            try mustBeAlone()
            ask(.yield, nil, about: view.own, for: asker, view, into: &effects)
        case .split(let region, let key):
            try mayChange(region: region, view)
            ask(.split(border: key), nil, about: nil, for: asker, view, into: &effects)
        case .transfer(let region, let store):
            try mayChange(region: region, view)
            if view.status.membership.number > 0, view.table[store] != nil,
                view.status.membership.member(on: store) == nil
            {
                throw Self.hasNoReplica(store, of: view.status)
            }
            try mustBeMember(store, view)
            ask(.transfer(to: store), nil, about: nil, for: asker, view, into: &effects)
        }
    }

    /// The id that an earlier attempt of this join received. Voters and stores that have connected
    /// are excluded: they have a data directory, and the joining store has none.
    private func known(_ nonce: String?, _ view: View) -> StoreID? {
        guard let nonce, let store = view.table.store(withNonce: nonce),
            view.status.membership.learners.contains(where: { $0.store == store }),
            !view.called.contains(store)
        else { return nil }
        return store
    }

    private mutating func remove(
        _ store: StoreID, for asker: Asker, _ view: View, then: Problem? = nil,
        into effects: inout [Effect]
    ) {
        var table = view.table
        table[store] = nil
        ask(
            .remove(store), table, about: view.own, for: asker, view, then: then, into: &effects)
    }

    private mutating func ask(
        _ change: GroupChange, _ table: StoreTable?, about store: StoreID?,
        at address: String? = nil, for asker: Asker, _ view: View, then: Problem? = nil,
        into effects: inout [Effect]
    ) {
        let id = nextID()
        var removes: StoreID?
        if case .remove(let store) = change { removes = store }
        waiting[id] = Waiting(
            change: change, asker: asker, store: store, address: address, removes: removes,
            then: then,
            own: view.own,
            addresses: view.addresses)
        effects.append(.change(view.status.group, id, change, table))
    }

    private mutating func nextID() -> GroupChangeID {
        lastID += 1
        return GroupChangeID(lastID)
    }

    private func mayChange(_ view: View) throws(Problem) {
        guard view.status.isServing else {
            throw Self.elsewhere(view.status.leader?.store, view.own, view.addresses)
        }
        try mustBeAlone()
    }

    private func mayChange(region: UInt64, _ view: View) throws(Problem) {
        guard region == view.status.group.number else {
            throw Problem(.regionNotFound, "There is no region \(region).")
        }
        try mayChange(view)
    }

    private func mustBeAlone() throws(Problem) {
        guard waiting.isEmpty else { throw Self.inProgress }
    }

    private func mustBeMember(_ store: StoreID, _ view: View) throws(Problem) {
        guard view.status.membership.everyone.contains(where: { $0.store == store }) else {
            throw Self.notFound(store, in: view.table)
        }
    }

    /// Refuses a removal that leaves no reachable majority; it could neither commit nor be undone.
    private func mustLeaveMajority(without store: StoreID, _ view: View) throws(Problem) {
        let membership = view.status.membership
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

    private func mayJoin(_ status: GroupStatus) throws(Problem) {
        let learners = status.membership.learners.map(\.store.number).sorted()
        guard learners.count >= Limits.storesJoining else { return }
        let names = learners.map(String.init).joined(separator: " and ")
        throw Problem(
            .storesJoining,
            "Stores \(names) have joined and lack entries yet. Start them, or remove those that "
                + "never will (DELETE /v1/stores/\(learners[0])).")
    }

    // MARK: Results

    private mutating func told(
        _ id: GroupChangeID, _ result: GroupChangeResult, at now: Instant,
        into effects: inout [Effect]
    ) {
        if yield?.id == id { return yielded(result, at: now, into: &effects) }
        guard let change = waiting.removeValue(forKey: id) else { return }
        if let problem = Self.problem(result, change) {
            effects.append(.refused(change.asker, problem))
        } else {
            if let store = change.removes { effects.append(.forget(store)) }
            if let store = change.store, let address = change.address {
                effects.append(.learn(store, address: address))
            }
            effects.append(
                change.then.map { .refused(change.asker, $0) }
                    ?? .done(change.asker, about: change.store))
        }
    }

    // MARK: Stopping

    private mutating func end(
        _ status: GroupStatus?, at now: Instant, into effects: inout [Effect]
    ) {
        guard status.map(Self.canYield) ?? true else { return effects.append(.yielded) }
        let id = nextID()
        let group = status?.group ?? .first
        yield = Yield(id: id, group: group, until: now + Limits.leaderYields)
        effects.append(.change(group, id, .yield, nil))
    }

    private static func canYield(_ status: GroupStatus) -> Bool {
        // After a split, a follower of region 1 may lead other regions.
        (status.role == .leader || status.region != .whole)
            && status.membership.everyone.contains {
                $0 != status.replica && status.membership.isVoter($0)
            }
    }

    private mutating func yielded(
        _ result: GroupChangeResult, at now: Instant, into effects: inout [Effect]
    ) {
        switch result {
        case .underWay, .overloaded, .timedOut, .impossible:
            yield?.again = now + Self.yieldsAgain
        case .done, .notLeader, .unknown:
            yield = nil
            effects.append(.yielded)
        }
    }

    private mutating func yieldAgain(at now: Instant, into effects: inout [Effect]) {
        guard let yield else { return }
        if yield.until <= now {
            self.yield = nil
            effects.append(.yielded)
        } else if let again = yield.again, again <= now {
            self.yield?.again = nil
            effects.append(.change(yield.group, yield.id, .yield, nil))
        }
    }
}
