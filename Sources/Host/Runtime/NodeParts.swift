/// Creates and connects the parts of a node: event loops, fronts, cores, the two writing threads
/// and the reader threads.
internal import API
internal import Base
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
internal import RegionPlanning
internal import Replication
internal import RocksStorage
internal import Storage
internal import Synchronization
internal import Telemetry
internal import TokenRules

struct NodeParts {
    let engine: RocksEngine
    let presence: DirectoryPresence
    let storeMemoryBound: Int
    let group: MultiThreadedEventLoopGroup
    let threads: NodeThreads
    let workers: StoreWorkers
    let cores: [Core]
    let switchboard = Switchboard()
    private let polls = PollObserver()
    let peers: PeerHub
    let stores: StoreDirectory
    let splits: SplitChecker
    let cluster: KeptCluster
    let tokens: KeptTokens
    let diagnosis: NodeDiagnosis
    let logger: Logger

    init(
        _ settings: NodeSettings, directory: DataDirectory, store: Store,
        beginning: StoreBeginning, tls: TLSAcceptor?, clock: CompactionClock,
        failpoints: FailpointRegistry, logger: Logger,
        failed: @escaping @Sendable (NodeFailure) -> Void
    ) {
        let (engine, threads) = (store.engine, NodeThreads(cores: settings.cores))
        (self.engine, self.logger, storeMemoryBound) = (engine, logger, store.memoryBound)
        (self.threads, presence) = (threads, store.presence)
        group = MultiThreadedEventLoopGroup(numberOfThreads: settings.cores, metricsDelegate: polls)
        let receiver = SnapshotReceiver(
            directory, engine, threads: threads.snapshots, failpoints: failpoints, logger: logger)
        let (switchboard, applied) = (switchboard, AppliedStores(engine))
        cluster = KeptCluster(beginning.past.cluster, in: directory, logger: logger)
        let workers = StoreWorkers(
            log: store.log, engine: engine, stores: applied, cluster: cluster, directory: directory,
            logBytes: beginning.replicas.reduce(0) { $0 + $1.logBytes }, receiver: receiver,
            threads: threads, failpoints: failpoints,
            report: { switchboard.post($0, $1.map { .shard($0) }) },
            failed: { error in
                Self.tell(error, store, to: switchboard.all, logger)
                failed(.store(error))
            })
        self.workers = workers
        let info = Self.info(settings, directory, store, beginning)
        diagnosis = NodeDiagnosis(settings, info, logger: logger)
        let scraper = Scraper(
            switchboard: switchboard, workers: workers, store: store, diagnosis: diagnosis,
            tls: tls, failpoints: failpoints)
        var generator = SeededGenerator(seed: .random(in: 0 ... .max))
        peers = Self.peers(
            settings, directory, engine, applied, cluster, group, switchboard, logger, receiver,
            threads, failpoints, tls, beginning.lineages, failed, using: &generator)
        peers.tokens = beginning.past.tokens?.head
        tokens = KeptTokens(in: directory, logger: logger)
        stores = StoreDirectory(
            identity: directory.identity, applied: applied, peers: peers, switchboard: switchboard,
            meter: SizeMeter(engine: engine, thread: threads.sizes, peers: peers),
            restart: RestartCheck(
                store, in: directory, keyFile: settings.encryptionKeyFile, tls: tls,
                thread: threads.files, peers: peers),
            scraper: scraper)
        splits = SplitChecker(
            regionBytes: settings.regionBytes, engine: engine, thread: threads.upkeep, peers: peers)
        let services = Core.Services(
            append: workers.append, apply: workers.apply, damaged: workers.fail,
            applyAtOnce: workers.applyAtOnce,
            refusedForSpace: { engine.noteRefusal(awaitedBytes: $0) },
            readers: ReaderPool(threads: threads, engine: engine, failpoints: failpoints),
            parserThread: threads.parser, mediumParsers: threads.mediumParsers, jwts: threads.jwts,
            coreCount: settings.cores, clock: clock, failpoints: failpoints,
            access: AccessLog(logger: logger, control: settings.log, failpoints: failpoints),
            post: switchboard.post, scrape: scraper.scrape, peers: peers, stores: stores,
            splits: splits,
            makeOutbox: { [log = store.log] in
                PeerOutbox(log: log, thread: threads.catchUp, port: $0)
            }, tokens: tokens, log: settings.log, traces: diagnosis.traces,
            openBudget: Core.Services.sharing(OpenBudget(bytesMax: store.memory.openBytes)))
        let front = Self.front(settings, tls, services, store.memory)
        let replicas = Self.startReplicas(beginning, using: &generator)
        cores = group.makeIterator().enumerated().map { index, loop in
            loop.execute { EngineStatistics.countNothingOnThisThread() }
            return Self.core(
                index, loop, front, info, engine, replicas, beginning, services, logger,
                using: &generator)
        }
        switchboard.connect(cores)
        polls.connect(cores)
    }

    private static func startReplicas(
        _ beginning: StoreBeginning, using generator: inout SeededGenerator
    ) -> [Replica] {
        beginning.replicas.map {
            $0.start(
                raftSettings, logBytesKept: beginning.logBytesKept, generator: generator.split(),
                at: Clocks.monotonic())
        }
    }

    private static func core(
        _ index: Int, _ loop: any EventLoop, _ front: FrontSettings, _ info: NodeInfo,
        _ engine: RocksEngine, _ replicas: [Replica], _ beginning: StoreBeginning,
        _ services: Core.Services, _ logger: Logger, using generator: inout SeededGenerator
    ) -> Core {
        var settings = ShardSettings(
            cores: services.coreCount, sums: services.sums,
            unsyncedBytesLimit: info.memory.unsyncedBytes)
        settings.placement = beginning.placement
        if services.coreCount > 1 { settings.sharedLatches = services.latches }
        let tokens = beginning.past.tokens
        let accessHost = AccessHost(core: index, loop: loop, services: services, tokens: tokens)
        let core = Core(
            index: index, loop: loop,
            front: Front(
                loop: loop, settings: front, names: RequestNames(generator: &generator),
                slice: TimeSlice(clock: StepWork.endStep), logger: logger),
            gateway: Gateway(
                address: UnitAddress(core: index, unit: .gateway),
                cores: services.coreCount, info: info, tokens: tokens, feedLimits: info.memory.feed,
                openBudget: services.openBudget, sums: services.sums, generator: &generator),
            shard: Shard(
                address: UnitAddress(core: index, unit: .shard), engine: engine,
                replica: replicas.first, others: Array(replicas.dropFirst()),
                past: beginning.past, settings: settings),
            services: services, accessHost: accessHost)
        accessHost.jwts.core = core
        core.front.screenBodies(by: accessHost)
        core.front.serving = core
        return core
    }

    /// Creates the hub on the event loop of core 0.
    private static func peers(
        _ settings: NodeSettings, _ directory: DataDirectory, _ engine: RocksEngine,
        _ applied: AppliedStores, _ cluster: KeptCluster,
        _ group: MultiThreadedEventLoopGroup, _ switchboard: Switchboard, _ logger: Logger,
        _ receiver: SnapshotReceiver, _ threads: NodeThreads, _ failpoints: FailpointRegistry,
        _ tls: TLSAcceptor?, _ lineages: KeptLineages,
        _ failed: @escaping @Sendable (NodeFailure) -> Void, using generator: inout SeededGenerator
    ) -> PeerHub {
        let identity = directory.identity
        let addresses = PeerAddresses(
            directory, applied, cluster, told: settings.peers, logger: logger)
        let peerSettings = PeerHub.Settings(
            identity: PeerIdentity(
                cluster: identity.cluster, store: StoreID(UInt32(clamping: identity.store)),
                incarnation: generator.next(), former: identity.former),
            created: identity.created, labels: settings.labels,
            holdsUpgrade: settings.holdsUpgrade,
            trust: trust(tls), makeContext: { tls?.peerContext }, receiver: receiver,
            openView: engine.view, measure: engine.bytes(of:), snapshotThreads: threads.snapshots,
            failpoints: failpoints, lineages: lineages, failed: failed)
        var loops = group.makeIterator()
        guard let loop = loops.next() else { fatalError("a node has a loop") }
        return PeerHub(
            loop: loop, settings: peerSettings, addresses: addresses, switchboard: switchboard,
            generator: generator.split(), logger: logger)
    }

    private static func trust(_ tls: TLSAcceptor?) -> PeerTrust {
        guard let tls else { return .anyStore }
        return tls.paths.authorities == nil ? .noStore : .certified
    }

    private static func front(
        _ settings: NodeSettings, _ tls: TLSAcceptor?, _ services: Core.Services,
        _ memory: MemoryScale
    ) -> FrontSettings {
        var front = FrontSettings(
            allowedHosts: settings.allowedHosts, allowedOrigins: settings.allowedOrigins,
            takesClearFromLoopbackOnly: tls != nil && !settings.takesClearFromAnywhere,
            connections: settings.connections, cores: settings.cores, sums: services.sums,
            memory: memory, servesPeers: true, certifiesPeers: tls != nil,
            failpoints: services.failpoints)
        if let tls { front.makeTLSHandler = { _ in tls.makeHandler() } }
        return front
    }

    private static func info(
        _ settings: NodeSettings, _ directory: DataDirectory, _ store: Store,
        _ beginning: StoreBeginning
    ) -> NodeInfo {
        var info = NodeInfo(
            version: settings.build.version, revision: settings.build.revision,
            nodeID: "\(directory.identity.cluster)-\(directory.identity.store)",
            store: StoreID(UInt32(clamping: directory.identity.store)),
            engine: "rocksdb", memoryBoundBytes: UInt64(store.memoryBound),
            startedAt: Clocks.now(), hasFailpoints: settings.servesFailpoints)
        info.cluster = "\(directory.identity.cluster)"
        info.sampler = settings.collector.map { TraceSampler(partsPerMillion: $0.partsPerMillion) }
        info.isUpgraded = beginning.placement.level == .current
        info.files = settings.files
        info.memory = store.memory
        info.encryptionKeyID = directory.masterKeyID
        return info
    }

    /// The shard limits uncommitted writes and pauses clients earlier. This higher limit of the
    /// Raft core applies to entries that the shard does not count.
    private static var raftSettings: RaftSettings {
        var settings = RaftSettings()
        settings.uncommittedBytes = 2 * Limits.unsyncedBytes
        return settings
    }

    /// Records that the log has lost entries. At the next start no other store may be able to
    /// report it.
    private static func noteLoss(_ log: RocksLog, _ logger: Logger) {
        do throws(StorageError) {
            try log.noteLoss()
        } catch {
            logger.error(
                "the loss of log entries cannot be recorded; do not start this store again",
                metadata: ["event": "loss_not_noted", "error": "\(error)"])
        }
    }

    private static func tell(
        _ error: StorageError, _ store: Store, to cores: [Core], _ logger: Logger
    ) {
        if case .truncated = error { noteLoss(store.log, logger) }
        let cause = store.presence.loss == nil ? FailureCause(error) : .damage
        logger.error(
            "\(cause.fact), so the node stops",
            metadata: ["event": "store_failed", "error": "\(error)", "try": "\(cause.advice)"])
        for core in cores {
            core.post([
                .gateway(.storeFailed(error)),
                .shard(.storeFailed(error)),
            ])
            core.serving.fail(error)
        }
    }

    func shutDown() async throws {
        diagnosis.stopTimers()
        cores.first?.services.access.slow.endPeriod()
        peers.stop()
        engine.stopCompacting()
        try await threads.shutDown()
        // The event loops end one after the other, so events for closed loops are dropped.
        switchboard.disconnect()
        peers.end()
        // History: (1) a loop has found the node running, (2) all loops close, (3) it passes its
        // event on. The first round waits for such events, and the second for their answers.
        for core in cores + cores { try await core.loop.submit {}.get() }
        try await group.shutdownGracefully()
        await cluster.finish()
        await tokens.finish()
        await diagnosis.finish()
        await peers.settings.lineages.finish()
    }
}

/// Finds a core by its number, from any thread.
///
/// Cores, workers and scrapes refer to each other through it. It is emptied after the node has
/// stopped, which releases all of them, the engine and the lock on the data directory.
final class Switchboard: Sendable {
    private let cores = Mutex<[Core]>([])

    func connect(_ cores: [Core]) { self.cores.withLock { $0 = cores } }

    func disconnect() { connect([]) }

    var all: [Core] { cores.withLock { $0 } }

    /// Drops events for a node that has stopped.
    @Sendable func post(_ core: Int, _ events: [Event]) {
        let cores = all
        if core < cores.count { cores[core].post(events) }
    }
}
