/// A command that never outlives this process, in a process group of its own: the deadlines of its
/// lock, the signals that are passed on to it, and its use of the terminal.
///
/// It has a thread of its own, so that no request to the cluster can delay a deadline. The command
/// gets the terminal only when it asks for it, because another program of a pipeline may need it.
internal import Base
internal import CommandSupport
private import Dispatch
internal import Glibc

struct GuardedCommand {
    struct End {
        var state: ChildProcess.State
        /// The command was ended because the lock was lost.
        var wasCutOff: Bool

        /// Ends this process as the command has ended.
        func passOn() -> Never {
            // A shell ends its loop only if Ctrl-C has killed the program that it waits for.
            if state == .killed(signal: SIGINT) { leave(bySignal: SIGINT) }
            leave(withStatusOfCommand: state.shellStatus)
        }
    }

    private let term: LockTerm?
    private let keepsDaemons: Bool
    private let commandGuard: CommandGuard
    /// The last deadline that the guard has been sent.
    private var guardedUntil: Instant
    private var wasCutOff = false
    /// The controlling terminal, or -1.
    private let terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC)

    private static let forwarded = [SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGTSTP]
    /// How often the deadlines are checked, in milliseconds.
    private static let tickMilliseconds: Int32 = 50

    /// Returns when the command has ended and all its descendants have been killed.
    /// - Parameter keepsDaemons: spares them if the command exits while the lock holds.
    static func run(
        _ words: [String], variables: [String: String] = [:], during term: LockTerm? = nil,
        keepsDaemons: Bool = false
    ) async -> Result<End, SystemError> {
        await withCheckedContinuation { continuation in
            DispatchQueue(label: "martlet.lock").async {
                continuation.resume(
                    returning: Result { () throws(SystemError) in
                        var command = try GuardedCommand(words, variables, term, keepsDaemons)
                        return command.supervise()
                    })
            }
        }
    }

    private init(
        _ words: [String], _ variables: [String: String], _ term: LockTerm?, _ keepsDaemons: Bool
    ) throws(SystemError) {
        self.term = term
        self.keepsDaemons = keepsDaemons
        guardedUntil = term?.deadlines.kill ?? .distantFuture
        try CaughtSignals.begin(Self.forwarded)
        commandGuard = try CommandGuard(
            words, variables: variables, until: guardedUntil, keepsDaemons: keepsDaemons)
    }

    private mutating func supervise() -> End {
        // A process in the background may only take the terminal back while it blocks this signal.
        var blocked = sigset_t(of: [SIGTTOU])
        pthread_sigmask(SIG_BLOCK, &blocked, nil)
        while true {
            if let term { enforce(term) }
            let (caught, hasChanged) = CaughtSignals.wait(
                orFor: commandGuard.link, milliseconds: Self.tickMilliseconds)
            if let caught { send(caught) }
            guard hasChanged else { continue }
            let state = commandGuard.nextState()
            guard case .stopped(let signal) = state else { return finish(state) }
            handleStop(by: signal)
        }
    }

    private mutating func enforce(_ term: LockTerm) {
        let (deadlines, now) = (term.deadlines, Instant.sinceBoot)
        if deadlines.kill != guardedUntil {
            guardedUntil = deadlines.kill
            commandGuard.extend(until: guardedUntil)
        }
        guard now >= deadlines.terminate else { return }
        if now >= deadlines.kill {
            commandGuard.kill()
        } else if !wasCutOff {
            term.giveUp()
            send(SIGTERM)
        }
        wasCutOff = true
    }

    private func finish(_ state: ChildProcess.State) -> End {
        _ = takeTerminalBack()
        let wasKilledByGuard = state == .killed(signal: SIGKILL) && guardedUntil <= .sinceBoot
        if keepsDaemons {
            if case .exited = state, !wasCutOff {
                commandGuard.dismiss()
            } else {
                commandGuard.kill()
            }
        }
        return End(state: state, wasCutOff: wasCutOff || wasKilledByGuard)
    }

    /// Signals the group, and the command if it has left the group, as `timeout` does.
    private func send(_ signal: Int32) {
        let (group, command) = (commandGuard.group, commandGuard.command ?? commandGuard.group)
        let own = getpgid(command)
        for target in [-group] + (own == group ? [] : [own == command ? -command : command]) {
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
            tcsetpgrp(terminal, commandGuard.group)
        } else {
            CaughtSignals.suspend(withGroup: takeTerminalBack())
            // A process without a shell cannot be suspended, and its command would stop again.
            usleep(UInt32(Self.tickMilliseconds) * 1000)
        }
        if Instant.sinceBoot < term?.deadlines.kill ?? .distantFuture { send(SIGCONT) }
    }

    /// Returns whether the command had the terminal.
    private func takeTerminalBack() -> Bool {
        terminal >= 0 && tcgetpgrp(terminal) == commandGuard.group
            && tcsetpgrp(terminal, getpgrp()) == 0
    }
}
