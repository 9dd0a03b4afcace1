/// Reads the clocks. No other part of the node does this.
internal import Base
private import Glibc
internal import NIOCore

enum Clocks {
    /// CLOCK_BOOTTIME, which never jumps and continues while the machine is suspended. A lease that
    /// expired during a suspension is therefore over when the machine resumes.
    static func monotonic() -> Instant { Instant(nanoseconds: read(CLOCK_BOOTTIME)) }

    static func wall() -> WallTime { WallTime(milliseconds: read(CLOCK_REALTIME) / 1_000_000) }

    static func now() -> Now { Now(instant: monotonic(), wall: wall()) }

    /// The Unix time of `Instant.origin`.
    static func originNanoseconds() -> UInt64 { read(CLOCK_REALTIME) &- read(CLOCK_BOOTTIME) }

    static func threadNanoseconds() -> UInt64 { read(CLOCK_THREAD_CPUTIME_ID) }

    private static func read(_ clock: clockid_t) -> UInt64 {
        var time = timespec()
        let result = clock_gettime(clock, &time)
        invariant(result == 0, "Linux has clock \(clock)")
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }
}

/// The processor time of the thread that has made it. Any thread can read it.
struct ThreadClock: Sendable {
    private var id: Int32 = 0

    init() {
        let result = pthread_getcpuclockid(pthread_self(), &id)
        invariant(result == 0, "a running thread has a clock")
    }

    /// Zero after the thread has ended.
    var elapsed: Duration {
        var time = timespec()
        guard clock_gettime(id, &time) == 0 else { return .zero }
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}

extension EventLoop {
    /// Schedules a task, always slightly in the future. NIO runs all tasks that are due before it
    /// reads from its sockets, so a task that is always due at once would block them.
    func schedule(
        at time: Instant, delayMin: TimeAmount = .milliseconds(1),
        _ task: @escaping @Sendable () -> Void
    ) -> Scheduled<Void> {
        let rest = time.since(Clocks.monotonic()).wholeNanoseconds
        return scheduleTask(in: max(.nanoseconds(Int64(clamping: rest)), delayMin), task)
    }
}
