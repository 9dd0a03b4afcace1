/// Reports when an event loop has stalled, and the elections that its regions have won.
///
/// A timer that fires late shows a long turn, and also a paused or starved process. Unlike a
/// measurement of each turn, it costs the requests nothing.
internal import Base
internal import Logging
internal import NIOCore
internal import Node
internal import Replication
internal import Synchronization

/// `@unchecked Sendable`: the variables are used only on the event loop of the core.
final class LoopWatch: @unchecked Sendable {
    /// A stall may be up to this much longer than reported.
    private static let interval = Duration.milliseconds(100)
    private static let stall = Duration.milliseconds(300)

    let stalls = Atomic<UInt64>(0)
    private let logger: Logger
    private var electionsWon: UInt64 = 0
    /// The elections of one second share an event, because a failed store causes thousands.
    private var electionsDueAt = Instant.origin

    init(_ core: Core, logger: Logger) {
        self.logger = logger
        core.loop.execute { self.schedule(on: core) }
    }

    private func schedule(on core: Core) {
        let due = Clocks.monotonic() + Self.interval
        _ = core.loop.schedule(at: due) { [weak self, weak core] in
            guard let self, let core else { return }
            look(at: core, due: due)
            schedule(on: core)
        }
    }

    private func look(at core: Core, due: Instant) {
        let now = Clocks.monotonic()
        if now > due + Self.stall {
            stalls.add(1, ordering: .relaxed)
            let milliseconds = Int(now.since(due).wholeNanoseconds / 1_000_000)
            logger.warning(
                "an event loop did not respond, and its requests had to wait",
                metadata: [
                    "event": "loop_stalled", "core": .stringConvertible(core.index),
                    "duration_ms": .stringConvertible(milliseconds),
                    "try": "vmstat 1   # look for swapping, and for a lack of processor time",
                ])
        }
        guard now >= electionsDueAt else { return }
        electionsDueAt = now + .seconds(1)
        let (count, last) = core.inspect { $0.counters.electionsWon }
        guard count > electionsWon else { return }
        let won = Int(count - electionsWon)
        electionsWon = count
        logger.notice(
            "this store now leads region \(last)\(won > 1 ? " and \(won - 1) more" : "")",
            metadata: [
                "event": "leader_elected", "region": "\(last)", "count": .stringConvertible(won),
            ])
    }
}
