/// A query as a request, and as a model that computes its result from all rows of its range.
internal import Base

struct SimCondition {
    enum Test: String, CaseIterable {
        case eq, ne, lt, le, gt, ge, prefix, contains
        case among = "in"
        case isNull = "is_null"
        case notNull = "not_null"
    }

    var column: SimColumn
    var test: Test
    var constants: [String] = []

    var fields: SimFields { ["column": .text(column.rawValue)] + comparison }

    var comparison: SimFields {
        let fields: SimFields = ["op": .text(test.rawValue)]
        guard let first = constants.first else { return fields }
        return fields
            + (test == .among
                ? ["values": .array(constants.map { .text($0) })] : ["value": .text(first)])
    }

    func holds(for row: SimRow) -> Bool {
        guard column != .tags else {
            let number = SimCell(number: constants[0])
            return row.elements.contains { $0 == .text(constants[0]) || $0 == number }
        }
        guard let cell = row[column], cell != .null else { return test == .isNull }
        let wanted = constants.compactMap { text -> SimCell? in
            column == .n ? SimCell(number: text) : .text(column == .mail ? text.lowercased() : text)
        }
        return switch test {
        case .eq, .among: wanted.contains(cell)
        case .ne: cell != wanted[0]
        case .lt: cell < wanted[0]
        case .le: cell <= wanted[0]
        case .gt: cell > wanted[0]
        case .ge: cell >= wanted[0]
        case .prefix: cell.text?.hasPrefix(wanted[0].text ?? "") == true
        case .notNull: true
        // Only lists are asked for their content.
        case .isNull, .contains: false
        }
    }
}

struct SimQuery {
    enum Form {
        /// The key and the version of each row.
        case rows
        /// The count of all rows, and their sum of `n`.
        case total
        /// The count of the rows and their sum of `n`, for each city.
        case groups
    }

    var keys = KeyRange(prefix: Key(utf8: "x/"))
    var conditions: [SimCondition] = []
    var alternatives: [SimCondition] = []
    var order: [SimOrder] = []
    var form = Form.rows
    var limit = 100
    var isPaged = false
    /// Whether a member of another type is an error, instead of NULL.
    var isStrict = false
    var index: String?
    var version: UInt64?

    /// Whether only the first `limit` rows are asked for.
    var isCut: Bool { !order.isEmpty && !isPaged }

    private var usedColumns: [SimColumn] {
        let aggregated: [SimColumn] = form == .rows ? [] : form == .total ? [.n] : [.city, .n]
        let used = (conditions + alternatives).map(\.column) + order.map(\.column) + aggregated
        return SimColumn.allCases.filter { $0 != .key && used.contains($0) }
    }

    var hasCondition: Bool { !conditions.isEmpty || !alternatives.isEmpty }

    private var bounds: SimFields {
        let start = SimJSON.text(String(decoding: Base64.encode(keys.start.bytes), as: UTF8.self))
        return
            (keys.start.bytes.contains(0)
            ? ["start_base64": start] : ["start": .text(keys.start.shown)])
            + ["end": .text(keys.end?.shown ?? "")]
    }

    private var matching: SimFields {
        let fields: SimFields = [
            "columns": .objects(usedColumns.map(\.declared)),
            "where": .objects(conditions.map(\.fields)), "invalid": isStrict ? "error" : "null",
        ]
        guard !alternatives.isEmpty else { return fields }
        return fields + ["where_any": .objects(alternatives.map(\.fields))]
    }

    /// The fields that name its rows in a transaction.
    var range: SimFields { hasCondition ? bounds + ["matching": .object(matching)] : bounds }

    var body: SimFields {
        var body = bounds + matching
        if form == .rows {
            body += ["select": .array(["_key", "_version"]), "limit": .number(limit)]
        } else {
            body += ["aggregates": .objects([["op": "count"], ["op": "sum", "column": "n"]])]
        }
        if form == .groups { body += ["group_by": .array(["city"])] }
        let sorting: [SimFields] = order.map {
            ["column": .text($0.column.rawValue), "descending": .flag($0.isDescending)]
        }
        if !order.isEmpty { body += ["order_by": .objects(sorting)] }
        if isPaged { body += ["paged": true] }
        if let index { body += ["index": .text(index)] }
        if let version { body += ["at": .text("\(version)")] }
        return body
    }

    // MARK: The model

    func selects(_ row: SimRow) -> Bool {
        conditions.allSatisfy { $0.holds(for: row) }
            && (alternatives.isEmpty || alternatives.contains { $0.holds(for: row) })
    }

    /// Returns the expected rows of all pages together.
    /// - Parameter rows: in the order of their keys.
    func result(over rows: [SimRow]) -> [[SimCell]] {
        let found = rows.filter(selects)
        switch form {
        case .rows:
            return found.sorted(by: precedes).prefix(isCut ? limit : .max).map {
                [.text($0.key), .text("\($0.version)")]
            }
        case .total: return [Self.aggregates(of: found)]
        case .groups:
            return Dictionary(grouping: found) { $0[.city] ?? .null }.sorted { $0.key < $1.key }
                .map { [$0.key] + Self.aggregates(of: $0.value) }
        }
    }

    /// Whether the query has to fail when it reaches this row. It may overlook a wrong type only
    /// in a row that the other members exclude.
    func mustFail(at row: SimRow) -> Bool {
        isStrict && alternatives.isEmpty && usedColumns.contains { row[$0] == nil }
            && conditions.allSatisfy { row[$0.column] == nil || $0.holds(for: row) }
    }

    private func precedes(_ first: SimRow, _ second: SimRow) -> Bool {
        for sorting in order {
            let (one, other) = (first[sorting.column] ?? .null, second[sorting.column] ?? .null)
            guard one != other else { continue }
            return sorting.isDescending && one != .null && other != .null
                ? one > other : one < other
        }
        return first.key < second.key
    }

    private static func aggregates(of rows: [SimRow]) -> [SimCell] {
        let numbers = rows.compactMap { $0[.n]?.tenths }
        let sum: SimCell = numbers.isEmpty ? .null : .number(tenths: numbers.reduce(0, +))
        return [.number(tenths: 10 * rows.count), sum]
    }
}
