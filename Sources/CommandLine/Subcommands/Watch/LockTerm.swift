/// How long the holder of a lock may rely on it, shared by the renewals and the guarded command.
///
/// The holder counts the time to live from before it sent a request, and the cluster from the
/// write. So the holder's term ends before another client can take the lock.
internal import Base
private import Synchronization

final class LockTerm: Sendable {
    struct Deadlines {
        /// When the command gets SIGTERM.
        var terminate: Instant
        /// When it is killed with its descendants.
        var kill: Instant
    }

    private struct State {
        var confirmedAt: Instant
        /// A later renewal no longer counts, because the command is being ended.
        var isGivenUp = false
        /// The key was deleted or belongs to another client.
        var isLost = false
    }

    let timeToLive: Duration
    private let state: Mutex<State>

    /// The pause between renewals leaves half of the time to live for attempts that fail.
    var renewalPause: Duration { timeToLive / 4 }
    /// The limit of one attempt, so that three nodes can be asked in that half.
    var attemptLimit: Duration { timeToLive / 6 }

    /// - Parameter sent: the time before the request that took the lock.
    init(timeToLive: Duration, sent: Instant) {
        self.timeToLive = timeToLive
        state = Mutex(State(confirmedAt: sent))
    }

    /// The last tenth of the time to live covers clocks of different speed.
    var deadlines: Deadlines {
        let state = state.withLock { $0 }
        guard !state.isLost else { return Deadlines(terminate: .origin, kill: .origin) }
        return Deadlines(
            terminate: state.confirmedAt + timeToLive * 3 / 4,
            kill: state.confirmedAt + timeToLive * 9 / 10)
    }

    var nextRenewal: Instant { state.withLock { $0.confirmedAt } + renewalPause }

    var isLost: Bool { state.withLock { $0.isLost } }

    func renew(sent: Instant) { state.withLock { if !$0.isGivenUp { $0.confirmedAt = sent } } }

    func giveUp() { state.withLock { $0.isGivenUp = true } }

    func lose() { state.withLock { $0.isLost = true } }
}
