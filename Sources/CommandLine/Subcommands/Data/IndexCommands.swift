/// `martlet index`: declares, lists and removes the indexes of a cluster.
///
/// The cluster builds and removes an index by itself, so the end of a command cancels nothing.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import MartletClient
internal import Settings
internal import Terminal

struct IndexCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "index",
        abstract: "Let queries read only the rows that they need.",
        discussion: """
            An index covers members of the JSON values below a prefix of versioned keys.
            Every write keeps it current, and queries use it by themselves.

              martlet index create email users/ -c email:text_lower --unique
              martlet index list
              martlet index remove email
            """,
        subcommands: [CreateIndexCommand.self, ListIndexesCommand.self, RemoveIndexCommand.self])
}

struct CreateIndexCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Declare an index, and wait until it is built.",
        discussion: """
            Reads and writes go on meanwhile, and the command may be repeated. The types
            are those of kv query. A column of the type json indexes a list's elements.

              martlet index create email users/ -c email:text_lower --unique
              martlet index create best posts/ -c tags:json,likes:int64 --descending likes
            """)

    @Argument(help: "The name that queries and errors show.") var name: String
    @Argument(help: "Index the versioned keys that begin with this text.") var prefix: String

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "The members and their types, as in city:text,age:int64.", valueName: "list"))
    var columns: [String]

    @Option(help: ArgumentHelp("The columns that queries sort downwards.", valueName: "list"))
    var descending: [String] = []

    @Flag(help: "Refuse a second row with the same values.") var unique = false
    @Flag(help: "End as soon as the index is declared.") var noWait = false
    @Flag(help: "Print the index as JSON.") var json = false
    @OptionGroup var form: TextForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        try IndexCall.check(name)
        do { _ = try definition(of: []) } catch let error as MartletError {
            throw ValidationError(error.detail)
        }
    }

    private func definition(of prefix: Bytes) throws -> Bytes {
        try Client.Index.definition(
            prefix: prefix, columns: columns.joined(separator: ","),
            descending: descending.joined(separator: ","), isUnique: unique)
    }

    func run() async throws {
        let request = try IndexCall(name, connection)
        let server = request.server
        var response = try await server.call(
            "PUT", request.target, headers: [ClientHeader("content-type", "application/json")],
            body: try definition(of: try form.bytes(prefix, "the prefix")), changes: .indexes,
            json: json)
        if !noWait { response = try await request.wait(after: response, while: "building") }
        let index = try AnswerObject(response.body, of: server.origin)
        guard response.status != 404, let state = index.text("state"), state != "removing" else {
            throw CommandFailure(
                .no, "index_not_found", "another client has removed the index \(name)",
                advice: server.indexesAdvice)
        }
        guard state != "violated" else {
            let keys = index.objects("violations").map {
                String(decoding: form.text($0.bytes("key") ?? []), as: UTF8.self)
            }
            throw CommandFailure(
                .dataWrong, "unique_violation",
                "the index \(name) refuses new duplicates, but stored rows are duplicates or do "
                    + "not fit its columns, such as \(keys.joined(separator: ", "))",
                advice: "correct these rows and repeat the command; or "
                    + server.command("index remove", shellQuoted(name)))
        }
        if json { return emit(response.body) }
        printLine(TextTable.printable("index \(name) is \(state)"))
    }
}

struct ListIndexesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show each index and its state.",
        discussion: "  martlet index list")

    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect(to: .versioned)
        form.warnIfIgnored(by: output)
        let body = try await server.call("GET", server.target("indexes"), json: output.isJSON).body
        if output.isDocument { return try output.emitDocument(body) }
        var table = TextTable("name", "state", "built", "unique", "prefix", "columns")
        for index in try AnswerObject(body, of: server.origin).objects("indexes") {
            let columns = index.objects("columns").map { column in
                let member = column.text("path") ?? column.text("name") ?? ""
                let direction = column.flag("descending") == true ? " desc" : ""
                return "\(member):\(column.text("type") ?? "")\(direction)"
            }
            let state = index.text("state") ?? ""
            let built = "\(index.builtPercent ?? 100)\(output.isAligned ? " %" : "")"
            table.addPrintable(
                TextTable.printable(index.text("name") ?? ""), TextTable.printable(state),
                state == "removing" ? "-" : built, index.flag("unique") == true ? "yes" : "no",
                TextTable.printable(form.text(index.bytes("prefix") ?? [])),
                TextTable.printable(columns.joined(separator: ",")))
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
    }
}

struct RemoveIndexCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove an index. Its rows stay.",
        discussion: "  martlet index remove email")

    @Argument(help: "The name of the index.") var name: String
    @Flag(help: "Do not wait until the name is free again.") var noWait = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws { try IndexCall.check(name) }

    func run() async throws {
        let request = try IndexCall(name, connection)
        let response = try await request.server.call("DELETE", request.target, changes: .indexes)
        if !noWait { _ = try await request.wait(after: response, while: "removing") }
    }
}

/// The route of one index, and the wait for its next state.
private struct IndexCall {
    let server: NodeClient
    let target: Bytes
    private let name: String
    /// A timeout that the user has given applies to the whole wait.
    private let hasDeadline: Bool

    /// Short enough for a smooth progress bar.
    private static let pause = Duration.milliseconds(200)

    static func check(_ name: String) throws {
        do { _ = try Client.Index.target(of: name) } catch let error as MartletError {
            throw ValidationError(error.detail)
        }
    }

    init(_ name: String, _ connection: ConnectionOptions) throws {
        self.name = name
        server = try connection.connect(to: .versioned)
        target = try Client.Index.target(of: name)
        hasDeadline = connection.rules.hasTimeout
    }

    /// Returns the first response with another state, or with 404.
    func wait(after first: ClientResponse, while state: String) async throws -> ClientResponse {
        var bar = ProgressBar(state, total: 100)
        defer { bar.clear() }
        var outage = Outage(of: .transfer, at: server)
        outage.end()
        var response = first
        while true {
            let index = try AnswerObject(response.body, of: server.origin)
            guard index.text("state") == state else { return response }
            if hasDeadline, server.deadline <= .now {
                throw CommandFailure(
                    .outcomeUnknown, "outcome_unknown",
                    "the cluster is still \(state) the index \(name)", advice: server.indexesAdvice)
            }
            if let percent = index.builtPercent { bar.show(percent) }
            try await Task.sleep(for: Self.pause)
            do throws(CommandFailure) {
                let next = try await server.exchange("GET", target)
                if ServerProblem(next).code == ProblemCode.indexNotFound.rawValue { return next }
                response = try server.success(next, changes: .nothing)
                outage.end()
            } catch {
                bar.clear()
                try await outage.wait(after: error)
            }
        }
    }
}

extension AnswerObject {
    fileprivate var builtPercent: Int? { real("built_ratio").map { Int(min(max($0, 0), 1) * 100) } }
}
