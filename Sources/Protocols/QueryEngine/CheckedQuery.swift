/// Checks the text of a query: every name is resolved, and every constant is converted.
internal import Base
internal import JSONBytes
internal import QuerySyntax

struct CheckedQuery: Sendable {
    typealias Column = Query.Column
    typealias Aggregate = Query.Aggregate
    typealias Order = Query.Order
    typealias Output = Query.Output

    var text: QueryText
    /// The declared columns, then `_key`, `_version` and `_value` unless they are declared. The
    /// other properties name columns by their places here.
    private(set) var columns: [Column] = []
    private(set) var selection: [Int] = []
    private(set) var conditions: [Condition] = []
    private(set) var alternatives: [Condition] = []
    private(set) var order: [Order] = []
    private(set) var groupColumns: [Int] = []
    private(set) var aggregates: [Aggregate] = []
    private(set) var outputs: [Output] = []
    private var places = NamePlaces()

    private static let valueName = Bytes("_value".utf8)
    /// The names that a misspelt one is compared with. This may happen on an event loop.
    private static let suggestionsMax = 128

    init(_ text: QueryText) throws(QueryMistake) {
        self.text = text
        try checkSizes()
        try declareColumns()
        conditions = try checked(text.conditions, .conditions)
        alternatives = try checked(text.alternatives, .alternatives)
        if isGrouped { try group() } else { try select() }
        var names = NamePlaces()
        for output in outputs where !names.add(output.name) {
            let part: QueryMistake.Part =
                !isGrouped ? .select : aggregates.isEmpty ? .groupColumns : .aggregates
            throw QueryMistake(
                part, nil,
                "The result would have two columns \(output.name.cited). Name it once.")
        }
        try sort()
    }

    var isGrouped: Bool { !text.aggregates.isEmpty || !text.groupColumns.isEmpty }

    /// The members whose values the query needs, in ascending order.
    var usedMembers: [Int] {
        var isUsed = columns.indices.map { _ in false }
        for place in selection { isUsed[place] = true }
        for place in groupColumns { isUsed[place] = true }
        for each in conditions { isUsed[each.column] = true }
        for each in alternatives { isUsed[each.column] = true }
        for each in order where !isGrouped { isUsed[each.column] = true }
        for case let place? in aggregates.lazy.map(\.column) { isUsed[place] = true }
        return columns.indices.filter { isUsed[$0] && columns[$0].source == .member }
    }

    var usesWholeValue: Bool {
        guard let place = columns.indices.last, columns[place].source == .value else {
            return false
        }
        return selection.contains(place) || aggregates.contains { $0.column == place }
            || conditions.contains { $0.column == place }
            || alternatives.contains { $0.column == place }
    }

    /// The place of `_value`, unless it is unused or is declared with a path.
    var valueColumn: Int? {
        guard let place = places[Self.valueName], columns[place].path == nil else { return nil }
        return usesWholeValue || usedMembers.contains(place) ? place : nil
    }

    /// Whether a condition concerns `_key`.
    var restrictsKeys: Bool {
        func isOnKey(_ each: Condition) -> Bool { columns[each.column].source == .key }
        return conditions.contains(where: isOnKey) || alternatives.contains(where: isOnKey)
    }

    /// An estimate of its memory, in which the text is kept as written and as checked.
    var byteCount: Int {
        let (bytesPerTerm, bytesPerConstant) = (1 << 10, 128)
        func bytes(of conditions: [QueryText.Condition]) -> Int {
            conditions.reduce(0) {
                $1.constants.reduce($0) { $0 + 2 * $1.count + bytesPerConstant }
            }
        }
        return bytes(of: text.conditions) + bytes(of: text.alternatives)
            + (text.columns.count + outputs.count) * bytesPerTerm
    }

    /// A `_version` that the client has declared as `int64` stays a number.
    private func isQuoted(_ place: Int) -> Bool {
        columns[place].source == .version && place >= text.columns.count
    }

    private func checkSizes() throws(QueryMistake) {
        func require(
            _ count: Int, _ unit: StaticString, in part: QueryMistake.Part, upTo limit: Int
        ) throws(QueryMistake) {
            guard count > limit else { return }
            throw QueryMistake(
                part, nil,
                "Has at most \(limit) \(unit); this one has \(count). Divide the query, and give "
                    + "all parts the same version in at.")
        }
        let all = text.alternatives.isEmpty ? text.conditions : text.conditions + text.alternatives
        let part: QueryMistake.Part = text.alternatives.isEmpty ? .conditions : .alternatives
        let constantCount = all.reduce(0) { $0 + $1.constants.count }
        let byteCount = all.reduce(0) { $1.constants.reduce($0) { $0 + $1.count } }
        try require(text.columns.count, "columns", in: .columns, upTo: Limits.columnsPerQuery)
        try require(
            text.selection?.count ?? 0, "columns", in: .select, upTo: Limits.columnsPerQuery)
        try require(all.count, "conditions", in: part, upTo: Limits.conditionsPerQuery)
        try require(constantCount, "constants", in: part, upTo: Limits.constantsPerQuery)
        try require(byteCount, "bytes of constants", in: part, upTo: Limits.constantBytesPerQuery)
        try require(
            text.groupColumns.count, "columns", in: .groupColumns, upTo: Limits.groupColumnsPerQuery
        )
        try require(text.order.count, "columns", in: .order, upTo: Limits.sortColumnsPerQuery)
        try require(
            text.aggregates.count, "aggregates", in: .aggregates, upTo: Limits.aggregatesPerQuery)
    }

    private static func check(
        name: Bytes, _ part: QueryMistake.Part, _ index: Int
    ) throws(QueryMistake) {
        guard name.count > Limits.columnNameBytes || !TextScan.isUTF8(name) else { return }
        throw QueryMistake(
            part, index, "A name must be text of at most \(Limits.columnNameBytes) bytes.")
    }

    private mutating func declareColumns() throws(QueryMistake) {
        columns.reserveCapacity(text.columns.count + 3)
        for (index, declared) in text.columns.enumerated() {
            try Self.check(name: declared.name, .columns, index)
            guard let type = ColumnType(name: declared.type) else {
                throw QueryMistake(
                    .columns, index,
                    "\(Bytes(declared.type.utf8).cited) is no type. Use one of \(ColumnType.names)."
                        + " A decimal has s <= p <= \(ExactNumber.precisionMax).")
            }
            guard places[declared.name] == nil else {
                throw QueryMistake(
                    .columns, index, "\(declared.name.cited) occurs twice. Declare it once.")
            }
            let source: Column.Source =
                declared.name == Query.keyName
                ? .key : declared.name == Query.versionName ? .version : .member
            guard source != .key || type == .text || type == .bytes,
                source != .version || type == .int64
            else {
                throw QueryMistake(
                    .columns, index, "_key must be text or bytes, and _version must be int64.")
            }
            if let path = declared.path, source != .member || !QueryText.isValid(path: path) {
                throw QueryMistake(
                    .columns, index,
                    source != .member
                        ? "_key and _version have no path. Give the column another name."
                        : "A path has at most \(Limits.partsPerPath) parts and "
                            + "\(Limits.columnNameBytes) bytes. Read an outer object as json.")
            }
            add(Column(name: declared.name, type: type, source: source, path: declared.path))
        }
        add(Column(name: Query.keyName, type: .text, source: .key))
        add(Column(name: Query.versionName, type: .int64, source: .version))
        add(Column(name: Self.valueName, type: .json, source: .value))
    }

    private mutating func add(_ column: Column) {
        if places.add(column.name) { columns.append(column) }
    }

    private func place(
        of name: Bytes, _ part: QueryMistake.Part, _ index: Int
    ) throws(QueryMistake) -> Int {
        if let place = places[name] { return place }
        let nearest = NearestName.find(
            String(decoding: name.prefix(Bytes.citedCountMax), as: UTF8.self),
            among: columns.suffix(Self.suggestionsMax).map {
                String(decoding: $0.name, as: UTF8.self)
            })
        throw QueryMistake(
            part, index,
            "There is no column \(name.cited). "
                + (nearest.map { "Did you mean \($0)?" } ?? "Declare it in columns, with its type.")
        )
    }

    private func checked(
        _ written: [QueryText.Condition], _ part: QueryMistake.Part
    ) throws(QueryMistake) -> [Condition] {
        try written.enumerated().map { (index, condition) throws(QueryMistake) in
            let place = try place(of: condition.column, part, index)
            return try Condition(condition, part, index, on: columns[place], at: place)
        }
    }

    private mutating func sort() throws(QueryMistake) {
        for (index, written) in text.order.enumerated() {
            let column: Int
            if !isGrouped {
                column = try place(of: written.column, .order, index)
                try columns[column].requireOrder(.order, index)
            } else if let output = outputs.firstIndex(where: { $0.name == written.column }) {
                column = output
            } else {
                let names = outputs.map(\.name.cited).joined(separator: ", ")
                throw QueryMistake(
                    .order, index,
                    "The groups have no column \(written.column.cited). Use one of \(names).")
            }
            // A repeated column breaks no tie.
            guard !order.contains(where: { $0.column == column }) else { continue }
            order.append(Order(column: column, isDescending: written.isDescending))
        }
    }

    private mutating func select() throws(QueryMistake) {
        guard text.selection != nil || !text.columns.isEmpty else {
            throw QueryMistake(
                .columns, nil,
                "Required: the names and types of members, unless select or aggregates is given. "
                    + "martlet kv columns and GET /v1/columns list them.")
        }
        let names = text.selection ?? text.columns.map(\.name)
        selection.reserveCapacity(names.count)
        outputs.reserveCapacity(names.count)
        for (index, name) in names.enumerated() {
            let place = try place(of: name, .select, index)
            selection.append(place)
            outputs.append(Output(name: name, type: columns[place].type, isQuoted: isQuoted(place)))
        }
    }

    private mutating func group() throws(QueryMistake) {
        guard text.selection == nil else {
            throw QueryMistake(
                .select, nil, "The result has the columns of group_by and aggregates. Leave it out."
            )
        }
        for (index, name) in text.groupColumns.enumerated() {
            let place = try place(of: name, .groupColumns, index)
            try columns[place].requireOrder(.groupColumns, index)
            groupColumns.append(place)
            outputs.append(Output(name: name, type: columns[place].type, isQuoted: isQuoted(place)))
        }
        for (index, aggregate) in text.aggregates.enumerated() { try add(aggregate, index) }
    }

    private mutating func add(_ given: QueryText.Aggregate, _ index: Int) throws(QueryMistake) {
        guard let operation = Aggregate.Operation(rawValue: given.operation) else {
            throw QueryMistake(
                .aggregates, index,
                "\(Bytes(given.operation.utf8).cited) is no aggregate. Use count, sum, avg, min "
                    + "or max.")
        }
        var name = Bytes(operation.rawValue.utf8)
        var type = ColumnType.int64
        var column: Int?
        if let named = given.column {
            let place = try place(of: named, .aggregates, index)
            column = place
            name += [UInt8(ascii: "_")] + named
            type = try columns[place].type(of: operation, index)
        } else if operation != .count {
            throw QueryMistake(.aggregates, index, "\(operation.rawValue) needs a column.")
        }
        if let own = given.name { try Self.check(name: own, .aggregates, index) }
        aggregates.append(Aggregate(operation: operation, column: column))
        let isVersion = (operation == .min || operation == .max) && column.map(isQuoted) == true
        outputs.append(Output(name: given.name ?? name, type: type, isQuoted: isVersion))
    }
}

/// Numbers names in the order in which they are added. Most queries have so few that comparing
/// them all is faster than hashing one.
private struct NamePlaces {
    private var first: [Key] = []
    private var others: [Key: Int] = [:]

    private static let comparedCount = 16

    subscript(name: Bytes) -> Int? {
        first.firstIndex(of: Key(name)) ?? (others.isEmpty ? nil : others[Key(name)])
    }

    /// Returns false if the name is known.
    mutating func add(_ name: Bytes) -> Bool {
        guard self[name] == nil else { return false }
        if first.count < Self.comparedCount {
            first.reserveCapacity(Self.comparedCount)
            first.append(Key(name))
        } else {
            others[Key(name)] = first.count + others.count
        }
        return true
    }
}
