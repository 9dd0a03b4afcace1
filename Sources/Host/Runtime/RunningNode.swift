/// A running node: its data directory, engine, threads, cores and listeners.
///
/// The parts are created in the order of their dependencies and stopped in reverse: listeners,
/// pending requests, the writers of log and data, both databases, directory. The command line shows
/// the progress to the user.
internal import API
internal import Base
internal import Failpoints
package import HTTP
package import Injection
package import Logging
package import NIOCore
internal import NIOPosix
internal import Node
internal import Peers
private import Raft
package import Replication
package import RocksStorage
package import Settings
package import Storage
internal import Telemetry
internal import TokenRules

/// A failure after which the caller has to drain and stop the node.
package enum NodeFailure: Hashable, Sendable {
    /// A write has failed permanently; reads still work.
    case store(StorageError)
    /// The system has closed this port, and it cannot be bound again.
    case listener(SocketAddress)
    /// The data directory is not the one that the cluster knows, for this reason.
    case copied(String)
}

package final class RunningNode: Sendable {
    package let identity: StoreIdentity
    /// The listening addresses, in the order of the settings.
    package let addresses: [SocketAddress]
    /// Maximum resident memory of the store. Connections and pending requests need additional
    /// memory, which has separate limits.
    package let storeMemoryBound: Int
    /// Whether requests needed a token when the node started.
    package let needsTokens: Bool
    private let tls: TLSAcceptor?
    private let parts: NodeParts
    private let listeners: Listeners
    private let diskWatch: DiskWatch
    private let failpoints: FailpointRegistry

    /// Starts a node. It serves requests when this returns.
    /// - Parameter failed: called once for each failure, from any thread.
    package static func start(
        _ settings: NodeSettings, directory: DataDirectory, failpoints: FailpointRegistry,
        logger: Logger,
        failed: @escaping @Sendable (NodeFailure) -> Void
    ) async throws -> RunningNode {
        Limits.checkRelations()
        FreedMemory.beginKeeping()
        let tls = try settings.tls.map { files in
            try TLSAcceptor(files.paths, now: Clocks.wall())
        }
        let diskBytes = min(try directory.space().capacity, settings.capacityBytes ?? .max)
        let clock = CompactionClock()
        var options = Self.options(
            settings.cacheBytes, diskBytes: diskBytes, failpoints: failpoints, clock: clock)
        options.quota = settings.capacityBytes.map { DirectoryQuota($0, of: directory) }
        if !BackgroundPriority.startCompactionThreads(for: options) {
            logger.warning(
                "the node ignores the nice value of its process; allow the system call setpriority",
                metadata: ["event": "priority_refused"])
        }
        let (store, recovered) = try Store.open(directory, options, founding: settings)
        let beginning = try StoreBeginning(
            recovered, in: directory, of: store, settings)
        try Self.refuseUnprovable(beginning, settings.tls)
        let parts = NodeParts(
            settings, directory: directory, store: store, beginning: beginning, tls: tls,
            clock: clock, failpoints: failpoints, logger: logger, failed: failed)
        parts.diagnosis.start(
            parts.cores, diskBytes: diskBytes, keys: store.engine.dataKeys, failpoints: failpoints)
        let watch = DiskWatch(
            store: store, workers: parts.workers, cores: parts.cores, upkeep: parts.threads.upkeep,
            garbage: GarbageWatch(
                store: store, clock: clock, quotas: parts.stores.quotas,
                thread: parts.threads.garbage, logger: logger),
            failpoints: failpoints, logger: logger)
        await watch.start()
        let listeners = Listeners(
            parts.cores, parts.group, failpoints: failpoints, logger: logger,
            failed: { failed(.listener($0)) })
        do {
            try await Self.start(parts.cores, settings)
            var addresses: [SocketAddress] = []
            for place in settings.listen {
                addresses.append(try await listeners.open(host: place.host, port: place.port))
            }
            await failpoints.reachedAside(.startReady)
            let node = RunningNode(
                parts, directory: directory, tls: tls, listeners: listeners, addresses: addresses,
                diskWatch: watch, failpoints: failpoints,
                needsTokens: beginning.past.tokens?.head.isEnforced == true)
            parts.peers.start(address: settings.advertise ?? node.defaultAddress)
            parts.splits.start()
            return node
        } catch {
            await watch.stop()
            do {
                try await listeners.close()
                try await parts.shutDown()
            } catch let second {
                // The reason for the failed start is more important.
                logger.error(
                    "after the failed start, the shutdown failed too",
                    metadata: ["event": "shutdown_failed", "error": "\(second)"])
            }
            throw error
        }
    }

    /// Returns when the cores can answer requests.
    private static func start(_ cores: [Core], _ settings: NodeSettings) async throws {
        for core in cores { try await core.start() }
        for core in cores { try await core.serving.futureResult.get() }
        if settings.firstToken != nil { try await FirstToken.awaitConfirmation(on: cores) }
    }

    /// Refuses to start a store of a larger cluster that has TLS but no authorities, because it
    /// could not verify other stores.
    private static func refuseUnprovable(
        _ beginning: StoreBeginning, _ tls: ServeSettings.TLSFiles?
    ) throws(StartError) {
        guard let tls, tls.peerAuthorities == nil, !beginning.isAlone else { return }
        throw .peersUnprovable(command: nil)
    }

    private init(
        _ parts: NodeParts, directory: DataDirectory, tls: TLSAcceptor?,
        listeners: Listeners, addresses: [SocketAddress], diskWatch: DiskWatch,
        failpoints: FailpointRegistry, needsTokens: Bool
    ) {
        self.failpoints = failpoints
        self.needsTokens = needsTokens
        identity = directory.identity
        storeMemoryBound = parts.storeMemoryBound
        self.tls = tls
        self.parts = parts
        self.listeners = listeners
        self.addresses = addresses
        self.diskWatch = diskWatch
    }

    /// The URL of the first address; nil if it is a wildcard, because other stores cannot use that.
    private var defaultAddress: String? {
        let host = addresses[0].ipAddress ?? "127.0.0.1"
        let port = addresses[0].port ?? 0
        let place = host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        guard ListenAddress(place)?.isWildcard != true else { return nil }
        return "\(tls == nil ? "http" : "https")://\(place)"
    }

    /// Stops accepting requests, finishes the pending ones and closes everything. Requests that
    /// take longer than `grace` are aborted.
    /// - Parameter notice: how long the node still serves requests while it reports that it is not
    ///   ready. It is skipped if there are no other stores.
    package func drain(
        notice: Duration = .zero, grace: TimeAmount = .seconds(30)
    ) async throws {
        await failpoints.reachedAside(.drainBegin)
        parts.splits.stop()
        parts.diagnosis.profiler.stop()
        // This comes first, while all ports are open. Load balancers that read /readyz then stop
        // sending requests, and those that still arrive are served normally.
        for core in parts.cores { core.post([.gateway(.stopping)]) }
        if notice > .zero, try await !parts.stores.isAlone() { try await Task.sleep(for: notice) }
        if await failpoints.reachedAside(.drainYield) != .kept { try await parts.stores.yield() }
        parts.cores[0].post([.shard(.stopping)])
        try await listeners.close()
        await failpoints.reachedAside(.drainQuiet)
        // All cores drain at the same time, because a waiting one would continue to accept
        // requests.
        let drains = parts.cores.map { core in
            let empty = core.loop.makePromise(of: Void.self)
            core.loop.execute { core.front.drain { empty.succeed() } }
            return (empty.futureResult, core.loop.scheduleTask(in: grace) { empty.succeed() })
        }
        for (empty, cutOff) in drains {
            try await empty.get()
            cutOff.cancel()
        }
        try await answerPeers(within: grace)
        await failpoints.reachedAside(.drainClose)
        await diskWatch.stop()
        try await parts.shutDown()
        await failpoints.reachedAside(.drainEnd)
    }

    /// Finishes requests of other stores, which send no new ones by now. A former leader may have
    /// pending writes from them. History: they were aborted, and one restart of a leader in 25 left
    /// a client with a write of unknown outcome.
    private func answerPeers(within grace: TimeAmount) async throws {
        let cutOffAt = NIODeadline.now() + grace
        // Core 0 is first, because it passes requests on to the other cores.
        for core in parts.cores {
            let answered = core.loop.makePromise(of: Void.self)
            core.loop.execute { core.answerPeers { answered.succeed() } }
            let cutOff = core.loop.scheduleTask(deadline: cutOffAt) { answered.succeed() }
            try await answered.futureResult.get()
            cutOff.cancel()
        }
    }

    /// Says which of its files the node has lost; nil if they are in place. A node with such a loss
    /// must end without a drain, which would write into whatever has taken their place. Blocks.
    package func findLoss() -> String? {
        // A directory that cannot be read is not known to be lost, and `DiskWatch` logs the error.
        try? parts.presence.findLoss()
    }

    /// The addresses of the other stores, from memory.
    package var otherAddresses: [String] {
        let (known, own) = (parts.peers.addresses, parts.peers.settings.identity.store)
        return known.stores.filter { $0 != own }.compactMap(known.address(of:))
    }

    /// Returns after each event loop has completed a turn, and thus not while one of them hangs.
    package func turnEveryLoop() async throws {
        for core in parts.cores { try await core.loop.submit {}.get() }
    }

    /// The progress of a new store. It ends when the store has its data.
    package func joinProgress() -> AsyncStream<JoinProgress> {
        AsyncStream(bufferingPolicy: .bufferingNewest(1)) { parts.stores.watchJoining($0) }
    }

    /// See `PeerHub.suggest`. Returns whether some store is still out of reach.
    package func suggest(
        _ addresses: [StoreID: String], by informants: [StoreID]
    ) async throws -> Bool {
        try await parts.peers.loop.submit { [hub = parts.peers] in
            hub.suggest(addresses, by: informants)
            return hub.clients.values.contains { !$0.isOpen }
        }.get()
    }

    /// Reads the certificate files again, for new connections. Returns nil without TLS.
    package func reloadCertificate() async -> TLSAcceptor.Reload? {
        guard let tls else { return nil }
        if await failpoints.reachedAside(.tlsReload) != nil {
            let reason = "the failpoint tls.reload is set to unreadable"
            return .kept(.unreadable(path: tls.paths.certificate, reason: reason))
        }
        return tls.reload(now: Clocks.wall())
    }

    /// The value of `storeMemoryBound` for a node that would start now.
    /// - Parameter diskBytes: the size of the file system that contains the data.
    package static func storeMemoryBound(cacheBytes: Int?, diskBytes: UInt64) -> Int {
        let options = options(cacheBytes, diskBytes: diskBytes, failpoints: FailpointRegistry())
        return options.storeMemoryBound + options.memory.openBytes
    }

    static func options(
        _ cacheBytes: Int?, diskBytes: UInt64, failpoints: FailpointRegistry,
        clock: CompactionClock? = nil
    ) -> RocksOptions {
        let machine = MachineResources.measured()
        var options = RocksOptions(for: machine, diskBytes: diskBytes)
        if let cacheBytes { options.cacheBytes = cacheBytes }
        options.failpoints = failpoints
        if let clock { options.isGarbage = [.raw: clock.isGarbage(failpoints)] }
        return options
    }
}

extension ServeSettings.TLSFiles {
    package var paths: TLSAcceptor.Paths {
        TLSAcceptor.Paths(certificate: certificate, key: key, authorities: peerAuthorities)
    }
}
