/// A second process that kills the command of `martlet kv lock` even if that program is killed or
/// stopped.
///
/// The guard leads the command's process group, with all signals blocked. Its standard input is a
/// socket on which it receives deadlines. It kills the group when the latest deadline passes or the
/// socket closes.
internal import Base
internal import Glibc

package struct LockGuard {
    /// The only argument of a guard.
    static let argument = "--guard-of-a-lock"

    /// The guard's process group. The number is not reused, because the guard is never reaped.
    let group: pid_t
    private let link: Int32

    /// How often the clock is read, in milliseconds. Timers stand still in a suspended machine.
    private static let tickMilliseconds: UInt64 = 100

    init(until deadline: Instant) throws(SystemError) {
        var ends: [Int32] = [0, 0]
        let kind = Int32(SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, kind, 0, &ends) == 0 else { throw .last }
        defer { close(ends[0]) }
        link = ends[1]
        group = try ChildProcess(
            words: ["lock-guard", Self.argument], path: "/proc/self/exe", input: ends[0], group: 0,
            blocksSignals: true
        ).start()
        extend(until: deadline)
    }

    /// If the message is lost, the guard keeps an earlier deadline, which is safe.
    func extend(until deadline: Instant) {
        withUnsafeBytes(of: deadline.nanoseconds) {
            _ = send(link, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
        }
    }

    /// Runs the guard, if this process has been started as one.
    package static func runIfAsked(_ arguments: [String]) {
        var input = stat()
        guard arguments == [argument], getpgrp() == getpid(), fstat(STDIN_FILENO, &input) == 0,
            input.st_mode & S_IFMT == S_IFSOCK
        else { return }
        var deadline = receive()
        while let current = deadline {
            let rest = current.nanoseconds - min(current, .sinceBoot).nanoseconds
            var link = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
            if poll(&link, 1, Int32(min(rest / 1_000_000 + 1, tickMilliseconds))) > 0 {
                deadline = receive()
            } else if current <= .sinceBoot {
                deadline = nil
            }
        }
        kill(0, SIGKILL)
    }

    private static func receive() -> Instant? {
        var nanoseconds: UInt64 = 0
        let size = MemoryLayout<UInt64>.size
        return read(STDIN_FILENO, &nanoseconds, size) == size
            ? Instant(nanoseconds: nanoseconds) : nil
    }
}

extension Instant {
    /// The time on a clock that all processes share, and that counts while the machine is
    /// suspended.
    static var sinceBoot: Instant {
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        return Instant(nanoseconds: UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec))
    }
}
