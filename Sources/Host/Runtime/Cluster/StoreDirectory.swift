/// The host of `StoreChanges`, on the event loop of core 0: shows it the cluster, executes its
/// effects, and collects the reports for the responses.
internal import API
internal import Base
internal import ClusterAdmin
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
    let reader: ClusterReader
    let quotas: QuotaHost
    private let meter: SizeMeter
    private let surveyor: Surveyor
    private var changes = StoreChanges()
    /// The changes that have no answer yet.
    private var pending: Set<StoreChanges.Asker> = []
    private var callers: [UInt64: @Sendable (AdminAnswer) -> Void] = [:]
    private var lastNumber: UInt64 = 0
    private var timer: Scheduled<Void>?
    private var ending: EventLoopPromise<Void>?

    init(
        identity: StoreIdentity, applied: AppliedStores, peers: PeerHub,
        switchboard: Switchboard, meter: SizeMeter, restart: RestartCheck, scraper: Scraper
    ) {
        self.meter = meter
        self.peers = peers
        self.switchboard = switchboard
        reader = ClusterReader(identity: identity, applied: applied, peers: peers)
        surveyor = Surveyor(reader, meter: meter, restart: restart, scraper: scraper)
        quotas = QuotaHost(surveyor)
        reader.directory = self
    }

    private typealias Asker = StoreChanges.Asker

    private var failpoints: FailpointRegistry { peers.settings.failpoints }
    private var own: StoreID { reader.own }
    private var firstStatus: GroupStatus? { switchboard.all.first?.groupStatus }

    /// Executes a command. Can be called from any core, but not within a step of its units.
    func perform(_ command: StoreCommand, for asker: StoreChanges.Asker) {
        peers.loop.execute {
            self.answerFailure(asker) { () throws(Problem) in try self.begin(command, asker) }
        }
    }

    /// Asks the planner. Calls `done` once, unless the node stops first.
    func ask(
        _ request: AdminRequest, wait: Duration, done: @escaping @Sendable (AdminAnswer) -> Void
    ) {
        lastNumber += 1
        callers[lastNumber] = done
        let event = ShardEvent.placement(.asked(number: lastNumber, request, wait: wait))
        switchboard.post(0, [.shard(event)])
    }

    func answered(_ number: UInt64, _ answer: AdminAnswer) {
        peers.loop.execute { self.callers.removeValue(forKey: number)?(answer) }
    }

    func watchJoining(_ output: AsyncStream<JoinProgress>.Continuation) {
        peers.later { [reader] _ in JoinWatch(reader: reader, output: output).look() }
    }

    private func answer(_ result: Result<ClusterReport, Problem>, _ asker: Asker) {
        let isOfChange = pending.remove(asker) != nil
        if isOfChange, failpoints.reached(.changeAnswer) != nil { return }
        switchboard.post(asker.core, [.gateway(.stores(asker.token, result))])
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
        guard !switchboard.all.isEmpty else { throw StoreChanges.stopping }
        if case .join(_, _, let shown) = command { try mayAsk(shown) }
        if command.changes { pending.insert(asker) }
        switch command {
        case .list: listStores(asker)
        case .regions(let query): listRegions(query, asker)
        case .region(let region): reader.region(GroupID(region), reply(to: asker))
        case .load(let count): try surveyor.load(keyCount: count, reply(to: asker))
        case .sizes(let query): try surveyor.sizes(query, reply(to: asker))
        case .inquire(let inquiry, let store):
            try surveyor.inquire(inquiry, of: store, reply(to: asker))
        case .profile(let seconds):
            try surveyor.diagnosis.profiler.take(seconds: seconds) { [peers] result in
                peers.later { _ in self.answer(result, asker) }
            }
        case .split(let region, _), .transfer(let region, _):
            InspectedRegion.collect([GroupID(region)], on: peers) { found in
                self.step(for: asker, found.first?.status) { .asked(command, asker, $0) }
            }
        default: step(for: asker, firstStatus) { .asked(command, asker, $0) }
        }
    }

    private func listStores(_ asker: Asker, ifSafeToStop store: StoreID? = nil) {
        reader.stores(about: own) { [self] result in
            guard case .success(.stores(let report)) = result else { return answer(result, asker) }
            if let store { return surveyor.approveStop(of: store, with: report, reply(to: asker)) }
            surveyor.addHealth(to: report) { self.answer(.success(.stores($0)), asker) }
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

    /// Names the leader of a region that has no local replica.
    private func refer(_ asker: Asker, to group: GroupID) {
        reader.region(group) { [self] result in
            guard case .success(.region(let region)) = result else { return answer(result, asker) }
            var addresses: [StoreID: String] = [:]
            if let leader = region.leader { addresses[leader] = reader.address(of: leader) }
            answer(.failure(StoreChanges.elsewhere(region.leader, own, addresses)), asker)
        }
    }

    /// Takes a step with the present view of the cluster.
    private func step(
        for asker: Asker, _ status: GroupStatus?, _ event: (StoreChanges.View) -> StoreChanges.Event
    ) {
        answerFailure(asker) { () throws(Problem) in
            var view = StoreChanges.View(
                own: own, status: status, cluster: reader.state, table: try reader.readTable())
            for store in view.members + view.table.addresses.keys {
                view.addresses[store] = peers.addresses.address(of: store) ?? view.table[store]
            }
            (view.ownAddress, view.called) = (peers.ownAddress, peers.table.called)
            view.absent = Set(view.members.filter { !reader.reaches($0) })
            view.isExcluded = peers.wasRemoved || peers.isLeftBehind
            step(event(view))
        }
    }

    private func step(_ event: StoreChanges.Event) {
        for effect in changes.step(event, at: Clocks.monotonic()) { execute(effect) }
        timer?.cancel()
        timer = changes.nextDeadline.map {
            peers.loop.schedule(at: $0) {
                self.countLeaders()
                self.step(.deadlineReached)
            }
        }
    }

    private func execute(_ effect: StoreChanges.Effect) {
        switch effect {
        case .change(let group, let id, let change, let table):
            if let fault = failpoints.reached(.changeBegin) {
                return changed(id, GroupChangeResult(injected: fault))
            }
            switchboard.post(0, [.shard(.change(group, id, change, table))])
        case .call(let call):
            ask(call.request, wait: call.wait) { [self] answer in
                step(for: call.asker, firstStatus) { .answered(call, answer, $0) }
            }
        case .undrain:
            surveyor.callOffStop()
            switchboard.post(0, [.shard(.placement(.undrained))])
        case .learn(let store, let address): peers.addresses.learn(store, address)
        case .forget(let store):
            peers.logger.notice(
                "a store was removed from the cluster",
                metadata: [
                    "event": "store_forgotten", "store": "\(store)",
                    "address": "\(peers.addresses.address(of: store) ?? "unknown")",
                ])
            peers.forget(store)
        case .done(let asker, let receipt): collect(receipt, for: asker)
        case .refer(let asker, let group): refer(asker, to: group)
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

    private func collect(_ receipt: StoreChanges.Receipt, for asker: Asker) {
        switch receipt {
        case .stores(let store): listStores(asker, ifSafeToStop: store)
        case .joined(let store): reader.stores(about: store, reply(to: asker))
        case .region(let group): reader.region(group, reply(to: asker))
        case .localRegion(let group): reader.localRegion(group, reply(to: asker))
        case .halves(let key): reader.halves(at: key, reply(to: asker))
        case .merged(let key): reader.regions(.key(key), reply(to: asker))
        case .complete(let report): answer(.success(report), asker)
        }
    }
}

// MARK: Shutdown

extension StoreDirectory {
    func isAlone() async throws -> Bool {
        try await peers.loop.submit {
            if let state = self.reader.state { return state.stores.count <= 1 }
            return self.firstStatus.map { $0.membership.everyone == [$0.replica] } ?? true
        }.get()
    }

    /// Transfers the leaderships to other stores, so that no election timeout is needed after the
    /// shutdown. Returns when this is done, impossible, or takes too long.
    func yield() async throws {
        try await peers.loop.flatSubmit { self.beginToYield() }.get()
    }

    private func beginToYield() -> EventLoopFuture<Void> {
        if let ending { return ending.futureResult }
        let promise = peers.loop.makePromise(of: Void.self)
        ending = promise
        surveyor.note(.approved)
        step(.ends(firstStatus, reader.state))
        countLeaders()
        return promise.futureResult
    }

    private func countLeaders() {
        if let count = switchboard.all.first?.inspect({ $0.leaderCount }) { step(.leads(count)) }
    }
}
