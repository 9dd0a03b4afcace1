/// Decides on the traffic with other stores: the connections to them, the streams that they have
/// opened, and snapshots.
///
/// The hub runs on the event loop of core 0. The sockets and their envelopes are spread over all
/// cores (`PeerPort`). Connections open on demand, and envelopes wait briefly for a first attempt.
/// After a failure nothing waits: Raft repeats its messages, and a request that was not sent is
/// refused at once, so that the client knows that nothing happened.
internal import API
internal import Base
internal import Commands
internal import Failpoints
internal import HTTP
internal import Injection
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Peers
internal import Placement
internal import Raft
internal import Replication
internal import Storage
internal import Synchronization
internal import Telemetry
internal import TokenRules

/// `@unchecked Sendable`: all variables are used only on `loop`, which each entry asserts or
/// switches to.
final class PeerHub: @unchecked Sendable {
    struct Settings: Sendable {
        var identity: PeerIdentity
        /// The creation time of the store.
        var created: WallTime
        var labels: [String: String]
        /// `--hold-upgrade`
        var holdsUpgrade: Bool
        var trust: PeerTrust
        /// The TLS context for outgoing connections with the current certificate; nil without TLS.
        var makeContext: @Sendable () -> TLSContext?
        /// The incoming snapshots.
        var receiver: SnapshotReceiver
        /// Opens the view of the data for an outgoing snapshot.
        var openView: @Sendable () -> any EngineView
        /// Estimates the size of a region; may block.
        var measure: @Sendable (RegionDescriptor) throws(StorageError) -> UInt64
        /// Reads outgoing and writes incoming snapshots.
        var snapshotThreads: SnapshotThreads
        var failpoints: FailpointRegistry
        var lineages: KeptLineages
        var failed: @Sendable (NodeFailure) -> Void
    }

    let loop: any EventLoop
    let settings: Settings
    let addresses: PeerAddresses
    let logger: Logger
    let switchboard: Switchboard
    let totals = PeerTotals()
    var counters = PeerCounters()
    /// Set once, before the hub starts.
    weak var surveyor: Surveyor?
    /// Whether connections to other stores may be opened: after this one listens and until it
    /// stops.
    private(set) var isStarted = false
    /// The address at which other stores reach this one; nil if it is unknown.
    private(set) var ownAddress: String?

    var clients: [StoreID: PeerClient] = [:]
    /// The program levels of the stores with an open connection.
    private var levels = ClusterLevel()
    /// What the shard was told last.
    var distances = StoreDistances()
    /// The labels of each other store, as of its last greeting.
    var labels: [StoreID: [String: String]] = [:]
    var senders: [StoreID: SnapshotSender] = [:]
    var snapshotQueue = SnapshotQueue()
    var snapshotPace = SnapshotPace()
    /// Logs a warning if no leader is known for some time.
    private var leaderless: Scheduled<Void>?
    /// Deletes unused incoming snapshots.
    var snapshotExpiry: Scheduled<Void>?
    /// Closes unused connections; nil while every store has every region.
    var idleCheck: RepeatedTask?
    private var timers: [RepeatedTask] = []
    /// nil before the start, and once it has passed.
    var probation: Probation?
    /// It ends when the result of `probation` is on disk.
    var isOnProbation = true
    var isRefusingKeys = false
    var savedLineages: LineageRecord
    var isSavingLineages = false
    var table: PeerTable
    /// nil while the cluster has no tokens. It is set before the port opens.
    var tokens: TokenTable.Head?
    var notices = RefusalNotices()
    var inbound: [PeerTable.StreamID: InboundStream] = [:]
    var streamNames: [StreamPlace: PeerTable.StreamID] = [:]
    var lastStream: UInt64 = 0
    private(set) var wasRemoved = false
    /// Whether the cluster was recovered without this store.
    var isLeftBehind = false
    /// Set while other stores claim this store or its address; see `isOutside`.
    private(set) var outside: Scheduled<Void>?
    private let hasEnded = Atomic(false)
    private var generator: SeededGenerator

    init(
        loop: any EventLoop, settings: Settings, addresses: PeerAddresses,
        switchboard: Switchboard, generator: SeededGenerator, logger: Logger
    ) {
        self.loop = loop
        self.settings = settings
        self.addresses = addresses
        self.switchboard = switchboard
        self.generator = generator
        self.logger = logger
        savedLineages = settings.lineages.atStart
        table = PeerTable(own: settings.identity, lineages: savedLineages)
    }

    /// Starts connecting to other stores, at once to all known ones. History: (1) a store was
    /// restarted; no other store connected to it because it had just been unreachable, and it
    /// connected to none before its first campaign, (2) the leader died, (3) the first campaign
    /// failed because there was no connection. In another case (1) a learner had a new address, and
    /// its first connection failed, (2) the leader continued to use the old address, (3) the
    /// learner, which sends no messages on its own, was never reached.
    func start(address: String?) {
        onLoop { hub in
            hub.isStarted = true
            hub.ownAddress = address
            let survey = hub.every(Limits.healthSurveyPause) { hub in
                guard hub.switchboard.all.first?.groupStatus?.isServing == true else { return }
                hub.surveyor?.countCopies { _ in }
            }
            hub.timers = [
                survey, hub.every(Limits.marksSavePause) { $0.saveLineages() },
                hub.every(Limits.reachCheckPause) { $0.surveyor?.checkReach() },
                hub.every(Limits.restartCheckPause) { $0.surveyor?.restart.examine() },
            ]
            defer { hub.beginProbation() }
            if let address {
                hub.switchboard.post(0, [.shard(.placement(.advertised(address)))])
            }
            if let reason = hub.addresses.notedRemoval { hub.isRemoved(reason) }
            if let state = hub.addresses.cluster.state { return hub.start(with: state) }
            // Only to the members in the log, if it contains any. Other stores were removed, or
            // connect on their own.
            let members = hub.switchboard.all.first?.groupStatus?.membership.everyone ?? []
            for store in hub.addresses.stores
            where members.isEmpty || members.contains(where: { $0.store == store }) {
                hub.client(for: store)?.seek()
            }
        }
    }

    func stop() {
        onLoop { hub in
            hub.isStarted = false
            for sender in hub.senders.values { sender.stop() }
            hub.senders = [:]
            hub.snapshotQueue = SnapshotQueue()
            hub.snapshotExpiry?.cancel()
            hub.leaderless?.cancel()
            hub.outside?.cancel()
            hub.idleCheck?.cancel()
            for timer in hub.timers { timer.cancel() }
            hub.saveLineages()
            for client in hub.clients.values { client.stop() }
            hub.clients = [:]
        }
    }

    /// The event loop accepts no more tasks.
    func end() { hasEnded.store(true, ordering: .relaxed) }

    var isRunning: Bool { !hasEnded.load(ordering: .relaxed) }

    func onLoop(_ body: @escaping @Sendable (PeerHub) -> Void) {
        if loop.inEventLoop { body(self) } else { later(body) }
    }

    /// Runs on the hub's loop, after the step of a unit that may be running there.
    func later(_ body: @escaping @Sendable (PeerHub) -> Void) {
        if isRunning { loop.execute { body(self) } }
    }

    func every(_ pause: Duration, _ body: @escaping @Sendable (PeerHub) -> Void) -> RepeatedTask {
        let pause = TimeAmount(pause)
        return loop.scheduleRepeatedTask(initialDelay: pause, delay: pause) { _ in body(self) }
    }

    // MARK: Connections

    /// The time at which the next chunk of a snapshot may be sent to any store.
    func pace(_ byteCount: Int) -> Instant {
        let now = Clocks.monotonic()
        if addresses.cluster.state == nil { followStoredRate() }
        let goesAt = snapshotPace.take(byteCount, at: now)
        counters.snapshotPause += goesAt.since(now)
        return goesAt
    }

    /// Ends the communication with a store that is no longer a member. The store learns the reason
    /// on its streams to this one. History: (1) a store was removed while it was running, (2) no
    /// other store communicated with it, (3) it waited for a leader and reported that it was ready.
    func forget(_ store: StoreID) {
        loop.assertInEventLoop()
        addresses.forget(store)
        table.lineages.forget(store)
        snapshotQueue.removeAll(for: store)
        senders.removeValue(forKey: store)?.stop()
        if let client = clients.removeValue(forKey: store) {
            let wasOpen = client.isOpen
            client.stop()
            if wasOpen { broke(store) }
        }
        for name in table.streams(of: store) { refuse(name, .removed(store)) }
    }

    /// A random id of one snapshot build or survey.
    func drawOrigin() -> UInt64 { generator.next() }

    /// Returns nil if the address is unknown.
    func client(for store: StoreID) -> PeerClient? {
        guard isStarted, store != settings.identity.store else { return nil }
        guard let address = addresses.address(of: store) else { return nil }
        if let client = clients[store] {
            client.move(to: address)
            return client
        }
        let client = PeerClient(
            store, at: address, hub: self, link: PeerLink(generator: generator.split()))
        clients[store] = client
        return client
    }

    // MARK: Events of connections

    func opened(_ store: StoreID, _ level: ProgramLevel) {
        counters.connectionsOpened += 1
        note(level, of: store)
    }

    func note(_ level: ProgramLevel?, of store: StoreID) {
        levels[store] = level
        if level == nil { note(roundTrip: nil, to: store) }
        tellGateways(.levels(levels))
        switchboard.post(0, [.shard(.levels(levels))])
    }

    /// Reports that all unanswered messages to that store are lost.
    func broke(_ store: StoreID) {
        counters.connectionsLost += 1
        note(nil, of: store)
        // The port has closed the connection by then, so no reply follows.
        port(for: store)?.onLoop { $0.hub.tellGateways(.peerLost(store)) }
        switchboard.post(0, [.shard(.peerUnreachable(store))])
    }

    /// Logs changes of the leader, which operators need first after a failure. A short time without
    /// a leader is normal.
    func noteLeader(_ place: LeaderPlace) {
        leaderless?.cancel()
        leaderless = nil
        later { $0.surveyor?.judgeService() }
        switch place {
        case .here:
            logger.notice("this store leads now", metadata: ["event": "leader_changed"])
        case .store(let store):
            logger.notice(
                "another store leads now",
                metadata: ["event": "leader_changed", "store": "\(store)"])
        case .unknown:
            leaderless = loop.scheduleTask(in: TimeAmount(Limits.leaderWait)) { [self] in
                // A store without a replica of region 1 follows no leader.
                guard switchboard.all.first?.groupStatus != nil else { return }
                logger.warning(
                    "no leader is known; a leader needs more than half of the voters",
                    metadata: ["event": "leader_unknown"])
            }
        }
    }

    /// Another store reports that the cluster has removed this one, which is permanent.
    func isRemoved(_ reason: String) {
        guard !wasRemoved else { return }
        wasRemoved = true
        logger.error("\(reason)", metadata: ["event": "store_removed"])
        addresses.noteRemoval(reason)
        tellGateways(.removed(reason))
    }

    /// Stores of another cluster claim this store or its address. It is not ready until they have
    /// stopped for some time.
    func isOutside(_ claim: OutsideClaim) {
        if outside == nil { tellGateways(.outside(claim)) }
        outside?.cancel()
        let hub = NIOLoopBound(self, eventLoop: loop)
        outside = loop.scheduleTask(in: TimeAmount(Limits.outsideFor)) {
            hub.value.outside = nil
            hub.value.tellGateways(.outside(nil))
        }
    }

    /// Can be called from any thread.
    func tellGateways(_ event: GatewayEvent) {
        for core in switchboard.all.indices {
            switchboard.post(core, [.gateway(event)])
        }
    }

    func measure(into scrape: inout Scrape) {
        loop.assertInEventLoop()
        let open = clients.values.count { $0.isOpen }
        counters.measure(into: &scrape, totals, open: open, streams: table.streamCount)
        measureLinks(into: &scrape)
        settings.receiver.counts.measure(into: &scrape)
    }

    /// Whether there is a connection to the store. Otherwise one is requested, so that the next
    /// answer is current: two followers may have had no reason to reconnect.
    func reaches(_ store: StoreID) -> Bool {
        loop.assertInEventLoop()
        guard let client = client(for: store) else { return false }
        client.want()
        return client.isOpen
    }

    /// Connects to a store that has connected to this one, so that both can send requests.
    func call(_ store: StoreID) { client(for: store)?.called() }

    /// Takes the addresses that other stores know, for those that this one does not reach.
    /// - Parameter informants: they learn the address of this store from a greeting.
    func suggest(_ known: [StoreID: String], by informants: [StoreID]) {
        for (store, address) in known
        where store != settings.identity.store && clients[store]?.isOpen != true
            && table.streams(of: store).isEmpty
        {
            addresses.learn(store, address)
            clients[store]?.move(to: address)
        }
        for store in informants { client(for: store)?.seek() }
    }

    func hello(to store: StoreID, _ lane: PeerLane) -> PeerHello? {
        guard isStarted else { return nil }
        var hello = PeerHello(
            cluster: settings.identity.cluster, store: settings.identity.store,
            addressee: store, incarnation: settings.identity.incarnation,
            address: ownAddress ?? "", wall: Clocks.wall(), lane: lane, level: announcedLevel)
        hello.secret = peerSecret ?? ""
        (hello.lineage, hello.isOnProbation) = (table.lineages.own, isOnProbation)
        hello.awaited = probation?.awaited ?? []
        (hello.directoryLevel, hello.namesIndexes) = (addresses.cluster.level, true)
        if lane == .snapshot { hello.snapshotBytes = senders[store]?.byteCount ?? 0 }
        return hello
    }
}

/// The position of an incoming stream: its core and exchange.
struct StreamPlace: Hashable, Sendable {
    var core: Int
    var exchange: ExchangeID
}
