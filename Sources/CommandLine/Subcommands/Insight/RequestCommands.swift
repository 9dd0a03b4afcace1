/// `martlet requests` and `martlet slow`: the running and the slow requests of all stores.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Terminal

struct RequestsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "requests",
        abstract: "List the running requests of all stores, or cancel one.",
        discussion: """
              martlet requests
              martlet requests --token shop --watches
              martlet requests cancel 2-mvc3k1ab-0-1z141z7
            """,
        subcommands: [ListRequestsCommand.self, CancelRequestCommand.self],
        defaultSubcommand: ListRequestsCommand.self)
}

struct ListRequestsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List the running requests, the oldest first.",
        discussion: """
              martlet requests list --token shop
            """)

    @Flag(help: "Also list watches.") var watches = false
    @OptionGroup var list: RequestList

    func run() async throws {
        try await list.show(
            "/v1/requests", watches: watches, columns: ["id": "id"],
            ifEmpty: "no request is running")
    }
}

struct CancelRequestCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cancel",
        abstract: "End a running request. A write that is in the log may still commit.",
        discussion: """
              martlet requests cancel 2-mvc3k1ab-0-1z141z7
            """)

    @Argument(help: "The id that martlet requests shows.") var id: String
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let target = Bytes("/v1/requests/\(percentEncoded(id))".utf8)
        let body = try await connection.connect().call("DELETE", target, json: output.isJSON).body
        if output.isDocument { return try output.emitDocument(body) }
        printLine("cancelled \(id)")
    }
}

struct SlowCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "slow",
        abstract: "List the slow requests of all stores, and what they waited for.",
        discussion: """
              martlet slow
              martlet slow --since 12h --token shop

            Each node keeps its last 1000 until it restarts. The columns store and region
            name the slowest call. --json shows all phases.
            """)

    @OptionGroup var list: RequestList

    func run() async throws {
        try await list.show(
            "/v1/slow-requests", columns: ["started": "started_at", "status": "status"],
            ifEmpty: "no slow request")
    }
}

struct RequestList: ParsableArguments {
    @Option(help: ArgumentHelp("Only the requests of the token with this name.", valueName: "name"))
    var token: String?
    @OptionGroup var filter: InquiryOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    /// - Parameter columns: the titles and the fields of the first columns.
    func show(
        _ path: String, watches: Bool = false, columns: KeyValuePairs<String, String>,
        ifEmpty: String
    ) async throws {
        let server = try connection.connect()
        let target = path + filter.query(["token": token, "watches": watches ? "true" : nil])
        let body = try await server.call("GET", Bytes(target.utf8), json: output.isJSON).body
        try server.show(body, output) { printTable(of: $0, columns: columns, ifEmpty: ifEmpty) }
    }

    private func printTable(
        of answer: AnswerObject, columns: KeyValuePairs<String, String>, ifEmpty: String
    ) {
        let requests = answer.objects("requests")
        if requests.isEmpty, output.isAligned { return printLine(ifEmpty) }
        var table = TextTable(
            "ms", "mostly", "store", "region", "work", "token", "client", "method", "route", "key")
        // The column `subject` comes last, so that scripts find all other columns in their places.
        let subject = requests.contains { $0.text("subject") != nil } ? ["subject"] : []
        table.header = columns.map(\.key) + table.header + subject
        for request in requests {
            func cell(_ name: String) -> String {
                TextTable.printable(
                    request.text(name) ?? request.number(name).map { "\($0)" } ?? "-")
            }
            let fields = [
                "region_store_id", "region_id", "work", "token", "client", "method", "route",
            ]
            var row = columns.map { cell($0.value) }
            row += [
                "\(Int(exactly: request.amount("duration_ms").rounded()) ?? 0)",
                longestPhase(request),
            ]
            row += fields.map(cell)
            row.append(request.bytes("key").map { TextTable.printable($0) } ?? "-")
            table.addPrintable(row + subject.map(cell))
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
    }

    private func longestPhase(_ request: AnswerObject) -> String {
        guard let phases = request.object("phases_ms") else { return "-" }
        let longest = phases.members.map(\.name).max { phases.amount($0) < phases.amount($1) }
        return TextTable.printable(longest ?? "-")
    }
}

extension AnswerObject {
    fileprivate func amount(_ name: String) -> Double {
        if case .fraction(let value)? = self[name] { value } else { Double(number(name) ?? 0) }
    }
}
