/// The columns of the rows that an import has stored, by the rules of `martlet kv columns`.
internal import Base
internal import CommandSupport
internal import QueryEngine
internal import Settings
internal import Terminal

struct ImportedColumns {
    /// The columns of a table, whose conversion has found them already.
    var converted: [FoundColumn]?
    private var earlier = ColumnListing(keyLimit: .max)
    private var step = ColumnListing(keyLimit: .max)

    /// The numbers of columns that fit a few lines, and one row of a terminal.
    private static let shownMax = (listed: 50, queried: 6)

    mutating func add(_ entry: ImportEntry) {
        entry.value.withUnsafeBytes { value in
            // A step takes a limited number of bytes.
            while !step.add(key: UnsafeRawBufferPointer(start: nil, count: 0), value: value) {
                earlier.merge(step.result)
                step = ColumnListing(keyLimit: .max)
            }
        }
    }

    var columns: [FoundColumn] {
        if let converted { return converted }
        var all = earlier
        all.merge(step.result)
        return all.result.columns
    }

    var json: [JSONObject] {
        columns.map { column in
            var object = JSONObject()
            object.add("name", String(decoding: column.name, as: UTF8.self))
            object.add("type", column.type.name)
            return object
        }
    }

    /// The types, and a query if the key space has queries.
    func lines(prefix: String?, at server: NodeClient) -> [String] {
        func declaration(_ column: FoundColumn) -> String {
            "\(TextTable.printable(column.name)):\(column.type.name)"
        }
        let all = columns
        guard !all.isEmpty else { return [] }
        let listed = all.prefix(Self.shownMax.listed).map(declaration).joined(separator: ", ")
        let types = "types: \(listed)\(all.count > Self.shownMax.listed ? ", …" : "")"
        guard server.space == .versioned else { return [types] }
        let queried = all.prefix(Self.shownMax.listed).filter(Self.isDeclarable).prefix(
            Self.shownMax.queried
        ).map(declaration)
        let list = queried.isEmpty ? "_key:text" : queried.joined(separator: ",")
        let range = prefix.map { ($0.hasPrefix("-") ? " --prefix=" : " ") + shellQuoted($0) }
        // Without a prefix, the query also reads the keys that were there before.
        let query = "query\(range ?? " --invalid-null") -c \(shellQuoted(list)) --limit 10"
        return [types, "  try: " + server.keyCommand(query)]
    }

    /// The option `-c` has no escapes.
    private static func isDeclarable(_ column: FoundColumn) -> Bool {
        let name = TextTable.printable(column.name)
        return !name.isEmpty && !name.contains(/^[-.]|[,()\\]|\.\.|\.$/)
    }
}
