/// Splits the regions that this store leads when their keys exceed the region size.
///
/// It visits the regions in portions and estimates their sizes on a thread that may wait for the
/// disk. A split that is refused or lost is requested again at the next visit.
///
/// The first split prevents a return to a program without regions, so an upgrade alone never causes
/// it: the operator has to request a split or set `--region-size`.
internal import Base
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Replication
internal import RocksStorage
internal import Storage

/// `@unchecked Sendable`: all variables are used only on the event loop of `peers`.
final class SplitChecker: @unchecked Sendable {
    /// The id of all automatic splits. `StoreChanges` counts its ids up from 1.
    static let changeID = GroupChangeID(.max)
    /// The default region size. A snapshot of it takes eight seconds, and smaller regions would
    /// share fewer log entries between their writes.
    private static let regionBytesDefault: UInt64 = 1 << 30
    /// The pause between two portions, in which a region grows by a fraction of the default size.
    private static let pause = TimeAmount.seconds(1)

    private typealias Split = (route: RegionRoute, key: Key)

    private let regionBytes: UInt64?
    private let engine: RocksEngine
    private let thread: NIOThreadPool
    private let peers: PeerHub
    /// The stored key at which the next portion starts.
    private var position = Key.least
    private var timer: Scheduled<Void>?
    private var isStopped = false
    /// The last logged problem, so that retries do not repeat it.
    private var problem: String?

    init(regionBytes: Int?, engine: RocksEngine, thread: NIOThreadPool, peers: PeerHub) {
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
        guard let core = peers.switchboard.all.first,
            regionBytes != nil || core.inspect({ $0.isSplit })
        else { return schedule() }
        let portion = core.inspect { $0.regions(from: position, limit: Limits.regionsPerPortion) }
        position = portion.last?.range.end ?? .least
        let led = portion.filter { region in core.inspect { $0.leads(region.route.region) } }
        thread.runIfActive(eventLoop: peers.loop) { try led.compactMap(self.split(of:)) }
            .whenComplete { self.request($0, on: core) }
    }

    /// Runs on the thread.
    private func split(of region: RegionDescriptor) throws -> Split? {
        let key = try SplitPoint.find(
            in: region, above: regionBytes ?? Self.regionBytesDefault, view: engine.view(),
            size: engine.approximateBytes(of:))
        return key.map { (region.route, $0) }
    }

    private func request(_ splits: Result<[Split], any Error>, on core: Core) {
        guard !isStopped else { return }
        do {
            // A region that has split meanwhile has another size.
            for (route, key) in try splits.get()
            where core.inspect({ $0.regions(from: key, limit: 1) }).first?.route == route {
                let event = Event.change(route.region, Self.changeID, .split(border: key), nil)
                core.post([Delivery(to: .shard, event)])
            }
        } catch {
            warn("\(error)")
        }
        schedule()
    }

    private func warn(_ reason: String) {
        guard problem != reason else { return }
        problem = reason
        peers.logger.warning(
            "a large region cannot be split; it still serves, and the node tries again",
            metadata: ["event": "split_failed", "reason": "\(reason)"])
    }
}
