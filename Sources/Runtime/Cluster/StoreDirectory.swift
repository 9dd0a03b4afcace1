/// Handles `/v1/stores` and `/v1/regions`: reports stores and regions from the view of this node
/// and, on a leader, changes them one at a time.
///
/// It runs on the event loop of core 0. A new store is added to the table of stores and then
/// becomes a learner. The leader makes it a voter when it has all data.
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
internal import Storage

/// `@unchecked Sendable`: all variables are used only on the event loop of `peers`.
final class StoreDirectory: @unchecked Sendable {
    private let identity: StoreIdentity
    private let applied: AppliedStores
    private let peers: PeerHub
    private let switchboard: Switchboard
    private var changes = StoreChanges()
    /// The changes that `changes` has not answered yet.
    private var pending: [StoreChanges.Asker: StoreChanges.Change] = [:]
    /// Who waits for the answer to a `PlacementEvent.asked`, by its number.
    private var questions: [UInt64: (AdminAnswer) -> Void] = [:]
    private var timer: Scheduled<Void>?
    private var ending: EventLoopPromise<Void>?

    init(
        identity: StoreIdentity, applied: AppliedStores, peers: PeerHub,
        switchboard: Switchboard
    ) {
        self.identity = identity
        self.applied = applied
        self.peers = peers
        self.switchboard = switchboard
    }

    private typealias Asker = StoreChanges.Asker

    private var failpoints: FailpointRegistry { peers.settings.failpoints }
    private var own: StoreID { StoreID(UInt32(clamping: identity.store)) }

    /// Executes a command. Can be called from any core, but not within a step of its units.
    func perform(_ command: StoreCommand, core: Int, _ token: ScrapeToken) {
        let asker = Asker(core: core, token: token)
        peers.loop.execute {
            self.answerFailure(asker) { () throws(Problem) in try self.begin(command, asker) }
        }
    }

    private func answer(_ result: Result<ClusterReport, Problem>, _ asker: Asker) {
        let isOfChange = pending.removeValue(forKey: asker) != nil
        if isOfChange, failpoints.reached(.changeAnswer) != nil { return }
        switchboard.post(asker.core, [Delivery(to: .gateway, .stores(asker.token, result))])
    }

    private func answerFailure(_ asker: Asker, of body: () throws(Problem) -> Void) {
        do throws(Problem) {
            try body()
        } catch {
            answer(.failure(error), asker)
        }
    }

    private func begin(_ command: StoreCommand, _ asker: Asker) throws(Problem) {
        guard let status = switchboard.all.first?.groupStatus else {
            throw Problem(.notReady, "The node is stopping.")
        }
        switch command {
        case .list: answer(.success(.stores(report(status, try readTable(), about: own))), asker)
        case .regions(let query):
            let found = regions(from: query.extent.start, limit: query.extent.count)
            let (count, next) = query.select(from: found)
            report(found.prefix(count), next: next, to: asker)
        case .region(let region): report(region: region, to: asker)
        case .split(let region, let key):
            inspect(region: region, for: asker) { [self] found throws(Problem) in
                try mustContain(key, found.status.region)
                try ask(.split(region: region, border: key), found.status, asker)
            }
        case .transfer(let region, let store):
            inspect(region: region, for: asker) { [self] found throws(Problem) in
                try ask(.transfer(region: region, to: store), found.status, asker)
            }
        case .join(let address, let nonce, let shown):
            try mayAsk(shown)
            try ask(.join(address: address, nonce: nonce), status, asker)
        case .remove(let store): try ask(.remove(store), status, asker)
        case .drain(let store): try ask(.drain(store), status, asker)
        }
    }

    private func ask(
        _ change: StoreChanges.Change, _ status: GroupStatus, _ asker: Asker
    ) throws(Problem) {
        let view = try view(status)
        pending[asker] = change
        step(.asked(change, asker, view))
    }

    private func view(_ status: GroupStatus) throws(Problem) -> StoreChanges.View {
        let table = try readTable()
        var addresses: [StoreID: String] = [:]
        for replica in status.membership.everyone {
            addresses[replica.store] =
                peers.addresses.address(of: replica.store) ?? table[replica.store]
        }
        return StoreChanges.View(
            own: own, ownAddress: peers.ownAddress, status: status, table: table,
            addresses: addresses, called: peers.table.called,
            absent: Set(
                status.membership.everyone.map(\.store).filter {
                    $0 != own && !peers.reaches($0)
                }))
    }

    // MARK: Changes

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
        case .done(let asker, let store):
            answerFailure(asker) { () throws(Problem) in try reportChange(to: asker, about: store) }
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

    /// The answer to a `PlacementEvent.asked`; called on the event loop of core 0.
    func answered(_ number: UInt64, _ answer: AdminAnswer) {
        peers.loop.execute { self.questions.removeValue(forKey: number)?(answer) }
    }

    private func reportChange(to asker: Asker, about store: StoreID?) throws(Problem) {
        guard let status = switchboard.all.first?.groupStatus else {
            throw Problem(.outcomeUnknown, "It was done, and this node is stopping.")
        }
        switch pending[asker] {
        case .transfer(let region, _): report(region: region, to: asker)
        case .split(_, let key): report(regions(around: key), next: nil, to: asker)
        case .join, .remove, .drain, nil:
            answer(.success(.stores(report(status, try readTable(), about: store ?? own))), asker)
        }
    }

    /// Checks the certificate of a joining store, because it will receive all stored data.
    private func mayAsk(_ shown: ShownCertificate) throws(Problem) {
        guard let fault = peers.settings.trust.fault(of: .init(shown)) else { return }
        peers.note(refusal: fault)
        throw fault.problem
    }

    private func readTable() throws(Problem) -> StoreTable {
        do throws(StorageError) {
            return try applied.table
        } catch {
            throw Problem(.internal, "The table of stores cannot be read: \(error).")
        }
    }

    private func report(
        _ status: GroupStatus, _ table: StoreTable, about store: StoreID
    ) -> StoresReport {
        let full = switchboard.all.first?.inspect { $0.fullReplicas } ?? []
        let stores = status.membership.everyone.map { replica -> StoreReport in
            let address =
                replica.store == own
                ? peers.ownAddress : peers.addresses.address(of: replica.store)
            return StoreReport(
                store: replica.store, address: address ?? table[replica.store] ?? "",
                role: role(of: replica, status),
                isReachable: replica.store == own || peers.reaches(replica.store),
                isDraining: replica.store == own ? status.hasYielded : nil,
                isDiskFull: full.contains(replica))
        }
        return StoresReport(
            cluster: identity.cluster, clusterName: identity.clusterName, store: store,
            stores: stores)
    }

    // MARK: Regions

    private func inspect(
        region: UInt64, for asker: Asker,
        then body: @escaping @Sendable (InspectedRegion) throws(Problem) -> Void
    ) {
        InspectedRegion.collect([GroupID(region)], on: peers) { [self] found in
            answerFailure(asker) { () throws(Problem) in
                guard let first = found.first else {
                    throw Problem(.regionNotFound, "There is no region \(region).")
                }
                try body(first)
            }
        }
    }

    private func regions(from key: Key, limit: Int) -> [RegionDescriptor] {
        switchboard.all.first?.inspect { $0.regions(from: key, limit: limit) } ?? []
    }

    /// Ranges only shrink, so this refusal is also right on a store that lags.
    private func mustContain(_ key: Key, _ region: RegionDescriptor) throws(Problem) {
        guard !region.range.contains(key) else { return }
        throw Problem(
            .wrongRegion,
            "The key is not in region \(region.route.region). Nothing was done. "
                + "GET /v1/regions?key=KEY&space=SPACE returns its region.")
    }

    private func report(region: UInt64, to asker: Asker) {
        inspect(region: region, for: asker) { [self] in
            answer(.success(.region(report($0))), asker)
        }
    }

    private func report(_ regions: some Sequence<RegionDescriptor>, next: Key?, to asker: Asker) {
        let descriptors = Array(regions)
        InspectedRegion.collect(descriptors.map(\.route.region), on: peers) { [self] found in
            let ranges = Dictionary(uniqueKeysWithValues: descriptors.map { ($0.route.region, $0) })
            let reports = found.map { region in
                // The ranges are those of one moment, although a region may have split since.
                var region = region
                region.status.region = ranges[region.status.group] ?? region.status.region
                return report(region)
            }
            answer(.success(.regions(reports, next: next)), asker)
        }
    }

    /// The region that ends at the stored key and the one that starts there.
    private func regions(around key: Key) -> [RegionDescriptor] {
        // A lower key such that no key of a legal length lies between the two.
        var below = key.bytes
        if let last = below.popLast(), last > 0 {
            below += [last - 1] + Bytes(repeating: 0xFF, count: Limits.storedKeyBytes)
        }
        return regions(from: Key(below), limit: 2).filter { $0.range.start <= key }
    }

    private func report(_ region: InspectedRegion) -> RegionReport {
        let (status, indexes) = (region.status, region.matchIndexes)
        return RegionReport(
            region: status.region, leader: status.leader?.store, term: status.term,
            commit: status.commit, applied: status.applied,
            replicas: status.membership.everyone.map {
                let isReachable = $0.store == own || peers.reaches($0.store)
                return RegionReport.Replica(
                    store: $0.store, role: role(of: $0, status), isReachable: isReachable,
                    // A new leader knows no position of a store that has been down since before the
                    // election, and zero would say that it lacks everything.
                    matchIndex: indexes[$0].flatMap { isReachable || $0 > 0 ? $0 : nil })
            })
    }

    private func role(of replica: ReplicaID, _ status: GroupStatus) -> StoreReport.Role {
        if replica == status.leader { return .leader }
        return status.membership.isVoter(replica) ? .voter : .learner
    }
}

// MARK: Shutdown

extension StoreDirectory {
    func isAlone() async throws -> Bool {
        try await peers.loop.submit {
            let status = self.switchboard.all.first?.groupStatus
            return status.map { $0.membership.everyone == [$0.replica] } ?? true
        }.get()
    }

    /// Transfers the leadership to another store, so that no election timeout is needed after the
    /// shutdown. Returns when this is done, impossible, or takes too long.
    func yield() async throws {
        try await peers.loop.flatSubmit { self.beginToYield() }.get()
    }

    private func beginToYield() -> EventLoopFuture<Void> {
        guard let status = switchboard.all.first?.groupStatus else {
            return peers.loop.makeSucceededVoidFuture()
        }
        if let ending { return ending.futureResult }
        let promise = peers.loop.makePromise(of: Void.self)
        ending = promise
        step(.ends(status))
        return promise.futureResult
    }
}
