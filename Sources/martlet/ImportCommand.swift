/// `martlet import` and `martlet kv import`: write the entries that `martlet export` has printed.
///
/// Entries are sent in order, and each batch is durable before the next is sent. Writing an entry
/// twice does no harm, so failed batches are retried and an interrupted import can be repeated.
internal import API
internal import ArgumentParser
internal import Base
internal import Glibc
internal import HTTP
internal import Settings
internal import Terminal

struct ImportCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let group = Space.space.group
        let copy =
            Space.space == .raw
            ? "martlet export | martlet import --url http://other:7171"
            : "martlet export | martlet kv import   # copies the keys of the raw space"
        return CommandConfiguration(
            commandName: "import",
            abstract: "Store the entries of a file that martlet export has written.",
            discussion: """
                Replaces the values of keys that exist, and leaves other keys as they are. It
                can be repeated: an entry that is stored twice is the same as one stored once.

                  martlet \(group)import all.ndjson
                  martlet \(group)import users.ndjson.gz
                  \(copy)

                An entry is {"key":"a","value":"1"}. Bytes that are not text are in
                "key_base64" and "value_base64". With "expires_at":"2026-12-24T18:00:00Z" or
                "ttl_seconds":60 it expires. Entries may be on lines or in a JSON array, and
                the file may be UTF-8 or UTF-16, as it is or packed by gzip.
                """)
    }

    @Argument(
        help: "The file. Standard input is read if it is `-` or left out.", completion: .file())
    var file: String?

    @Flag(help: "Print the numbers of imported and expired entries as JSON.") var json = false
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect(to: Space.space)
        let words = json ? "import --json" : "import"
        var source = ImportInput.Source(
            descriptor: STDIN_FILENO, file: file == "-" ? nil : file,
            command: server.keyCommand(words))
        source.descriptor = try open(source)
        var entries = ImportEntries(ImportInput(source))
        var load = ImportLoad(server, retryTimeout: try connection.rules.duration())
        do throws(CommandFailure) {
            while let entry = try await next(&entries, &load) { try await load.add(entry) }
            try await load.flush()
        } catch {
            var failure = error
            let fact = error.diagnosis?.fact ?? ""
            if load.imported > 0 {
                failure.diagnosis?.fact = "\(load.importedText), then: \(fact)"
            }
            throw failure
        }
        if load.imported == 0, load.expired == 0 {
            let warning = Diagnosis(
                .warning, "input_empty",
                "there is no entry in the input; a failed export leaves an empty file",
                advice: nil)
            report(warning, format: .text)
        }
        if json {
            var object = JSONObject()
            object.add("imported", load.imported)
            object.add("expired", load.expired)
            return printLine(object.text)
        }
        let expired = load.expired == 0 ? "" : "; \(load.expired) had expired"
        printLine(load.importedText + expired)
    }

    /// Reads an entry. Before it reports invalid input, it writes the preceding entries.
    private func next(
        _ entries: inout ImportEntries, _ load: inout ImportLoad
    ) async throws(CommandFailure) -> ImportEntry? {
        do throws(CommandFailure) {
            return try entries.next()
        } catch {
            try await load.flush()
            throw error
        }
    }

    private func open(_ source: ImportInput.Source) throws(CommandFailure) -> Int32 {
        guard let file = source.file else {
            if StandardStream.isInteractive(STDIN_FILENO) {
                writeLine(
                    "Type entries like {\"key\":\"a\",\"value\":\"1\"}, and Ctrl-D to end.",
                    to: STDERR_FILENO)
            }
            return STDIN_FILENO
        }
        let descriptor = Glibc.open(file, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw ImportInput.unreadable(source, .last) }
        return descriptor
    }
}

/// Collects entries into batches, sends them, and counts them.
struct ImportLoad {
    private(set) var imported = 0
    private(set) var expired = 0
    var importedText: String { (imported == 1 ? "1 entry" : "\(imported) entries") + " imported" }
    private let server: Connection
    /// How long a failed batch is retried.
    private let retryTimeout: Duration
    private var operations = Bytes()
    private var lines: [Int] = []

    /// A log entry of this size does not delay other writes noticeably.
    private static let batchBytes = 1 << 20
    private static let batchOperations = 1_000
    private static let pauseMin = Duration.milliseconds(100)
    private static let pauseMax = Duration.seconds(1)

    init(_ server: Connection, retryTimeout: Duration) {
        self.server = server
        self.retryTimeout = retryTimeout
    }

    mutating func add(_ entry: ImportEntry) async throws(CommandFailure) {
        var timeToLive = ""
        switch entry.end {
        case .never: break
        case .seconds(let seconds): timeToLive = ",\"ttl_seconds\":\(seconds)"
        case .at(let time):
            let now = WallTime.current.milliseconds
            guard time.milliseconds > now else {
                expired += 1
                return
            }
            // Rounds up, because a time to live must not be zero.
            let seconds = (time.milliseconds - now + 999) / 1000
            timeToLive = ",\"ttl_seconds\":\(min(seconds, Limits.timeToLiveSecondsMax))"
        }
        if !lines.isEmpty { operations.append(UInt8(ascii: ",")) }
        operations += Bytes("{\"op\":\"put\",\"key_base64\":\"".utf8) + Base64.encode(entry.key)
        operations += Bytes("\",\"value_base64\":\"".utf8) + Base64.encode(entry.value)
        operations += Bytes("\"\(timeToLive)}".utf8)
        lines.append(entry.line)
        if operations.count >= Self.batchBytes || lines.count == Self.batchOperations {
            try await flush()
        }
    }

    mutating func flush() async throws(CommandFailure) {
        guard !lines.isEmpty else { return }
        let body = Bytes("{\"ops\":[".utf8) + operations + Bytes("]}".utf8)
        let end = ContinuousClock.now + retryTimeout
        var pause = Self.pauseMin
        while let failure = await send(body) {
            guard failure.isWorthRepeating, .now + pause < end else { throw failure }
            do { try await Task.sleep(for: pause) } catch { throw failure }
            pause = min(pause * 2, Self.pauseMax)
        }
        imported += lines.count
        operations.removeAll(keepingCapacity: true)
        lines.removeAll(keepingCapacity: true)
    }

    /// Returns nil if every entry was written.
    private func send(_ body: Bytes) async -> CommandFailure? {
        do throws(CommandFailure) {
            let response = try await server.call(
                "POST", server.target("batch"),
                headers: [ClientHeader("content-type", "application/json")], body: body)
            let answer = try AnswerObject(response.body, of: server.origin)
            for (line, result) in zip(lines, answer.objects("results")) {
                guard case .object(let problem)? = result["error"] else { continue }
                return failure(AnswerObject(problem), line)
            }
            return nil
        } catch {
            return error
        }
    }

    private func failure(_ problem: AnswerObject, _ line: Int) -> CommandFailure {
        let code = problem.text("code") ?? ""
        let status = ServerProblem.exitStatus(
            of: code, status: Int(problem.number("status") ?? 500))
        return CommandFailure(
            Diagnosis(
                .error, Table.printable(code),
                "line \(line): " + Table.printable(problem.text("detail") ?? "no detail given"),
                advice: "repeat the command: importing an entry twice does no harm"), status)
    }
}

extension CommandFailure {
    /// The node may accept the batch in a moment. If it has written it already, writing it again
    /// changes nothing.
    fileprivate var isWorthRepeating: Bool {
        [.tryAgain, .outcomeUnknown, .unreachable].contains(status)
            && diagnosis?.code != "not_martlet"
    }
}
