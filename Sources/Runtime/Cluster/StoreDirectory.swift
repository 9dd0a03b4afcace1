/// Carries out the commands about stores, regions and moves, on the event loop of core 0.
///
/// While every store has every region, the leader of region 1 changes the stores one at a time
/// (`StoreChanges`): a new store is added to the table of stores, becomes a learner, and votes when
/// it has all data. In an active cluster any store passes these commands to the planner. Splits,
/// transfers and drains stay with the store that leads.
internal import API
internal import Base
internal import Failpoints
internal import Injection
internal import Logging
internal import NIOCore
internal import Node
internal import Peers
internal import Placement
internal import Raft
internal import Replication
internal import RocksStorage

/// `@unchecked Sendable`: all variables are used only on the event loop of `peers`.
final class StoreDirectory: @unchecked Sendable {
    private let peers: PeerHub
    private let switchboard: Switchboard
    private let planner: AdminCaller
    private let reader: ClusterReader
    private let meter: SizeMeter
    private let surveyor: Surveyor
    private var changes = StoreChanges()
    /// The changes that have no answer yet.
    private var pending: [StoreChanges.Asker: StoreCommand] = [:]
    private var timer: Scheduled<Void>?
    private var ending: EventLoopPromise<Void>?

    init(
        identity: StoreIdentity, applied: AppliedStores, peers: PeerHub,
        switchboard: Switchboard, meter: SizeMeter
    ) {
        self.meter = meter
        self.peers = peers
        self.switchboard = switchboard
        planner = AdminCaller(peers)
        reader = ClusterReader(identity: identity, applied: applied, peers: peers, planner: planner)
        surveyor = Surveyor(reader, meter: meter)
    }

    private typealias Asker = StoreChanges.Asker

    private var failpoints: FailpointRegistry { peers.settings.failpoints }
    private var own: StoreID { reader.own }
    private var isActive: Bool { reader.state != nil }

    /// Executes a command. Can be called from any core, but not within a step of its units.
    func perform(_ command: StoreCommand, core: Int, _ token: ScrapeToken) {
        let asker = Asker(core: core, token: token)
        peers.loop.execute {
            self.answerFailure(asker) { () throws(Problem) in try self.begin(command, asker) }
        }
    }

    func watchJoining(_ output: AsyncStream<JoinProgress>.Continuation) {
        peers.later { [reader] _ in JoinWatch(reader: reader, output: output).look() }
    }

    private func answer(_ result: Result<ClusterReport, Problem>, _ asker: Asker) {
        let isOfChange = pending.removeValue(forKey: asker) != nil
        if isOfChange, failpoints.reached(.changeAnswer) != nil { return }
        switchboard.post(asker.core, [Delivery(to: .gateway, .stores(asker.token, result))])
    }

    private func reply(to asker: Asker) -> ClusterReader.Reply { { self.answer($0, asker) } }

    private func answerFailure(_ asker: Asker, of body: () throws(Problem) -> Void) {
        do throws(Problem) {
            try body()
        } catch {
            answer(.failure(error), asker)
        }
    }

    private func begin(_ command: StoreCommand, _ asker: Asker) throws(Problem) {
        guard !switchboard.all.isEmpty else { throw ClusterReader.stopping }
        if case .join(_, _, let shown) = command { try mayAsk(shown) }
        if command.changes { pending[asker] = command }
        switch command {
        case .list(isBare: true) where !isActive: reader.stores(about: own, reply(to: asker))
        case .list: listStores(asker)
        case .mayStop(let store):
            try mustBeListed(store)
            listStores(asker, ifSafeToStop: store)
        case .regions(let query): listRegions(query, asker)
        case .region(let region): reader.region(GroupID(region), reply(to: asker))
        case .moves: listMoves(asker)
        case .load(let count): try surveyor.load(keyCount: count, reply(to: asker))
        case .sizes(let query): try surveyor.sizes(query, reply(to: asker))
        case .settings(let change, let rest): configure(change, then: rest, asker)
        case .split(let region, let key):
            change(GroupID(region), .split(region: region, border: key), asker)
        case .transfer(let region, let store):
            change(GroupID(region), .transfer(region: region, to: store), asker)
        case .move(let region, let from, let to):
            carryOut(.move(GroupID(region), from: from, to: to), asker) { [self] in
                reader.region(GroupID(region), reply(to: asker))
            }
        case .merge(let border):
            carryOut(.merge(border: border), asker) { [self] in
                reader.regions(.key(border), reply(to: asker))
            }
        case .join(let address, let nonce, _): try join(address, nonce, asker)
        case .remove(let store):
            guard isActive else { return try changeMembers(.remove(store), asker) }
            let table = try reader.readTable()
            guard !table.hasRemoved(store) else { throw StoreChanges.notFound(store, in: table) }
            carryOut(.remove(store), asker) { [self] in listStores(asker) }
        case .drain(let store):
            guard isActive else { return try changeMembers(.drain(store), asker) }
            try mustBeOwn(store)
            step(.drains(own, asker))
        case .undrain(let store):
            // Only the emptying is recorded in the cluster. A drain is in its store's memory.
            if !isActive { try mustBeOwn(store) }
            if store == own { switchboard.post(0, [Delivery(to: .shard, .placement(.undrained))]) }
            setEmptying(store, false, asker)
        case .setEmptying(let store, let isEmptying):
            if !isActive { try mustBeListed(store) }
            setEmptying(store, isEmptying, asker)
        }
    }

    private func listStores(_ asker: Asker, ifSafeToStop store: StoreID? = nil) {
        reader.stores(about: own) { [self] result in
            guard case .success(.stores(let report)) = result else { return answer(result, asker) }
            surveyor.countCopies { [self] copies in
                var report = report
                let planned = report.overview.map {
                    ($0.toleratedFailures, $0.regionsLackingReplicas)
                }
                guard let core = switchboard.all.first else { return }
                report.health = core.inspect { $0.health(by: copies, planned: planned) }
                if let store, let objection = report.health?.objection(toStopping: store) {
                    return answer(.failure(Problem(.storeNeeded, objection)), asker)
                }
                answer(.success(.stores(report)), asker)
            }
        }
    }

    private func listRegions(_ query: RegionQuery, _ asker: Asker) {
        reader.regions(query) { [self] result in
            guard case .success(.regions(let reports, let next, let isPartial)) = result else {
                return answer(result, asker)
            }
            meter.complete(reports) {
                self.answer(.success(.regions($0, next: next, isPartial: isPartial)), asker)
            }
        }
    }

    /// Checks the certificate of a joining store, because it will receive stored data.
    private func mayAsk(_ shown: ShownCertificate) throws(Problem) {
        guard let fault = peers.settings.trust.fault(of: .init(shown)) else { return }
        peers.note(refusal: fault)
        throw fault.problem
    }

    private func mustBeListed(_ store: StoreID) throws(Problem) {
        let table = try reader.readTable()
        if store != own, table[store] == nil { throw StoreChanges.notFound(store, in: table) }
    }

    private func mustBeOwn(_ store: StoreID) throws(Problem) {
        guard store != own else { return }
        try mustBeListed(store)
        throw StoreChanges.yieldsByItself(store, at: reader.address(of: store))
    }

    // MARK: Through the planner

    /// The answer to a `PlacementEvent.asked`; called on the event loop of core 0.
    func answered(_ number: UInt64, _ answer: AdminAnswer) {
        peers.loop.execute { self.planner.answered(number, answer) }
    }

    private func carryOut(
        _ request: AdminRequest, _ asker: Asker, then report: @escaping @Sendable () -> Void
    ) {
        planner.ask(request, wait: Limits.adminChangeWait) { [self] result in
            result == .done ? report() : answer(.failure(result.problem(of: request)), asker)
        }
    }

    private func setEmptying(_ store: StoreID, _ isEmptying: Bool, _ asker: Asker) {
        let request = AdminRequest.setEmptying(store, isEmptying)
        planner.ask(request, wait: Limits.adminChangeWait) { [self] result in
            switch result {
            case .done: break
            // No store is being emptied before the activation.
            case .notActive, .refused(.outdated, _), .unanswered:
                guard isEmptying || isActive else { break }
                fallthrough
            default: return answer(.failure(result.problem(of: request)), asker)
            }
            listStores(asker)
        }
    }

    private func listMoves(_ asker: Asker) {
        guard isActive else { return answer(.success(.moves(nil)), asker) }
        planner.ask(.overview, wait: Limits.adminElectionWait) { [self] result in
            guard case .overview(let overview) = result else {
                return answer(.failure(result.problem(of: .overview)), asker)
            }
            answer(.success(.moves(overview)), asker)
        }
    }

    private func configure(
        _ change: PlacementSettings.Change, then rest: CommandRequest, _ asker: Asker
    ) {
        let wait = change.isEmpty ? Limits.adminElectionWait : Limits.adminChangeWait
        planner.ask(.configure(change), wait: wait) { [self] result in
            var request = rest
            if case .settings(let settings) = result {
                request = rest.adding(settings, hasChanged: !change.isEmpty)
            } else if !change.isEmpty {
                return answer(.failure(result.problem(of: .configure(change))), asker)
            } else if let state = reader.state {
                request = rest.adding(state.settings, hasChanged: false)
            }
            answer(.success(.settings(then: request)), asker)
        }
    }

    private func join(_ address: String, _ nonce: String?, _ asker: Asker) throws(Problem) {
        let change = StoreChanges.Change.join(address: address, nonce: nonce)
        // The first join also records the address of the founder, which the planner does not know.
        let isRecorded = try reader.readTable()[own] != nil
        guard isActive || switchboard.all.first?.groupStatus?.isServing == true && isRecorded else {
            return try changeMembers(change, asker)
        }
        let request = AdminRequest.join(address: address, nonce: nonce)
        planner.ask(request, wait: Limits.adminBriefWait) { [self] result in
            answerFailure(asker) { () throws(Problem) in
                if case .joined(let store) = result {
                    execute(.learn(store, address: address))
                    return reader.stores(about: store, reply(to: asker))
                }
                // If the activation has begun meanwhile, the shard refuses the change.
                guard !isActive, result == .notActive || result == .unanswered else {
                    throw result.problem(of: request)
                }
                try changeMembers(change, asker)
            }
        }
    }

    // MARK: Through the local leader

    private func changeMembers(_ change: StoreChanges.Change, _ asker: Asker) throws(Problem) {
        guard let status = switchboard.all.first?.groupStatus else { throw ClusterReader.stopping }
        step(.asked(change, asker, try view(status)))
    }

    private func change(_ group: GroupID, _ change: StoreChanges.Change, _ asker: Asker) {
        InspectedRegion.collect([group], on: peers) { [self] found in
            answerFailure(asker) { () throws(Problem) in
                guard let status = found.first?.status else { return refer(asker, to: group) }
                if case .split(_, let key) = change { try mustContain(key, status.region) }
                step(.asked(change, asker, try view(status)))
            }
        }
    }

    /// Names the leader of a region that has no local replica.
    private func refer(_ asker: Asker, to group: GroupID) {
        reader.region(group) { [self] result in
            guard case .success(.region(let region)) = result else { return answer(result, asker) }
            var addresses: [StoreID: String] = [:]
            if let leader = region.leader { addresses[leader] = reader.address(of: leader) }
            answer(.failure(StoreChanges.elsewhere(region.leader, own, addresses)), asker)
        }
    }

    /// Ranges only shrink, so this refusal is also right on a store that lags.
    private func mustContain(_ key: Key, _ region: RegionDescriptor) throws(Problem) {
        guard !region.range.contains(key) else { return }
        throw Problem(
            .wrongRegion,
            "The key is not in region \(region.route.region). Nothing was done. "
                + "GET /v1/regions?key=KEY&space=SPACE returns its region.")
    }

    private func view(_ status: GroupStatus) throws(Problem) -> StoreChanges.View {
        let table = try reader.readTable()
        let members = status.membership.everyone.map(\.store)
        var addresses: [StoreID: String] = [:]
        for store in members {
            addresses[store] = peers.addresses.address(of: store) ?? table[store]
        }
        return StoreChanges.View(
            own: own, ownAddress: peers.ownAddress, status: status, table: table,
            addresses: addresses, called: peers.table.called,
            absent: Set(members.filter { !reader.reaches($0) }))
    }

    private func step(_ event: StoreChanges.Event) {
        var effects: [StoreChanges.Effect] = []
        changes.step(event, at: Clocks.monotonic(), into: &effects)
        for effect in effects { execute(effect) }
        timer?.cancel()
        timer = changes.nextDeadline.map {
            peers.loop.schedule(at: $0) { self.step(.deadlineReached) }
        }
    }

    private func execute(_ effect: StoreChanges.Effect) {
        switch effect {
        case .change(let group, let id, let change, let table):
            if let fault = failpoints.reached(.changeBegin) {
                return changed(id, GroupChangeResult(injected: fault))
            }
            switchboard.post(0, [Delivery(to: .shard, .change(group, id, change, table))])
        case .learn(let store, let address): peers.addresses.learn(store, address)
        case .forget(let store):
            peers.logger.notice(
                "a store was removed from the cluster",
                metadata: [
                    "event": "store_forgotten", "store": "\(store)",
                    "address": "\(peers.addresses.address(of: store) ?? "unknown")",
                ])
            peers.forget(store)
        case .done(let asker, let store): reportChange(to: asker, about: store ?? own)
        case .refused(let asker, let problem): answer(.failure(problem), asker)
        case .yielded:
            ending?.succeed()
            ending = nil
        }
    }

    /// The result of a change from the shard; called on the event loop of core 0.
    func changed(_ id: GroupChangeID, _ result: GroupChangeResult) {
        peers.loop.execute { self.step(.told(id, result)) }
    }

    private func reportChange(to asker: Asker, about store: StoreID) {
        guard !switchboard.all.isEmpty else {
            let problem = Problem(.outcomeUnknown, "It was done, and this node is stopping.")
            return answer(.failure(problem), asker)
        }
        switch pending[asker] {
        case .transfer(let region, _): reader.localRegion(GroupID(region), reply(to: asker))
        case .split(_, let key): reader.halves(at: key, reply(to: asker))
        case .join: reader.stores(about: store, reply(to: asker))
        default: listStores(asker)
        }
    }
}

// MARK: Shutdown

extension StoreDirectory {
    func isAlone() async throws -> Bool {
        try await peers.loop.submit {
            if let state = self.reader.state { return state.stores.count <= 1 }
            let status = self.switchboard.all.first?.groupStatus
            return status.map { $0.membership.everyone == [$0.replica] } ?? true
        }.get()
    }

    /// Transfers the leaderships to other stores, so that no election timeout is needed after the
    /// shutdown. Returns when this is done, impossible, or takes too long.
    func yield() async throws {
        try await peers.loop.flatSubmit { self.beginToYield() }.get()
    }

    private func beginToYield() -> EventLoopFuture<Void> {
        let status = switchboard.all.first?.groupStatus
        guard reader.state.map({ $0.stores.count > 1 }) ?? (status != nil) else {
            return peers.loop.makeSucceededVoidFuture()
        }
        if let ending { return ending.futureResult }
        let promise = peers.loop.makePromise(of: Void.self)
        ending = promise
        step(.ends(isActive ? nil : status))
        return promise.futureResult
    }
}
