/// Measures key ranges and regions of the local store on a thread of its own, when a client asks.
internal import API
internal import Base
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Placement
internal import Replication
internal import RocksStorage
internal import Storage
internal import Transactions

/// `@unchecked Sendable`: all variables are used only on the event loop of `peers`.
final class SizeMeter: @unchecked Sendable {
    /// How long the sizes of regions are reused, in relation to the time that they took. A page
    /// that is left open therefore keeps the thread busy for 2 % of the time.
    private static let restPerTime = 50

    private let engine: RocksEngine
    private let thread: NIOThreadPool
    private let peers: PeerHub
    private var waitingCount = 0
    private var regions: [GroupID: (route: RegionRoute, bytes: UInt64, until: Instant)] = [:]
    /// Whether the last measurement failed, so that repetitions are not logged.
    private var hasFailed = false

    init(engine: RocksEngine, thread: NIOThreadPool, peers: PeerHub) {
        self.engine = engine
        self.thread = thread
        self.peers = peers
    }

    /// Measures the pieces that the ranges have in these spans. Recorded outcomes are left out,
    /// because any caller can place them under any prefix (`OutcomeShares`).
    /// - Parameter done: gets nil if the store is too busy or too slow.
    func measure(
        _ ranges: [KeyRange], in spans: MeasuredSpans,
        done: @escaping @Sendable (Survey.Answer?) -> Void
    ) {
        let deadline = Clocks.monotonic() + Limits.sizeSurveyWait
        run(then: done) { [engine] in
            var answer = Survey.Answer()
            answer.coverage = Coverage(of: spans.current, around: ranges)
            let hasEntries = try engine.bytes(ofStored: KeyRange.all.sections) > 0
            let sections = try hasEntries ? SectionSpans(of: spans.all, in: engine.view()) : .init()
            for range in ranges {
                var byteCount: UInt64 = 0
                for entries in sections.entries(of: range) {
                    guard Clocks.monotonic() < deadline else { return nil }
                    byteCount += try engine.bytes(ofStored: entries)
                }
                for span in spans.all where span.overlaps(range) {
                    guard Clocks.monotonic() < deadline else { return nil }
                    byteCount += try engine.bytes(ofStored: span.intersection(range))
                }
                answer.sizes.append(byteCount)
            }
            return answer
        }
    }

    /// Adds the sizes that the map of the cluster has not supplied. A list does not wait long for a
    /// slow disk: it then has the earlier sizes, or none.
    func complete(_ reports: [RegionReport], done: @escaping @Sendable ([RegionReport]) -> Void) {
        let now = Clocks.monotonic()
        let due = reports.filter { $0.bytes == nil }.map(\.region).filter { region in
            let known = regions[region.route.region]
            return known?.route != region.route || known?.until ?? now <= now
        }
        guard !due.isEmpty, waitingCount == 0 else { return done(withSizes(reports)) }
        let timer = peers.loop.schedule(at: now + Limits.adminReadWait) {}
        timer.futureResult.whenComplete { _ in done(self.withSizes(reports)) }
        let take: @Sendable ([UInt64]?) -> Void = { [self] sizes in
            let end = Clocks.monotonic()
            let until = end + end.since(now) * Self.restPerTime
            if regions.count > Limits.regionsPerStore { regions = [:] }
            for (region, bytes) in zip(due, sizes ?? []) {
                regions[region.route.region] = (region.route, bytes, until)
            }
            timer.cancel()
        }
        run(then: take) { [engine] in try due.map(engine.bytes(of:)) }
    }

    private func withSizes(_ reports: [RegionReport]) -> [RegionReport] {
        reports.map { report in
            var report = report
            if let known = regions[report.region.route.region], known.route == report.region.route {
                report.bytes = report.bytes ?? known.bytes
            }
            return report
        }
    }

    private func run<Value: Sendable>(
        then done: @escaping @Sendable (Value?) -> Void,
        _ work: @escaping @Sendable () throws -> Value?
    ) {
        guard waitingCount < Limits.measurementsMax else { return done(nil) }
        waitingCount += 1
        thread.runIfActive(eventLoop: peers.loop, work).whenComplete { [self] result in
            waitingCount -= 1
            switch result {
            case .success(let value):
                hasFailed = false
                done(value)
            case .failure(let error):
                if !hasFailed, error is StorageError {
                    peers.logger.warning(
                        "the size of a key range cannot be measured; check the disk",
                        metadata: ["event": "size_unknown", "reason": "\(error)"])
                }
                hasFailed = true
                done(nil)
            }
        }
    }
}

extension KeyRange {
    /// The stored range of the index entries whose sections begin at a versioned key in this range
    /// of stored keys.
    var sections: KeyRange {
        let first = IndexSection.space
        func moved(_ bound: Key?) -> Key {
            guard let bytes = bound?.bytes, bytes.first ?? 0 <= VersionedSpace.prefix else {
                return Key([first + 1])
            }
            let rest = bytes.first == VersionedSpace.prefix ? bytes.dropFirst() : []
            return Key([first] + rest)
        }
        return KeyRange(start: moved(start), end: moved(end))
    }
}
