/// The parts with which an operator examines a node: its history, the settings of its log, its
/// profiler and its traces.
internal import Base
internal import Injection
internal import JSONBytes
internal import Logging
internal import NIOCore
internal import Node
internal import Placement
internal import Replication
internal import Sealing
internal import Synchronization
internal import Telemetry
internal import Terminal

final class NodeDiagnosis: Sendable {
    private struct State {
        var watches: [LoopWatch] = []
        var timer: RepeatedTask?
        /// When the log returns to its flags.
        var logChangeEnd: Now?
    }

    let settings: NodeSettings
    let info: NodeInfo
    let profiler = Profiler()
    let traces: TraceExporter?
    private let logger: Logger
    private let state = Mutex(State())

    init(_ settings: NodeSettings, _ info: NodeInfo, logger: Logger) {
        (self.settings, self.info, self.logger) = (settings, info, logger)
        traces = TraceExporter(settings.collector, of: info, logger: logger)
    }

    /// The data directory must have its identity: without one, `events/` makes it foreign.
    func start(_ cores: [Core], diskBytes: UInt64, keys: KeyRing?, failpoints: FailpointRegistry) {
        let failed: @Sendable (any Error) -> Void = { [logger] error in
            logger.warning(
                "the history of events cannot be kept on disk; requests are not affected",
                metadata: [
                    "event": "events_unwritten", "error": "\(error)",
                    "try": "df -h; dmesg | tail   # is the disk full or failing?",
                ])
        }
        do throws(EventFiles.Failure) {
            let fileBytes = min(EventHistory.fileBytesMax, diskBytes / EventHistory.diskShare)
            let place = EventHistory.Place(
                files: try EventFiles(in: settings.dataDirectory, fileBytes: Int(fileBytes)),
                store: UInt64(info.store.number), keys: keys, failpoints: failpoints,
                failed: failed)
            if let last = try settings.history.open(place) {
                logger.warning(
                    "the previous run did not stop cleanly: it was killed, or it has crashed",
                    metadata: [
                        "event": "unclean_start",
                        "last_event_at": "\(String(decoding: last.rfc3339, as: UTF8.self))",
                        "try": "journalctl -u martlet; journalctl -k   # show why it ended",
                    ])
            }
        } catch {
            failed(error)
        }
        settings.history.add(
            LogRecord(event: "started", "the node has started", ["version": .text(info.version)]))
        let timer = cores[0].loop.scheduleRepeatedTask(initialDelay: .zero, delay: .seconds(1)) {
            [weak self] _ in self?.passSecond()
        }
        let watches = cores.map { LoopWatch($0, logger: logger) }
        state.withLock { ($0.watches, $0.timer) = (watches, timer) }
    }

    /// Is called while the event loops still run.
    func stopTimers() {
        state.withLock { state in
            state.timer.take()?.cancel()
            state.watches = []
        }
    }

    func finish() async {
        await traces?.finish()
        await settings.history.close()
    }

    private func passSecond() {
        settings.history.passSecond()
        state.withLock { state in
            guard let end = state.logChangeEnd, end.instant <= Clocks.monotonic() else { return }
            state.logChangeEnd = nil
            settings.log.apply(LogChange())
        }
    }

    /// Returns the settings of the log after the change.
    func logSettings(after change: LogChange?) -> Finding {
        let end = state.withLock { state in
            guard let change else { return state.logChangeEnd }
            settings.log.apply(change)
            let end = Now(
                instant: Clocks.monotonic() + .seconds(change.seconds),
                wall: Clocks.wall().adding(seconds: change.seconds))
            state.logChangeEnd = change.isEmpty ? nil : end
            return state.logChangeEnd
        }
        var json = JSONWriter()
        json.beginObject()
        json.member("store_id", "\(info.store)")
        json.member("level", settings.log.level.rawValue)
        json.member("slow_ms", settings.log.slowNanoseconds / 1_000_000)
        if let end { json.member("expires_at", end.wall.rfc3339) }
        json.endObject()
        // Findings are ordered by their times, so this lists the stores by their numbers.
        return Finding(at: WallTime(milliseconds: UInt64(info.store.number)), json: json.bytes)
    }

    func measure(into scrape: inout Scrape) {
        settings.history.measure(into: &scrape)
        for watch in state.withLock({ $0.watches }) {
            scrape.add(.loopStalls, watch.stalls.load(ordering: .relaxed))
        }
        if let traces { traces.measure(into: &scrape) } else { SpanQueue().measure(into: &scrape) }
    }
}
