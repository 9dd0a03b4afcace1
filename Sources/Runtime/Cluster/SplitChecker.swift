/// Splits the regions that this store leads when their keys exceed the region size, and tells the
/// shard their sizes for its reports.
///
/// It visits the regions in portions and estimates their sizes on a thread that may wait for the
/// disk. A split that is refused or lost is requested again at the next visit.
///
/// The first split prevents a return to a program without regions, so an upgrade alone never causes
/// it: the operator has to request a split, or set `--region-size` or the number of replicas. A
/// cluster that this program has founded needs none of these.
internal import Base
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Placement
internal import Replication
internal import RocksStorage
internal import Storage

/// `@unchecked Sendable`: all variables are used only on the event loop of `peers`.
final class SplitChecker: @unchecked Sendable {
    static let changeID = GroupChangeID.automatic
    /// The default region size. A snapshot of it takes eight seconds, and smaller regions would
    /// share fewer log entries between their writes.
    private static let regionBytesDefault: UInt64 = 1 << 30
    /// The pause between two portions, in which a region grows by a fraction of the default size.
    private static let pause = TimeAmount.seconds(1)

    /// The pause after a measurement in relation to its duration, because it visits the memtables.
    private static let restPerTime = 100

    private struct Findings: Sendable {
        var splits: [(route: RegionRoute, key: Key)] = []
        var sizes: [GroupID: UInt64] = [:]
        /// Whether the regions may be split.
        var isAllowed: Bool
        var measuring = Duration.zero
    }

    private let regionBytes: UInt64?
    /// Set for good once splits need no request.
    private var isAllowed: Bool
    /// Whether the current pass over the regions measures them, and when the next one may.
    private var isMeasuring = false
    private var mayMeasureAt = Instant.origin
    private let engine: RocksEngine
    private let thread: NIOThreadPool
    private let peers: PeerHub
    /// The stored key at which the next portion starts.
    private var position = Key.least
    private var timer: Scheduled<Void>?
    private var isStopped = false
    /// The last logged problem, so that retries do not repeat it.
    private var problem: String?

    init(
        regionBytes: Int?, isFounder: Bool, engine: RocksEngine, thread: NIOThreadPool,
        peers: PeerHub
    ) {
        isAllowed = regionBytes != nil || isFounder
        self.regionBytes = regionBytes.map { UInt64($0) }
        self.engine = engine
        self.thread = thread
        self.peers = peers
    }

    func start() { peers.loop.execute { self.schedule() } }

    func stop() {
        peers.loop.execute {
            self.isStopped = true
            self.timer?.cancel()
            self.timer = nil
        }
    }

    /// Receives the result of an automatic split. Other refusals than `impossible` are temporary.
    func changed(_ result: GroupChangeResult) {
        if case .impossible(let reason) = result { warn(reason) }
        if result == .done { problem = nil }
    }

    private func schedule() {
        guard !isStopped else { return }
        timer = peers.loop.scheduleTask(in: Self.pause) { self.checkPortion() }
    }

    private func checkPortion() {
        guard let core = peers.switchboard.all.first else { return schedule() }
        let isActive = peers.addresses.cluster.state != nil
        if position == .least { isMeasuring = isActive && mayMeasureAt <= Clocks.monotonic() }
        let portion = core.inspect { $0.regions(from: position, limit: Limits.regionsPerPortion) }
        // The last local region need not be the last of the cluster.
        let end = portion.count == Limits.regionsPerPortion ? portion.last?.range.end : nil
        position = end ?? .least
        let led = portion.filter { region in core.inspect { $0.leads(region.route.region) } }
        guard !led.isEmpty else { return schedule() }
        let isAllowed = isAllowed || isActive || core.inspect { $0.isSplit }
        thread.runIfActive(eventLoop: peers.loop) { [isMeasuring] in
            try self.examine(led, isAllowed: isAllowed, measuring: isMeasuring)
        }.whenComplete { self.take($0, on: core) }
    }

    /// Runs on the thread.
    private func examine(
        _ regions: [RegionDescriptor], isAllowed: Bool, measuring: Bool
    ) throws -> Findings {
        var found = Findings(
            isAllowed: try isAllowed || ClusterState.stored(in: engine.latest) != nil)
        for region in regions where found.isAllowed && !region.isSystem {
            let key = try SplitPoint.find(
                in: region, above: regionBytes ?? Self.regionBytesDefault, view: engine.latest,
                size: engine.approximateBytes(of:))
            if let key { found.splits.append((region.route, key)) }
        }
        guard measuring else { return found }
        let start = Clocks.monotonic()
        for region in regions { found.sizes[region.route.region] = try engine.bytes(of: region) }
        found.measuring = Clocks.monotonic().since(start)
        return found
    }

    private func take(_ result: Result<Findings, any Error>, on core: Core) {
        guard !isStopped else { return }
        defer { schedule() }
        do {
            let found = try result.get()
            isAllowed = found.isAllowed
            // A region that has split meanwhile has another size.
            func isCurrent(_ region: RegionRoute, at key: Key) -> Bool {
                core.inspect { $0.regions(from: key, limit: 1) }.first?.route == region
            }
            var events = found.splits.filter { isCurrent($0.route, at: $0.key) }.map {
                Event.change($0.route.region, Self.changeID, .split(border: $0.key), nil)
            }
            if !found.sizes.isEmpty {
                events.append(.placement(.measured(found.sizes)))
                let rest = found.measuring * Self.restPerTime
                mayMeasureAt = max(mayMeasureAt, Clocks.monotonic()) + rest
            }
            if !events.isEmpty { core.post(events.map { Delivery(to: .shard, $0) }) }
        } catch {
            warn("\(error)")
        }
    }

    private func warn(_ reason: String) {
        guard problem != reason else { return }
        problem = reason
        peers.logger.warning(
            "a large region cannot be split; it still serves, and the node tries again",
            metadata: ["event": "split_failed", "reason": "\(reason)"])
    }
}
