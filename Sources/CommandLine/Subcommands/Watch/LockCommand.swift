/// `martlet kv lock`: runs a command while it holds a lock in the cluster, as flock(1) does on one
/// machine.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import Settings
internal import Terminal

struct LockCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock",
        abstract: "Run a command while holding a lock for all machines.",
        discussion: """
            Waits until the key is free, takes it, and renews it while the command runs.
            If the renewals fail, the command gets SIGTERM, and it is killed with all
            its descendants before the lock can expire. The exit status is the command's;
            75 if the lock stayed taken, and 76 if it was lost.

            The command gets MARTLET_FENCING_TOKEN, which is higher for each later holder,
            and MARTLET_LOCK_OWNER, the value that the key has while the lock is held.

              martlet kv lock lock/report -- ./make-report.sh
              martlet kv lock lock/cron --wait 0 -- ./nightly.sh   # on one machine only
            """)

    @Argument(help: "The key of the lock.") var key: String

    @Argument(parsing: .postTerminator, help: "The command and its arguments, after --.")
    var command: [String] = []

    @Option(
        help: ArgumentHelp(
            "How long the lock outlives a holder that has failed.", valueName: "time"))
    var ttl = "30s"

    @Option(
        help: ArgumentHelp(
            "How long to wait for the lock, in whole seconds. [no limit]", valueName: "time"))
    var wait: String?

    @Flag(help: "When the command exits, let what it has started run on, without the lock.")
    var keepDaemons = false

    @OptionGroup var form: TextForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if command.isEmpty { throw ValidationError("Give the command after --, as in KEY -- ls.") }
        if let wait, TimeSpan(wait)?.wholeSeconds == nil {
            throw ValidationError("--wait is a time in whole seconds, as in 0 or 10m.")
        }
    }

    func run() async throws {
        let key = try form.key(key)
        let lock = ClusterLock(key: key.bytes, seconds: try secondsToLive(ttl))
        let server = try connection.connect(to: .versioned)
        // A renewal that hangs must not delay the release, so it has its own connection.
        let renewer = try connection.connect(to: .versioned)
        let deadline =
            wait.flatMap(TimeSpan.init).map { .sinceBoot + $0.duration } ?? Instant.distantFuture
        guard let (token, term) = try await lock.acquire(at: server, until: deadline) else {
            throw CommandFailure(
                Diagnosis(
                    .error, "lock_taken", "another client holds the lock",
                    advice: server.keyCommand("get --json", key.word, because: "shows its expiry")),
                .tryAgain)
        }
        let renewals = Task { await lock.keep(term, at: renewer) }
        let variables = ["MARTLET_FENCING_TOKEN": token, "MARTLET_LOCK_OWNER": lock.owner]
        let result = await GuardedCommand.run(
            command, variables: variables, during: term, keepsDaemons: keepDaemons)
        renewals.cancel()
        let wasOwn = await lock.release(term, at: server)
        switch result {
        case .failure(let error): leaveWithoutStart(error)
        case .success(let end) where end.wasCutOff || !wasOwn: throw lost(term, end)
        case .success(let end): end.passOn()
        }
    }

    private func lost(_ term: LockTerm, _ end: GuardedCommand.End) -> CommandFailure {
        let cause =
            end.wasCutOff && !term.isLost ? "was not renewed in time" : "was deleted or replaced"
        let effect = end.wasCutOff ? "so the command was ended" : "while the command ran"
        return CommandFailure(
            Diagnosis(
                .error, "lock_lost", "the lock \(cause), \(effect)",
                advice: "check the work that the lock has protected"), .outcomeUnknown)
    }

    /// Ends with the statuses that a shell uses.
    private func leaveWithoutStart(_ error: SystemError) -> Never {
        report(
            Diagnosis(
                .error, "command_not_started",
                "\(TextTable.printable(command[0])) cannot be started: \(error.reason)",
                advice: "-- sh -c COMMAND   # for a line with pipes or variables"), format: .text)
        leave(withStatusOfCommand: error.number == ENOENT ? 127 : 126)
    }
}
