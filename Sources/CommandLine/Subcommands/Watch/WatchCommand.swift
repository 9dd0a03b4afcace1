/// `martlet kv watch`: prints each transaction that changes a range, or passes it to a command.
///
/// Events reach the command on its standard input and never in its command line, so keys and values
/// stay data.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Settings
internal import Terminal

struct WatchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "watch",
        abstract: "Print the changes of keys as they happen, one line of JSON per transaction.",
        discussion: """
            If its node fails, the command continues at any of its addresses. No
            transaction is lost or repeated.

              martlet kv watch users/
              martlet kv watch users/ --initial       # first the present entries
              martlet kv watch --key flag --since 5m --limit 1
              martlet kv watch config/ --exec 'jq -r ".changes[].key"'
            """)

    @OptionGroup var range: KeyRangeOptions

    @Option(help: ArgumentHelp("Only this key.", valueName: "key")) var key: String?

    @Option(
        help: ArgumentHelp("Begin after this time: \(Moment.forms). [now]", valueName: "time"),
        transform: Moment.init(option:))
    var since: Moment?

    @Flag(help: "First print the present entries, as snapshot events.") var initial = false
    @Flag(help: "Add the previous value to each change.") var previous = false
    @Flag(help: "Leave the values out.") var keys = false
    @Flag(help: "Also print progress events, whose version can be given to --since.")
    var progress = false

    @Option(help: ArgumentHelp("End after this many transactions. [never]", valueName: "n"))
    var limit: Int?

    @Option(
        help: ArgumentHelp(
            "Run this shell command for each event, which is its standard input. If it fails, the "
                + "watch ends with exit status 1.", valueName: "command"))
    var exec: String?

    @Flag(help: "Let the processes that --exec has started outlive the watch.")
    var keepDaemons = false

    @Flag(help: .private) var guarded = false

    @OptionGroup var form: TextForm
    @OptionGroup var values: ValueForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        try values.check(base64: form.base64)
        if initial, since != nil {
            throw ValidationError("--initial and --since exclude each other.")
        }
        if key != nil, range.prefix ?? range.prefixOption ?? range.start ?? range.end != nil {
            throw ValidationError("Give --key or a range, and not both.")
        }
        if let limit, limit < 1 { throw ValidationError("--limit is 1 or more.") }
        if keepDaemons, exec == nil { throw ValidationError("--keep-daemons needs --exec.") }
        if exec == "" { throw ValidationError("--exec needs a command.") }
    }

    func run() async throws {
        if exec != nil, !guarded, !keepDaemons { try await runUnderGuard() }
        signal(SIGPIPE, SIG_IGN)
        var server = try connection.connect(to: .versioned)
        warnOfIgnored(["--value-json": values.valueJson && keys], "with --keys")
        server.embedsValues = values.valueJson
        server.momentOption = "--since"
        if let key { _ = try form.key(key) }
        let bounds = try range.parameters(form) + [form.parameter("key", key)]
        let query = bounds + [keys ? "keys_only=true" : "", form.query, values.query]
        var version = try await since?.version(at: server)
        if initial {
            var state = InitialState(query, isOneKey: key != nil, hasValues: !keys, at: server)
            while let event = try await state.next() { try deliver(event, after: nil) }
            version = state.version
        }
        var feed = WatchFeed(
            query + [previous ? "previous=true" : ""], since: version, hasBegun: initial, at: server
        )
        var rest = limit ?? .max
        while rest > 0 {
            let before = feed.version
            let event = try await feed.next()
            if event.isCommit { rest -= 1 }
            if event.isCommit || progress { try deliver(event.line, after: before) }
            if exec == nil, WatchFeed.isOutputClosed { return }
        }
    }

    /// Runs this watch again below a guard, so that no command outlives it. One guard serves all
    /// events, and what a command leaves in the background lives as long as the watch.
    private func runUnderGuard() async throws(CommandFailure) -> Never {
        var words = ProgramArguments.words
        words.insert("--guarded", at: words.firstIndex(of: Self._commandName).map { $0 + 1 } ?? 0)
        switch await GuardedCommand.run(["/proc/self/exe"] + words) {
        case .success(let end):
            if case .killed(let signal) = end.state { leave(bySignal: signal) }
            end.passOn()
        case .failure(let error):
            let fact = "the guard of --exec cannot be started: \(error.reason)"
            throw CommandFailure(
                Diagnosis(.error, "command_failed", fact, advice: "ulimit -a"), .no)
        }
    }

    /// - Parameter version: the version from which a new watch would receive this event again.
    private func deliver(_ line: Bytes, after version: String?) throws(CommandFailure) {
        guard let exec else { return emit(line + [0x0A]) }
        let fact: String
        do throws(SystemError) {
            func run() throws(SystemError) -> ChildProcess.State {
                try ChildProcess.run(["/bin/sh", "-c", exec], input: line + [0x0A])
            }
            // The command gets the same signal, and may clean up before the guard would kill it.
            let end = try guarded ? CaughtSignals.postponingTheEnd(run) : run()
            guard end.shellStatus != 0 else { return }
            fact = "the command of --exec has ended with status \(end.shellStatus)"
        } catch {
            fact = "the command of --exec cannot be started: \(error.reason)"
        }
        let advice = version.map { "--since \($0)" } ?? "--initial"
        throw CommandFailure(
            Diagnosis(
                .error, "command_failed", fact, advice: "\(advice)   # begins with this event again"
            ), .no)
    }
}
