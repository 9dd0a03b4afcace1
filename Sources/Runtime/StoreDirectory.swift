/// Handles `/v1/stores` and `/v1/regions`: reports stores and regions from the view of this node
/// and, on a leader, changes them one at a time.
///
/// It runs on the event loop of the core with the replica. A new store is added to the table of
/// stores and then becomes a learner. The leader makes it a voter when it has all data.
internal import API
internal import Base
internal import Failpoints
internal import Injection
internal import Logging
internal import NIOCore
internal import Node
internal import Peers
internal import Raft
internal import Regions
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

    private var failpoints: FailpointRegistry { peers.settings.failpoints }
    private var own: StoreID { StoreID(UInt32(clamping: identity.store)) }

    /// Executes a command. Can be called from any core, but not within a step of its units.
    func perform(_ command: StoreCommand, core: Int, _ token: ScrapeToken) {
        peers.loop.execute {
            if let result = self.begin(command, core: core, token) {
                self.answer(result, core: core, token)
            }
        }
    }

    private func answer(
        _ result: Result<ClusterReport, Problem>, core: Int, _ token: ScrapeToken
    ) {
        switchboard.post(core, [Delivery(to: .gateway, .stores(token, result))])
    }

    /// Returns nil if the result follows later.
    private func begin(
        _ command: StoreCommand, core: Int, _ token: ScrapeToken
    ) -> Result<ClusterReport, Problem>? {
        guard var status = switchboard.all.first?.groupStatus else {
            return .failure(Problem(.notReady, "The node is stopping."))
        }
        do throws(Problem) {
            let change: StoreChanges.Change
            switch command {
            case .list: return .success(.stores(report(status, try readTable(), about: own)))
            case .regions(let query): return .success(report(query))
            case .region(let region): return .success(.region(report(try self.status(of: region))))
            case .split(let region, let key):
                status = try self.status(of: region)
                try mustContain(key, status.region)
                change = .split(region: region, border: key)
            case .join(let address, let nonce, let shown):
                try mayAsk(shown)
                change = .join(address: address, nonce: nonce)
            case .remove(let store): change = .remove(store)
            case .drain(let store): change = .drain(store)
            case .transfer(let region, let store):
                status = try self.status(of: region)
                change = .transfer(region: region, to: store)
            }
            let asker = StoreChanges.Asker(core: core, token: token)
            let view = try view(status)
            pending[asker] = change
            step(.asked(change, asker, view))
            return nil
        } catch {
            return .failure(error)
        }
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
        case .done(let asker, let store): answer(outcome(of: pending[asker], about: store), asker)
        case .refused(let asker, let problem): answer(.failure(problem), asker)
        case .yielded:
            ending?.succeed()
            ending = nil
        }
    }

    private func answer(
        _ result: Result<ClusterReport, Problem>, _ asker: StoreChanges.Asker
    ) {
        pending[asker] = nil
        guard failpoints.reached(.changeAnswer) == nil else { return }
        answer(result, core: asker.core, asker.token)
    }

    /// The result of a change from the shard; called on the event loop of the core with the
    /// replica.
    func changed(_ id: GroupChangeID, _ result: GroupChangeResult) {
        peers.loop.execute { self.step(.told(id, result)) }
    }

    private func outcome(of change: StoreChanges.Change?, about store: StoreID?) -> Result<
        ClusterReport, Problem
    > {
        guard let status = switchboard.all.first?.groupStatus else {
            return .failure(
                Problem(.outcomeUnknown, "It was done, and this node is stopping."))
        }
        do throws(Problem) {
            switch change {
            case .transfer(let region, _):
                return .success(.region(report(try self.status(of: region))))
            case .split(_, let key): return .success(report(around: key))
            case .join, .remove, .drain, nil:
                return .success(.stores(report(status, try readTable(), about: store ?? own)))
            }
        } catch {
            return .failure(error)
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

    private func status(of region: UInt64) throws(Problem) -> GroupStatus {
        guard let status = switchboard.all.first?.inspect({ $0.status(of: GroupID(region)) }),
            status.region.isInitialized
        else { throw Problem(.regionNotFound, "There is no region \(region).") }
        return status
    }

    private func statuses(from key: Key, limit: Int) -> [GroupStatus] {
        switchboard.all.first?.inspect { $0.statuses(from: key, limit: limit) } ?? []
    }

    /// Ranges only shrink, so this refusal is also right on a store that lags.
    private func mustContain(_ key: Key, _ region: RegionDescriptor) throws(Problem) {
        guard !region.range.contains(key) else { return }
        throw Problem(
            .wrongRegion,
            "The key is not in region \(region.route.region). Nothing was done. "
                + "GET /v1/regions?key=KEY&space=SPACE returns its region.")
    }

    private func report(_ query: RegionQuery) -> ClusterReport {
        let found = statuses(from: query.extent.start, limit: query.extent.count)
        let (count, next) = query.select(from: found.map(\.region))
        return .regions(found.prefix(count).map { report($0) }, next: next)
    }

    /// The region that ends at the stored key and the one that starts there.
    private func report(around key: Key) -> ClusterReport {
        // A lower key such that no key of a legal length lies between the two.
        var below = key.bytes
        if let last = below.popLast(), last > 0 {
            below += [last - 1] + Bytes(repeating: 0xFF, count: Limits.storedKeyBytes)
        }
        let halves = statuses(from: Key(below), limit: 2).filter { $0.region.range.start <= key }
        return .regions(halves.map { report($0) }, next: nil)
    }

    private func report(_ status: GroupStatus) -> RegionReport {
        let indexes = switchboard.all.first?.inspect { $0.matchIndexes(of: status.group) } ?? [:]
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
