/// The conditions on rows that `kv query`, `kv delete` and `kv patch` share.
internal import ArgumentParser
internal import Base
internal import QueryEngine
internal import QuerySyntax

struct FilterOptions: ParsableArguments {
    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "The members and their types, as in id:int64,city:text.", valueName: "list"))
    var columns: [String] = []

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

    @Flag(help: "Read a value of another type as NULL, instead of failing.") var invalidNull = false

    var hasCondition: Bool { !conditions.isEmpty || !whereAny.isEmpty }

    /// Checks the query that has these conditions.
    /// - Parameter complete: adds the other parts, after the columns are declared.
    func query(_ complete: (inout QueryText) -> Void) throws -> Query {
        var text = QueryText()
        text.isInvalidNull = invalidNull
        do throws(QueryMistake) {
            for list in columns { try text.add(columns: Bytes(list.utf8)) }
            for condition in conditions { try text.add(condition: Bytes(condition.utf8)) }
            for condition in whereAny { try text.add(alternative: Bytes(condition.utf8)) }
            try text.declareColumns(of: \.conditions)
            try text.declareColumns(of: \.alternatives)
            complete(&text)
            return try Query(text)
        } catch {
            let option = error.part.rawValue.replacing("_", with: "-")
            throw ValidationError("--\(option): \(error.detail)")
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
