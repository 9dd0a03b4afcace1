/// A second process that starts a command, and kills it with all its descendants even if `martlet`
/// is killed or stopped.
///
/// The guard leads the command's process group, with all signals blocked, and adopts its orphans.
/// It receives deadlines on a socket, and answers with the states of the command. It kills when the
/// command ends, the latest deadline passes, or the socket closes. If daemons are kept, the end of
/// the command kills nothing: `martlet` knows whether the lock still holds, and decides.
internal import Base
private import CReaper
internal import CommandSupport
internal import Glibc
private import Settings

package struct CommandGuard {
    /// The first argument of a guard. Its socket, `keepsDaemons` and the command follow.
    private static let argument = "--guard-of-a-command"
    /// How often the clock is read, in milliseconds. Timers stand still in a suspended machine.
    private static let tickMilliseconds: UInt64 = 100

    /// The guard and its process group. The number is not reused, because it is never reaped.
    let group: pid_t
    /// nil if the guard was killed before it could tell, as by a command that kills its group.
    let command: pid_t?
    /// Becomes readable when the state of the command has changed.
    let link: Int32

    init(_ words: [String], variables: [String: String], until end: Instant, keepsDaemons: Bool)
        throws(SystemError)
    {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue), 0, &ends) == 0 else {
            throw .last
        }
        link = ends[1]
        _ = fcntl(link, F_SETFD, FD_CLOEXEC)
        Self.send(end.nanoseconds, on: link)
        do {
            defer { close(ends[0]) }
            group = try ChildProcess(
                words: ["martlet-guard", Self.argument, "\(ends[0])", "\(keepsDaemons)"] + words,
                path: "/proc/self/exe", variables: variables, group: 0, blocksSignals: true
            ).start()
        }
        // The first answer is the command's process, or the negative error of its start.
        command = Self.receive(Int32.self, on: link)
        if let command, command < 0 { throw SystemError(number: -command) }
    }

    /// If the message is lost, the guard keeps an earlier deadline, which is safe.
    func extend(until deadline: Instant) { Self.send(deadline.nanoseconds, on: link) }

    /// Waits for the next state. Unless daemons are kept, the descendants end with the command.
    func nextState() -> ChildProcess.State {
        if let status = Self.receive(Int32.self, on: link) { return ChildProcess.State(status) }
        // The guard itself has been killed, so orphans are found only by their groups.
        if let command { Descendants.kill(below: command) }
        for target in [-group] + (command.map { [-$0, $0] } ?? []) { Glibc.kill(target, SIGKILL) }
        return .killed(signal: SIGKILL)
    }

    /// The guard may have been stopped together with its group, and has to report the end.
    func kill() {
        Descendants.kill(below: group)
        Glibc.kill(group, SIGCONT)
    }

    /// Ends the guard alone, so that the processes below it survive.
    func dismiss() { Glibc.kill(group, SIGKILL) }

    // MARK: The guard's own process

    /// Runs the guard and ends, if this process has been started as one.
    package static func runIfAsked(_ arguments: [String]) {
        guard arguments.count > 3, arguments[0] == argument, getpgrp() == getpid(),
            let link = Int32(arguments[1]), fcntl(link, F_SETFD, FD_CLOEXEC) == 0,
            let keepsDaemons = Bool(arguments[2]), let first = receive(UInt64.self, on: link)
        else { return }
        do throws(SystemError) {
            guard martlet_adopt_orphans() == 0 else { throw .last }
            try CaughtSignals.begin([SIGCHLD])
            let command = try ChildProcess(words: Array(arguments[3...])).start()
            send(command, on: link)
            watch(command, link, until: Instant(nanoseconds: first), keepsDaemons: keepsDaemons)
        } catch {
            send(-error.number, on: link)
        }
        leave(.success)
    }

    private static func watch(
        _ command: pid_t, _ link: Int32, until first: Instant, keepsDaemons: Bool
    ) {
        var deadline = first
        while true {
            var status: Int32 = 0
            while case let child = waitpid(-1, &status, WNOHANG | WUNTRACED), child > 0 {
                guard child == command else { continue }
                let isDone = ChildProcess.State(status).hasEnded && !keepsDaemons
                if isDone { Descendants.kill(below: getpid()) }
                send(status, on: link)
                if isDone { return }
            }
            let rest = deadline.since(min(deadline, .sinceBoot)).wholeNanoseconds / 1_000_000
            let wait = Int32(min(rest + 1, tickMilliseconds))
            if CaughtSignals.wait(orFor: link, milliseconds: wait).isReadable {
                guard let next = receive(UInt64.self, on: link) else {
                    return Descendants.kill(below: getpid())
                }
                deadline = Instant(nanoseconds: next)
            } else if deadline <= .sinceBoot {
                Descendants.kill(below: getpid())
                // Only the command's end is left to wait for.
                deadline = .sinceBoot + .milliseconds(tickMilliseconds)
            }
        }
    }

    private static func send(_ number: some FixedWidthInteger, on link: Int32) {
        withUnsafeBytes(of: number) {
            _ = Glibc.send(link, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
        }
    }

    /// Returns nil when the other process has ended.
    private static func receive<Number: FixedWidthInteger>(
        _: Number.Type, on link: Int32
    ) -> Number? {
        var (number, count) = (Number.zero, 0)
        // A process that ends with unread messages causes one reset, ahead of its last message.
        repeat {
            count = withUnsafeMutableBytes(of: &number) { read(link, $0.baseAddress, $0.count) }
        } while count < 0 && (errno == EINTR || errno == ECONNRESET)
        return count == MemoryLayout<Number>.size ? number : nil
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
