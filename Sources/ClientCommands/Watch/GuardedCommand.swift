/// The command of `martlet kv lock` in a process group of its own: its deadlines, the signals that
/// are passed on to it, and its use of the terminal.
///
/// It has a thread of its own, so that no request to the cluster can delay a deadline. The command
/// gets the terminal only when it asks for it, because another program of a pipeline may need it.
internal import Base
private import Dispatch
internal import Glibc

struct GuardedCommand {
    struct End {
        var state: ChildProcess.State
        /// The command was ended because the lock was lost.
        var wasCutOff: Bool
    }

    private let term: LockTerm
    private let lockGuard: LockGuard
    private let child: pid_t
    /// The last deadline that the guard has been sent.
    private var guardedUntil: Instant
    private var wasCutOff = false
    /// The controlling terminal, or -1.
    private let terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC)

    private static let forwarded = [SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGTSTP]
    /// How often the deadlines are checked, in milliseconds.
    private static let tickMilliseconds: Int32 = 50

    /// Returns when the command has ended and the rest of its group has been killed.
    static func run(
        _ words: [String], variables: [String: String], during term: LockTerm
    ) async -> Result<End, SystemError> {
        await withCheckedContinuation { continuation in
            DispatchQueue(label: "martlet.lock").async {
                continuation.resume(
                    returning: Result { () throws(SystemError) in
                        var command = try GuardedCommand(words, variables, term)
                        return command.supervise()
                    })
            }
        }
    }

    private init(
        _ words: [String], _ variables: [String: String], _ term: LockTerm
    ) throws(SystemError) {
        self.term = term
        guardedUntil = term.deadlines.kill
        lockGuard = try LockGuard(until: guardedUntil)
        try CaughtSignals.begin(Self.forwarded + [SIGCHLD])
        child = try ChildProcess(words: words, variables: variables, group: lockGuard.group).start()
    }

    private mutating func supervise() -> End {
        // A process in the background may only take the terminal back while it blocks this signal.
        var blocked = sigset_t(of: [SIGTTOU])
        pthread_sigmask(SIG_BLOCK, &blocked, nil)
        while true {
            var status: Int32 = 0
            if waitpid(child, &status, WNOHANG | WUNTRACED) == child {
                let state = ChildProcess.State(status)
                guard case .stopped(let signal) = state else { return finish(state) }
                handleStop(by: signal)
            }
            let deadlines = term.deadlines
            if deadlines.kill != guardedUntil {
                guardedUntil = deadlines.kill
                lockGuard.extend(until: guardedUntil)
            }
            enforce(deadlines)
            let caught = CaughtSignals.next(withinMilliseconds: Self.tickMilliseconds)
            if let caught, caught != SIGCHLD { send(caught) }
        }
    }

    private mutating func enforce(_ deadlines: LockTerm.Deadlines) {
        let now = Instant.sinceBoot
        guard now >= deadlines.terminate else { return }
        if now >= deadlines.kill {
            send(SIGKILL)
        } else if !wasCutOff {
            term.giveUp()
            send(SIGTERM)
        }
        wasCutOff = true
    }

    private func finish(_ state: ChildProcess.State) -> End {
        kill(-lockGuard.group, SIGKILL)
        _ = takeTerminalBack()
        let wasKilledByGuard = state == .killed(signal: SIGKILL) && guardedUntil <= .sinceBoot
        return End(state: state, wasCutOff: wasCutOff || wasKilledByGuard)
    }

    /// Signals the group, and the command itself if it has left the group.
    private func send(_ signal: Int32) {
        let targets =
            getpgid(child) == lockGuard.group ? [-lockGuard.group] : [-lockGuard.group, child]
        for target in targets {
            kill(target, signal)
            // A stopped process would not act on the signal.
            if signal == SIGTERM || signal == SIGHUP { kill(target, SIGCONT) }
        }
    }

    /// Gives the command the terminal that it waits for, or stops with it, so that the shell sees a
    /// stopped job. The lock is not renewed meanwhile.
    private func handleStop(by signal: Int32) {
        guard [SIGTSTP, SIGTTIN, SIGTTOU].contains(signal) else { return }
        if signal != SIGTSTP, terminal >= 0, tcgetpgrp(terminal) == getpgrp() {
            tcsetpgrp(terminal, lockGuard.group)
        } else {
            CaughtSignals.suspend(withGroup: takeTerminalBack())
            // A process without a shell cannot be suspended, and its command would stop again.
            usleep(UInt32(Self.tickMilliseconds) * 1000)
        }
        if Instant.sinceBoot < term.deadlines.kill { send(SIGCONT) }
    }

    /// Returns whether the command had the terminal.
    private func takeTerminalBack() -> Bool {
        terminal >= 0 && tcgetpgrp(terminal) == lockGuard.group
            && tcsetpgrp(terminal, getpgrp()) == 0
    }
}

/// Turns signals into bytes of a pipe, so that one thread handles them in order.
enum CaughtSignals {
    private static let ends: (read: Int32, write: Int32)? = {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { return nil }
        for end in ends {
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
        }
        return (ends[0], ends[1])
    }()

    /// A signal that is ignored, as under `nohup`, stays so, and the command inherits that.
    fileprivate static func begin(_ signals: [Int32]) throws(SystemError) {
        guard ends != nil else { throw SystemError(number: EMFILE) }
        for number in signals {
            var present = sigaction()
            sigaction(number, nil, &present)
            guard !present.isIgnoring else { continue }
            signal(number) { number in
                let saved = errno
                var byte = UInt8(number)
                _ = write(CaughtSignals.ends?.write ?? -1, &byte, 1)
                errno = saved
            }
        }
        var unblocked = sigset_t(of: signals)
        pthread_sigmask(SIG_UNBLOCK, &unblocked, nil)
    }

    fileprivate static func next(withinMilliseconds limit: Int32) -> Int32? {
        var wish = pollfd(fd: ends?.read ?? -1, events: Int16(POLLIN), revents: 0)
        var byte: UInt8 = 0
        return poll(&wish, 1, limit) > 0 && read(wish.fd, &byte, 1) == 1 ? Int32(byte) : nil
    }

    /// Stops this process as Ctrl-Z does, and returns when it continues.
    fileprivate static func suspend(withGroup: Bool) {
        let handler = signal(SIGTSTP, SIG_IGN)
        if withGroup { kill(0, SIGTSTP) }
        raiseWithDefaultAction(SIGTSTP)
        signal(SIGTSTP, handler)
    }

    static func raiseWithDefaultAction(_ number: Int32) {
        signal(number, SIG_DFL)
        var unblocked = sigset_t(of: [number])
        pthread_sigmask(SIG_UNBLOCK, &unblocked, nil)
        raise(number)
    }
}
