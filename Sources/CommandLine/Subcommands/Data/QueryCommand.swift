/// `martlet kv query`: typed rows or groups of JSON values, as a table.
///
/// It reads pages and not the stream, because a stream cannot say which key made it fail.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import JSONBytes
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

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "The members and their types, as in id:int64,city:text.", valueName: "list"))
    var columns: [String] = []

    @Option(
        help: ArgumentHelp(
            "Print only these columns; _value is the whole object. [all of --columns]",
            valueName: "list"))
    var select: String?

    @Option(
        name: .customLong("where"),
        help: ArgumentHelp(
            "Only rows for which COLUMN.OP.CONSTANT is true, with eq, ne, lt, le, gt, ge, prefix, "
                + "contains, in (with commas), is_null or not_null. It may be repeated. "
                + "COLUMN:TYPE declares the column too.",
            valueName: "condition"))
    var conditions: [String] = []

    @Option(
        help: ArgumentHelp(
            "Only rows for which at least one of these conditions is true. Repeat it for each.",
            valueName: "condition"))
    var whereAny: [String] = []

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

    @Flag(help: "Read a value of another type as NULL, instead of failing.") var invalidNull = false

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
        var text = QueryText()
        text.isInvalidNull = invalidNull
        text.index = index
        text.selection = select.map { QueryText.names(in: Bytes($0.utf8)) }
        text.groupColumns = QueryText.names(in: Bytes((groupBy ?? "").utf8))
        for list in aggregates { text.add(aggregates: Bytes(list.utf8)) }
        do throws(QueryMistake) {
            for list in columns { try text.add(columns: Bytes(list.utf8)) }
            for condition in conditions { try text.add(condition: Bytes(condition.utf8)) }
            for condition in whereAny { try text.add(alternative: Bytes(condition.utf8)) }
            try text.declareColumns(of: \.conditions)
            try text.declareColumns(of: \.alternatives)
            for list in orderBy { text.add(order: Bytes(list.utf8)) }
            return try Query(text)
        } catch {
            let option = error.part.rawValue.replacing("_", with: "-")
            throw ValidationError("--\(option): \(error.detail)")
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
        warn(ofMissing: missing, at: server)
    }

    private func printChanges(from server: NodeClient) async throws {
        try await QueryFollower(of: try range.parameters(form), at: server).run { isFirst in
            var bodies: [Bytes] = []
            let run = try await readPages(from: server) { body, _ in bodies.append(body) }
            if isFirst { warn(ofMissing: run.missing, at: server) }
            return (run.text, bodies)
        }
    }

    /// Runs the query once, and returns its text and the columns that no value has.
    private func readPages(
        from server: NodeClient, _ take: (Bytes, RowsAnswer) throws -> Void
    ) async throws -> (text: QueryText, missing: [Bytes]) {
        let (given, version) = (try query().text, try await moment.version(at: server))
        let text = try await resolvingSpaces(in: given, at: version, from: server)
        var rest = limit
        var cursor: Bytes?
        var missing: [Bytes]?
        repeat {
            let (body, page) = try await read(
                text, at: version, rest: rest, cursor: cursor, from: server)
            try take(body, page)
            rest = rest.map { $0 - page.rows.count }
            cursor = page.nextCursor
            if let names = page.missingColumns {
                missing = missing?.filter(Set(names).contains) ?? names
            }
        } while cursor != nil && rest ?? 1 > 0
        return (text, missing ?? [])
    }

    private func warn(ofMissing missing: [Bytes], at server: NodeClient) {
        guard !missing.isEmpty else { return }
        let names = missing.map { "\"\(TextTable.printable($0))\"" }.joined(separator: " or ")
        report(
            Diagnosis(
                .warning, "column_missing", "no value that was read has \(names)",
                advice: server.command(listingWords, because: "lists the members")), format: .text)
    }

    /// A POST reads exact names, but a space beside a comma usually belongs to the list. The first
    /// page tells whether the members have it.
    private func resolvingSpaces(
        in text: QueryText, at version: String?, from server: NodeClient
    ) async throws -> QueryText {
        guard let probe = text.spaceProbe else { return text }
        let answer = try await read(
            probe, at: version, rest: Limits.entriesPerPageDefault, cursor: nil, from: server)
        guard let missing = answer.page.missingColumns else { return text }
        return text.resolvingSpaces(missingInProbe: Set(missing))
    }

    private func read(
        _ text: QueryText, at version: String?, rest: Int?, cursor: Bytes?, from server: NodeClient
    ) async throws -> (body: Bytes, page: RowsAnswer) {
        let request = try text.body(at: version, rest: rest, cursor: cursor) {
            try writeBounds(to: &$0)
        }
        let body = try await server.call(
            "POST", server.target("query"),
            headers: [ClientHeader("content-type", "application/json")], body: request,
            json: output.isJSON && !follow
        ).body
        guard let page = RowsAnswer(body) else {
            throw CommandFailure(
                Diagnosis(
                    .error, "answer_unreadable", "\(server.origin) sent no page of rows",
                    advice: "curl -v \(server.origin)/"), .fault)
        }
        return (body, page)
    }

    private var listingWords: String {
        let bounds = [
            ("prefix", range.prefix ?? range.prefixOption), ("start", range.start),
            ("end", range.end),
        ]
        var words = form.base64 ? "kv columns --base64" : "kv columns"
        for case (let name, let text?) in bounds where !text.isEmpty {
            words += " --\(name)=\(shellQuoted(text))"
        }
        return words
    }

    private func writeBounds(to json: inout JSONWriter) throws(CommandFailure) {
        let bounds: [(name: StaticString, twin: StaticString, text: String?)] = [
            ("prefix", "prefix_base64", range.prefix ?? range.prefixOption),
            ("start", "start_base64", range.start), ("end", "end_base64", range.end),
        ]
        for bound in bounds {
            guard let text = bound.text, !text.isEmpty else { continue }
            json.twin(bound.name, bound.twin, try form.bytes(text, "the \(bound.name)"))
        }
    }
}

extension QueryText {
    /// Accepts `done:bool.eq.false`, so that a query can repeat the condition of `index create`.
    fileprivate mutating func declareColumns(
        of list: WritableKeyPath<QueryText, [Condition]>
    ) throws(QueryMistake) {
        for (place, condition) in self[keyPath: list].enumerated() {
            let typed = condition.column
            guard let colon = typed.lastIndex(of: UInt8(ascii: ":")),
                !columns.contains(where: { $0.name == typed })
            else { continue }
            let (name, type) = (Bytes(typed[..<colon]), typed[(colon + 1)...])
            if !columns.contains(where: { $0.name == name && $0.type.utf8.elementsEqual(type) }) {
                try add(columns: typed)
            }
            self[keyPath: list][place].column = name
        }
    }
}
