/// The failpoints of one node: a table behind a lock, and a flag in front of it. While no failpoint
/// is set, each one costs a relaxed load of this flag.
///
/// Each node has its own registry, so that two nodes in one test do not share failpoints. An action
/// that waits blocks the thread that reached the failpoint: a `sleep` on an event loop delays every
/// connection of that core. docs/reference/failpoints.md lists the thread of each failpoint.
/// A `pause` ends when the failpoint is set again or cleared.
package import Base
internal import Dispatch
package import Failpoints
private import Glibc
internal import Synchronization

package final class FailpointRegistry: Sendable {
    private struct State: Sendable {
        var table: FailpointTable
        var paused: [Failpoint: [DispatchSemaphore]] = [:]
    }

    /// An action that was carried out, for the log.
    package struct Report: Sendable {
        package var point: Failpoint
        package var action: FailpointAction
    }

    /// Whether any failpoint is set.
    private let isArmed = Atomic<Bool>(false)
    /// One bit for each failpoint that is set, by its raw value: the first 64, and the rest.
    private let armed = Atomic<UInt64>(0)
    private let armedAbove = Atomic<UInt64>(0)
    private let state: Mutex<State>
    private let tell: @Sendable (Report) -> Void

    /// - Parameter tell: called for `print` and `panic`, on the thread that reached the failpoint.
    ///   After a `panic` the process ends when it returns.
    package init(
        _ settings: [FailpointSetting], generator: SeededGenerator,
        tell: @escaping @Sendable (Report) -> Void
    ) {
        let table = FailpointTable(settings, generator: generator)
        state = Mutex(State(table: table))
        self.tell = tell
        arm(table.mask)
    }

    /// A registry without any failpoint set, and without a log.
    package convenience init() {
        self.init([], generator: SeededGenerator(seed: 0)) { _ in }
    }

    /// Carries out the action that is set for this failpoint, and waits if the action does.
    /// - Returns: the fault that the caller must inject.
    // Hot path: called about six times per request.
    // Relaxed loads suffice, because a failpoint may take effect slightly after it is set.
    @discardableResult
    package func reached(_ point: Failpoint) -> InjectedFault? {
        isSet(point) ? act(at: point) : nil
    }

    /// Whether an action is set for this failpoint. Does not carry it out.
    package func isSet(_ point: Failpoint) -> Bool {
        isArmed.load(ordering: .relaxed) && hasBit(point)
    }

    @inline(never)
    private func hasBit(_ point: Failpoint) -> Bool {
        let word =
            point.rawValue < 64
            ? armed.load(ordering: .relaxed) : armedAbove.load(ordering: .relaxed)
        return word & 1 << UInt64(point.rawValue & 63) != 0
    }

    private func arm(_ mask: UInt128) {
        defer { isArmed.store(mask != 0, ordering: .relaxed) }
        armed.store(UInt64(truncatingIfNeeded: mask), ordering: .relaxed)
        armedAbove.store(UInt64(truncatingIfNeeded: mask >> 64), ordering: .relaxed)
    }

    /// `reached` for tasks of an executor whose threads must not block.
    @discardableResult
    package func reachedAside(_ point: Failpoint) async -> InjectedFault? {
        guard isSet(point) else { return nil }
        return await withCheckedContinuation { continuation in
            DispatchQueue.global().async { continuation.resume(returning: self.act(at: point)) }
        }
    }

    /// Changes or lists failpoints, from any thread. Threads that are paused at a changed failpoint
    /// continue.
    package func perform(_ command: FailpointCommand) -> [FailpointState] {
        state.withLock { state in
            let result = state.table.perform(command)
            let changed: [Failpoint] =
                switch command {
                case .list, .show: []
                case .set(let setting): [setting.point]
                case .clear(let point): [point]
                case .clearAll: Failpoint.allCases
                }
            for point in changed {
                for waiter in state.paused.removeValue(forKey: point) ?? [] { waiter.signal() }
            }
            arm(state.table.mask)
            return result
        }
    }

    /// The number of failpoints that are set.
    package var setCount: Int { state.withLock { $0.table.mask.nonzeroBitCount } }

    @inline(never)
    private func act(at point: Failpoint) -> InjectedFault? {
        var gate: DispatchSemaphore?
        let action = state.withLock { state in
            let action = state.table.reached(point)
            if action == .pause {
                let semaphore = DispatchSemaphore(value: 0)
                state.paused[point, default: []].append(semaphore)
                gate = semaphore
            }
            return action
        }
        switch action {
        case nil, .off: break
        case .return(let fault): return fault
        case .sleep(let milliseconds): rest(milliseconds)
        case .delay(let milliseconds): burn(milliseconds)
        case .yield: sched_yield()
        case .pause: gate?.wait()
        case .print: tell(Report(point: point, action: action ?? .off))
        case .panic(let text):
            tell(Report(point: point, action: .panic(text)))
            fatalError("failpoint \(point.name): \(text ?? "panic")")
        }
        return nil
    }

    /// Sleeps until an absolute time, so that a signal does not change the duration.
    private func rest(_ milliseconds: UInt64) {
        var end = timespec()
        clock_gettime(CLOCK_MONOTONIC, &end)
        end.tv_nsec += Int(milliseconds % 1000) * 1_000_000
        end.tv_sec += Int(milliseconds / 1000) + end.tv_nsec / 1_000_000_000
        end.tv_nsec %= 1_000_000_000
        while clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, nil) == EINTR {}
    }

    private func burn(_ milliseconds: UInt64) {
        let end = ContinuousClock.now + .milliseconds(Int64(milliseconds))
        while ContinuousClock.now < end {}
    }
}
