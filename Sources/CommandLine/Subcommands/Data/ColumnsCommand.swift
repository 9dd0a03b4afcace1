/// `martlet kv columns`: the members of JSON values, with the types that a query can give them.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import QuerySyntax
internal import Settings
internal import Terminal

struct ColumnsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "columns",
        abstract: "List the members of JSON values and their types, for kv query.",
        discussion: """
            Each line has a name, a type, and the number of values other than null.

              martlet kv columns users/
              martlet kv columns user: --limit 1000000
            """)

    @OptionGroup var range: KeyRangeOptions

    @Option(help: ArgumentHelp("Read at most this many keys.", valueName: "n"))
    var limit = Limits.keysPerListingDefault

    @OptionGroup var moment: AnyMoment
    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if limit < 1 { throw ValidationError("--limit is 1 or more.") }
    }

    func run() async throws {
        let server = try connection.connect(to: .versioned)
        let query = try await range.parameters(form) + [moment.parameter(at: server)]
        let target = server.target("columns", query + ["limit=\(limit)"])
        let body = try await server.call("GET", target, json: output.isJSON).body
        guard !output.isDocument else { return try output.emitDocument(body) }
        let answer = try AnswerObject(body, of: server.origin)
        let columns = answer.objects("columns")
        var table = TextTable("name", "type", "count")
        for each in columns {
            let count = each.number("count") ?? 0
            table.add(each.text("name") ?? "", each.text("type") ?? "", "\(count)")
        }
        if !columns.isEmpty { emit(Bytes(table.text(aligned: output.isAligned).utf8)) }

        func warn(_ code: String, _ fact: String, _ advice: String) {
            report(Diagnosis(.warning, code, fact, advice: advice), format: .text)
        }
        if answer.number("scanned") == 0 {
            warn("keys_missing", "the range has no keys", server.command("du --space kv"))
        }
        if let count = answer.number("skipped"), count > 0 {
            warn(
                "values_skipped", "\(counted(count, "value is", "values are")) no JSON object",
                "give --invalid-null to kv query, which otherwise names the first such key")
        }
        if answer.flag("more") == true {
            warn(
                "keys_unread", "the listing has ended after \(counted(limit))",
                "raise --limit, because later keys may have other members and types")
        }
        if answer.flag("truncated") == true {
            warn(
                "list_truncated", "some members are too many, too deep, or have an unusable name",
                "look at a value with kv get; a query can also name members that are not listed")
        }
    }
}
