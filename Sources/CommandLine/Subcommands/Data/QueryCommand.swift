/// `martlet kv query`: typed rows or groups of JSON values, as a table.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import MartletClient
internal import QueryEngine
internal import QuerySyntax
internal import Settings
internal import Terminal

struct QueryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query",
        abstract: "Filter, sort and sum JSON values on the nodes. All are of one moment.",
        discussion: """
            Each key is a row, and the members of its JSON object are the columns, beside
            _key and _version. The types are int64, decimal(p,s), decimal, float64, text,
            bool, date, timestamp, timestamp_ntz, bytes and json. NULL is printed as \\N.
            The type text_lower reads A to Z as a to z, in values and in constants.
            The type timestamp_ns has nine digits after the second, instead of six.
            A name such as address.city is a path. kv columns lists names and types.

              martlet kv query users/ -c name:text,age:int64 --where age.ge.18
              martlet kv query users/ -c city:text --select _key --where city.is_null
              martlet kv query posts/ -c likes:int64 --order-by likes.desc --limit 10 \\
                --select _key,_value --follow
              martlet kv query orders/ -c 'channel:text,amount:decimal(12,2)' \\
                --group-by channel --aggregates count,sum.amount
            """)

    @OptionGroup var range: KeyRangeOptions

    @OptionGroup var filter: FilterOptions

    @Option(
        help: ArgumentHelp(
            "Print only these columns; _value is the whole object. [all of --columns]",
            valueName: "list"))
    var select: String?

    @Option(
        help: ArgumentHelp(
            "Sort by these columns, as in likes.desc,name. Without groups it needs --limit.",
            valueName: "list"))
    var orderBy: [String] = []

    @Option(help: ArgumentHelp("Print a row for each value of these columns.", valueName: "list"))
    var groupBy: String?

    @Option(
        help: ArgumentHelp(
            "Print count, count.COLUMN, sum.COLUMN, avg.COLUMN, min.COLUMN or max.COLUMN.",
            valueName: "list"))
    var aggregates: [String] = []

    @Option(help: ArgumentHelp("Print at most this many rows. [all]", valueName: "n"))
    var limit: Int?

    @Option(
        help: ArgumentHelp(
            "Use this index, or with none read all rows. [the nodes choose]", valueName: "name"))
    var index: String?

    @Flag(help: "Print all rows as one line of JSON, and again whenever they differ.")
    var follow = false

    @OptionGroup var moment: AnyMoment
    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if let limit, limit < 1 { throw ValidationError("--limit is 1 or more.") }
        if follow, !moment.isNewest {
            throw ValidationError("--follow and --at exclude each other.")
        }
        if follow, output.output ?? .json != .json {
            throw ValidationError("--follow prints JSON, so leave out --output.")
        }
        let query = try query()
        if query.isGrouped, limit != nil, orderBy.isEmpty {
            throw ValidationError(
                "--limit does not go with --group-by and --aggregates, unless you add --order-by.")
        }
        if !query.isGrouped, !orderBy.isEmpty, limit ?? .max > Limits.sortedRowsPerQuery {
            throw ValidationError(
                "--order-by needs a --limit of at most \(Limits.sortedRowsPerQuery).")
        }
    }

    private func query() throws -> Query {
        try filter.query { text in
            text.index = index
            text.selection = select.map { QueryText.names(in: Bytes($0.utf8)) }
            text.groupColumns = QueryText.names(in: Bytes((groupBy ?? "").utf8))
            for list in aggregates { text.add(aggregates: Bytes(list.utf8)) }
            for list in orderBy { text.add(order: Bytes(list.utf8)) }
        }
    }

    func run() async throws {
        let server = try connection.connect(to: .versioned)
        let hasRange = [range.prefix, range.prefixOption, range.start, range.end].contains {
            $0 != nil
        }
        warnOfIgnored(["--base64": form.base64 && !hasRange], "on a query without a range")
        guard !follow else { return try await printChanges(from: server) }
        var isFirst = true
        let (_, missing) = try await readPages(from: server) { body, page in
            if output.isDocument {
                try output.emitDocument(body, isFirst: isFirst)
            } else {
                page.emitTable(aligned: output.isAligned)
            }
            isFirst = false
        }
        reader(at: server).warn(ofMissing: missing)
    }

    private func printChanges(from server: NodeClient) async throws {
        try await QueryFollower(of: try range.parameters(form), at: server).run { isFirst in
            var bodies: [Bytes] = []
            let run = try await readPages(from: server) { body, _ in bodies.append(body) }
            if isFirst { reader(at: server).warn(ofMissing: run.missing) }
            return (run.text, bodies)
        }
    }

    /// Runs the query once, and returns its text and the columns that no value has.
    private func readPages(
        from server: NodeClient, _ take: (Bytes, RowsAnswer) throws -> Void
    ) async throws -> (text: QueryText, missing: [Bytes]) {
        let reader = reader(at: server)
        let (given, version) = (try query().text, try await moment.version(at: server))
        let text = try await reader.resolvingSpaces(in: given, at: version)
        return (text, try await reader.readPages(of: text, at: version, limit: limit, take))
    }

    private func reader(at server: NodeClient) -> QueryReader {
        QueryReader(
            server: server, prefix: range.prefix ?? range.prefixOption, start: range.start,
            end: range.end, form: form, json: output.isJSON && !follow)
    }
}
