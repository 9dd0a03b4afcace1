/// Filters and aggregates that the nodes evaluate, with `/v1/query`.
///
/// A node may refuse a query: a value such as `NaN` has no counterpart in its types, or there are
/// too many groups. The caller then reads the rows at the same version, so a refusal costs only
/// time, and a value that does not fit still gets the error with its key.
internal import Base
internal import JSONBytes

/// A condition on one column.
package struct Filter: Sendable {
    let column: Int
    /// Its name in a query.
    let operation: String
    let values: [SQLCell]

    package init(column: Int, operation: String, values: [SQLCell]) {
        self.column = column
        self.operation = operation
        self.values = values.filter { $0 != .null }
    }

    /// A comparison with NULL is never true.
    var selectsNothing: Bool { values.isEmpty && !["is_null", "not_null"].contains(operation) }

    fileprivate func write(for table: Table, to json: inout JSONWriter) {
        let described = table.description.columns[column]
        let texts = values.compactMap(described.encoding.member).map {
            var text = $0.string ?? Bytes($0.text)
            while described.encoding == .padded, text.last == ascii(" ") { text.removeLast() }
            return text
        }
        json.member("column", table.memberNames[column])
        json.member("op", operation)
        if operation == "in" {
            json.strings("values", texts)
        } else if let text = texts.first {
            json.member("value", text)
        }
    }
}

/// A column of the result of an aggregation.
package struct Aggregate: Sendable {
    /// `count`, `sum`, `min` or `max`; nil for a column by which the rows are grouped.
    let operation: String?
    /// nil for a count of rows.
    let column: Int?

    package init(operation: String?, column: Int?) {
        self.operation = operation
        self.column = column
    }
}

/// The queries on the stored rows of one table.
struct RowQuery {
    let table: Table
    var filters: [Filter] = []
    /// The columns that a page has beside the row key's; nil if it has only keys.
    var columns: [Int]?

    /// The first rows of a range that pass the filters; nil if the cluster refuses.
    func page(
        of range: KeyRange, limit: Int, in transaction: SQLTransaction, view: ReadView
    ) throws(SQLError) -> (rows: [StoredRow], hasMore: Bool)? {
        let selected = Set(columns.map { $0 + table.paths[0].columns } ?? []).sorted()
        guard isStored(selected) else { return nil }
        let version = try transaction.fix(view)
        var cursor: Bytes?
        while true {
            let call = call(range, at: version, converting: [], passing: selected) { json in
                json.strings("select", [Bytes("_key".utf8)] + selected.map(name))
                json.member("limit", limit)
                if let cursor { json.member("cursor", cursor) }
            }
            guard let page = try transaction.query(call, of: table, in: view) else { return nil }
            let next = page["next_cursor"]?.string
            guard let objects = page["rows"]?.array, next == nil || next != cursor else {
                throw .unexpectedResponse("a page that does not advance")
            }
            cursor = next
            if objects.isEmpty, cursor != nil { continue }
            var rows: [StoredRow] = []
            for object in objects {
                guard let key = object.object?["_key"]?.string else {
                    throw .unexpectedResponse("a row without a key")
                }
                rows.append(StoredRow(key: Key(key), value: Bytes(object.text), version: version))
            }
            return (rows, cursor != nil)
        }
    }

    /// One row for each group. A sum has the digits of a decimal. nil if the cluster refuses, or if
    /// a stored row lacks the value of a NOT NULL column.
    func groups(
        _ outputs: [Aggregate], of range: KeyRange, in transaction: SQLTransaction, view: ReadView
    ) throws(SQLError) -> [[SQLCell]]? {
        let used = Set(outputs.compactMap(\.column)).sorted()
        guard isStored(used) else { return nil }
        let counts = ([nil] + used.filter { table.description.columns[$0].isNotNull }).map {
            Aggregate(operation: "count", column: $0)
        }
        let all = outputs + counts
        let names = names(of: all)
        let version = try transaction.fix(view)
        var call = call(range, at: version, converting: used, passing: []) { json in
            let groups = Set(outputs.filter { $0.operation == nil }.compactMap(\.column))
            if !groups.isEmpty { json.strings("group_by", groups.sorted().map(name)) }
            json.objects("aggregates", zip(all, names).filter { $0.0.operation != nil }) {
                $1.member("op", $0.0.operation ?? "")
                $1.member("name", $0.1)
                if let column = $0.0.column { $1.member("column", name(of: column)) }
            }
        }
        // The other half of the time remains for a repetition on another node.
        call.workMilliseconds = min(
            transaction.cluster.transport.timeoutMilliseconds / 2, Limits.sqlAggregateMilliseconds)
        call.target += "?timeout_ms=\(call.workMilliseconds)".utf8
        guard let result = try transaction.query(call, of: table, in: view) else { return nil }
        guard let rows = result["rows"]?.array else { throw .unexpectedResponse("no groups") }
        var groups: [[SQLCell]] = []
        for row in rows {
            let members = row.object?.members ?? []
            let cells = zip(all, names).compactMap { aggregate, name in
                members.first { $0.name == name[...] }.flatMap { cell($0.value, of: aggregate) }
            }
            guard cells.count == all.count,
                cells[outputs.count...].allSatisfy({ $0 == cells[outputs.count] })
            else { return nil }
            groups.append(Array(cells[..<outputs.count]))
        }
        return groups
    }

    private func name(of column: Int) -> Bytes { table.memberNames[column] }

    /// A node would read the column `a.b`, where it is NULL, from the member `b` of a column `a`.
    private func exactPath(of column: Int) -> Bytes? {
        let own = name(of: column)
        guard own.contains(ascii(".")),
            table.memberNames.contains(where: { own.starts(with: $0 + [ascii(".")]) })
        else { return nil }
        return PointerParts.pointer(to: [own])
    }

    /// Whether the rows contain these columns and those of the filters. A node would take the
    /// initial value of a column for NULL.
    private func isStored(_ columns: [Int]) -> Bool {
        (columns + filters.map(\.column)).allSatisfy { table.initialValues[$0] == nil }
    }

    /// The members of a group. No aggregate has the name of a column.
    private func names(of aggregates: [Aggregate]) -> [Bytes] {
        aggregates.enumerated().map { number, aggregate in
            if aggregate.operation == nil, let column = aggregate.column { return name(of: column) }
            var name = Bytes("a\(number)".utf8)
            while table.memberNames.contains(name) { name.append(ascii("_")) }
            return name
        }
    }

    private func cell(_ value: JSON, of aggregate: Aggregate) -> SQLCell? {
        guard let column = aggregate.column, aggregate.operation != "count" else {
            return Encoding.integer.cell(value)
        }
        let stored = table.description.columns[column].encoding
        return (aggregate.operation == "sum" ? .decimal : stored).cell(value)
    }

    /// A column of the type `json` keeps its text, and is converted here like that of any row.
    private func call(
        _ range: KeyRange, at version: UInt64, converting: [Int], passing: [Int],
        _ members: (inout JSONWriter) -> Void
    ) -> HTTPCall {
        let converted = Set(converting + filters.map(\.column))
        var call = HTTPCall.post("/v1/query") { json in
            json.range(range)
            json.member("at", "\(version)")
            json.objects("columns", converted.union(passing).sorted()) { position, json in
                let column = table.description.columns[position]
                let type = converted.contains(position) ? column.comparableType : nil
                json.member("name", name(of: position))
                json.member("type", type ?? Bytes("json".utf8))
                if let path = exactPath(of: position) { json.member("path", path) }
            }
            json.objects("where", filters) { $0.write(for: table, to: &$1) }
            members(&json)
        }
        call.isOptional = true
        return call
    }
}

extension JSONWriter {
    fileprivate mutating func strings(_ member: StaticString, _ texts: [Bytes]) {
        name(member)
        beginArray()
        for text in texts { string(text) }
        endArray()
    }
}
