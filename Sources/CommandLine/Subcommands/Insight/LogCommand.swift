/// `martlet log`: shows or changes the log level and the threshold of slow requests.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Placement
internal import Terminal

struct LogCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "log",
        abstract: "Show the log level of each store, or change it without a restart.",
        discussion: """
              martlet log
              martlet log --level debug --slow 50ms --for 10m

            A change replaces the previous one. Afterwards, and after a restart, the
            flags of each node apply again.
            """)

    @Option(
        help: ArgumentHelp(
            "The least important messages to log, from trace to critical.", valueName: "level"),
        completion: .list(LogChange.levels))
    var level: String?

    @Option(
        help: ArgumentHelp("Count longer requests as slow, as in 50ms.", valueName: "time"),
        transform: Self.milliseconds)
    var slow: UInt64?

    @Option(
        name: .customLong("for"),
        help: ArgumentHelp("How long the change lasts, up to 24h. [10m]", valueName: "time"),
        transform: Self.milliseconds)
    var lasting: UInt64?

    @Flag(help: "Return to the flags of each node now.") var reset = false

    @Option(help: ArgumentHelp("Show or change only this store. [all]", valueName: "id"))
    var store: UInt32?
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    private var setsValues: Bool { level != nil || slow != nil }

    func validate() throws {
        if let level, !LogChange.levels.contains(level) {
            throw ValidationError("--level is one of \(LogChange.levels.joined(separator: ", ")).")
        }
        if reset, setsValues { throw ValidationError("--reset excludes --level and --slow.") }
        if slow ?? 0 > Limits.slowMillisecondsMax { throw ValidationError("--slow is at most 1h.") }
        guard let lasting else { return }
        guard setsValues else { throw ValidationError("--for needs --level or --slow.") }
        guard 1...Limits.logChangeSecondsMax ~= lasting / 1_000 else {
            throw ValidationError("--for must be from 1s to 24h.")
        }
    }

    func run() async throws {
        var change = JSONObject()
        if let level { change.add("level", level) }
        if let slow { change.add("slow_ms", Int(slow)) }
        if let lasting { change.add("ttl_seconds", Int(lasting / 1_000)) }
        let (server, changes) = (try connection.connect(), setsValues || reset)
        let target = Bytes(("/v1/debug/log" + (store.map { "?store=\($0)" } ?? "")).utf8)
        let body = try await server.call(
            changes ? "PUT" : "GET", target,
            headers: changes ? [ClientHeader("content-type", "application/json")] : [],
            body: changes ? Bytes(change.text.utf8) : nil, json: output.isJSON
        ).body
        try server.show(body, output) { printTable(of: $0) }
    }

    private func printTable(of answer: AnswerObject) {
        var table = TextTable("store", "level", "slow", "until")
        for store in answer.objects("stores") {
            table.add(
                store.text("store_id") ?? "-", store.text("level") ?? "-",
                "\(store.number("slow_ms") ?? 0)ms", store.text("expires_at") ?? "-")
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
    }

    /// A bare number is refused, because `--slow 50` would mean seconds.
    private static func milliseconds(_ text: String) throws -> UInt64 {
        guard text == "0" || !text.isDigits, let span = TimeSpan(text) else {
            throw ValidationError("It must be a duration with its unit, such as 50ms or 10m.")
        }
        return span.duration.wholeNanoseconds / 1_000_000
    }
}
