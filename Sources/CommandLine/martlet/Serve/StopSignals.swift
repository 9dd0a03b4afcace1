/// The signals of a node. SIGTERM and SIGINT stop it, and SIGHUP reloads its certificates. A
/// hang-up of its terminal and a failure of the node stop it too. A second request to stop ends the
/// process immediately.
///
/// This uses Dispatch sources, because swift-service-lifecycle does not support the second signal.
private import CommandSupport
private import Dispatch
private import Glibc
internal import Runtime
internal import Settings
private import Synchronization

final class StopSignals {
    enum Request: Hashable, Sendable {
        case stop, reload
        /// The node has reported a fatal error.
        case failed(NodeFailure)
    }

    let requests: AsyncStream<Request>
    private let stops = StopCount()
    /// Reports a fatal error. It may be called from any thread.
    let failed: @Sendable (NodeFailure) -> Void
    /// Signals are delivered as long as their sources are retained.
    private let sources: [any DispatchSourceSignal]

    /// Polls for a stop request, from any thread, without reading `requests`.
    var isStopWanted: @Sendable () -> Bool { { [stops] in stops.isAny } }

    /// Installs the signal handlers. On Linux, Dispatch replaces the default action itself. Setting
    /// SIG_IGN first would lose a signal that arrives in between.
    init() {
        let (stream, continuation) = AsyncStream.makeStream(of: Request.self)
        let queue = DispatchQueue(label: "martlet.signals")
        let stops = stops
        let hadTerminal = isatty(STDERR_FILENO) == 1
        requests = stream
        failed = { failure in
            _ = stops.next()
            continuation.yield(.failed(failure))
        }
        let registered = DispatchGroup()
        sources = [SIGTERM, SIGINT, SIGHUP].map { number in
            let source = DispatchSource.makeSignalSource(signal: number, queue: queue)
            source.setEventHandler {
                // After a hang-up, isatty returns 0.
                let isHangUp = hadTerminal && isatty(STDERR_FILENO) == 0
                if number == SIGHUP, !isHangUp {
                    continuation.yield(.reload)
                } else if stops.next() == 1 {
                    continuation.yield(.stop)
                } else {
                    leave(bySignal: number)
                }
            }
            registered.enter()
            source.setRegistrationHandler { registered.leave() }
            source.resume()
            return source
        }
        registered.wait()
    }
}

extension NodeFailure {
    var exitStatus: ExitStatus {
        switch self {
        case .store, .copied: .disk
        case .listener: .unreachable
        }
    }
}

private final class StopCount: Sendable {
    private let count = Atomic(0)

    var isAny: Bool { count.load(ordering: .relaxed) > 0 }

    func next() -> Int { count.add(1, ordering: .relaxed).newValue }
}
