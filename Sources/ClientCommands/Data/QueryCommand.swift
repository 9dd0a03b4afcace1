/// `martlet kv query`: typed rows or groups of JSON values, as a table.
///
/// It reads pages and not the stream, because a stream cannot say which key made it fail.
internal import ArgumentParser
internal import Base
internal import ClientCore
internal import HTTP
internal import Rows
internal import Settings
internal import Terminal

struct QueryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query",
        abstract: "Filter, group and sum JSON values on the nodes. All are of one moment.",
        discussion: """
            Each key is a row, and the members of its JSON object are the columns, beside
            _key and _version. The types are int64, decimal(p,s), decimal, float64, text,
            bool, date, timestamp, timestamp_ntz, bytes and json. NULL is printed as \\N.
            A name such as address.city is a path. kv columns lists names and types.

              martlet kv query users/ -c name:text,age:int64 --where age.ge.18
              martlet kv query users/ -c city:text --select _key --where city.is_null
              martlet kv query orders/ -c 'channel:text,amount:decimal(12,2)' \\
                --group-by channel --aggregates count,sum.amount
            """)

    @OptionGroup var range: KeyRangeOptions

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "The members and their types, as in id:int64,city:text.", valueName: "list"))
    var columns: [String] = []

    @Option(help: ArgumentHelp("Print only these columns. [all of --columns]", valueName: "list"))
    var select: String?

    @Option(
        name: .customLong("where"),
        help: ArgumentHelp(
            "Only rows for which COLUMN.OP.CONSTANT is true, with eq, ne, lt, le, gt, ge, prefix, "
                + "in (with commas), is_null or not_null. It may be repeated.",
            valueName: "condition"))
    var conditions: [String] = []

    @Option(help: ArgumentHelp("Print a row for each value of these columns.", valueName: "list"))
    var groupBy: String?

    @Option(
        help: ArgumentHelp(
            "Print count, count.COLUMN, sum.COLUMN, min.COLUMN or max.COLUMN.", valueName: "list"))
    var aggregates: [String] = []

    @Flag(help: "Read a value of another type as NULL, instead of failing.") var invalidNull = false

    @Option(help: ArgumentHelp("Print at most this many rows. [all]", valueName: "n"))
    var limit: Int?

    @OptionGroup var moment: AnyMoment
    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if let limit, limit < 1 { throw ValidationError("--limit is 1 or more.") }
        if try query().isGrouped, limit != nil {
            throw ValidationError("--limit does not go with --group-by and --aggregates.")
        }
    }

    private func query() throws -> Query {
        var text = QueryText()
        text.selection = select.map { QueryText.names(in: Bytes($0.utf8)) }
        text.groupColumns = QueryText.names(in: Bytes((groupBy ?? "").utf8))
        for list in aggregates { text.add(aggregates: Bytes(list.utf8)) }
        do throws(QueryMistake) {
            for list in columns { try text.add(columns: Bytes(list.utf8)) }
            for condition in conditions { try text.add(condition: Bytes(condition.utf8)) }
            return try Query(text)
        } catch {
            let option = error.part == .groupColumns ? "group-by" : error.part.rawValue
            throw ValidationError("--\(option): \(error.detail)")
        }
    }

    func run() async throws {
        let server = try connection.connect(to: .versioned)
        let (text, version) = (try query().text, try await moment.version(at: server))
        let target = server.target("query")
        var rest = limit
        var cursor: Bytes?
        var missing: [Bytes]?
        repeat {
            var json = JSONWriter()
            json.beginObject()
            try writeBounds(to: &json)
            text.write(to: &json)
            if invalidNull { json.member("invalid", "null") }
            if let version { json.member("at", version) }
            if let rest { json.member("limit", min(rest, Limits.versionsPerQueryStep)) }
            if let cursor { json.member("cursor", cursor) }
            json.endObject()
            let body = try await server.call(
                "POST", target, headers: [ClientHeader("content-type", "application/json")],
                body: json.bytes, json: output.isJSON
            ).body
            guard let page = RowsAnswer(body) else {
                throw CommandFailure(
                    Diagnosis(
                        .error, "answer_unreadable", "\(server.origin) sent no page of rows",
                        advice: "curl -v \(server.origin)/"), .fault)
            }
            if output.isDocument {
                try output.emitDocument(body, isFirst: cursor == nil)
            } else {
                page.emitTable(aligned: output.isAligned)
            }
            rest = rest.map { $0 - page.rows.count }
            cursor = page.nextCursor
            if let names = page.missingColumns {
                missing = missing?.filter(Set(names).contains) ?? names
            }
        } while cursor != nil && rest ?? 1 > 0
        guard let missing, !missing.isEmpty else { return }
        let names = missing.map { "\"\(TextTable.printable($0))\"" }.joined(separator: " or ")
        report(
            Diagnosis(
                .warning, "column_missing", "no value that was read has \(names)",
                advice: server.command(listingWords, because: "lists the members")), format: .text)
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
    /// Writes the members of a request's body.
    fileprivate func write(to json: inout JSONWriter) {
        json.list("columns", columns) { json, column in
            json.beginObject()
            json.member("name", column.name)
            json.member("type", column.type)
            if let path = column.path { json.member("path", path) }
            json.endObject()
        }
        if let selection { json.list("select", selection) { $0.string($1) } }
        json.list("where", conditions) { json, condition in
            json.beginObject()
            json.member("column", condition.column)
            json.member("op", condition.operation)
            if condition.operation == "in" {
                json.list("values", condition.constants) { $0.string($1) }
            } else if let constant = condition.constants.first {
                json.member("value", constant)
            }
            json.endObject()
        }
        json.list("group_by", groupColumns) { $0.string($1) }
        json.list("aggregates", aggregates) { json, aggregate in
            json.beginObject()
            json.member("op", aggregate.operation)
            if let column = aggregate.column { json.member("column", column) }
            json.endObject()
        }
    }
}

extension JSONWriter {
    fileprivate mutating func list<Element>(
        _ name: StaticString, _ elements: [Element], _ write: (inout JSONWriter, Element) -> Void
    ) {
        self.name(name)
        beginArray()
        for element in elements { write(&self, element) }
        endArray()
    }
}
