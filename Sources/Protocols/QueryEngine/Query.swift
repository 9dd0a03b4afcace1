/// A checked query: every name is resolved, and every constant is converted.
package import Base
internal import JSONBytes
package import QuerySyntax

package struct Query: Hashable, Sendable {
    struct Column: Hashable, Sendable {
        enum Source: Hashable, Sendable {
            case member, key, version, value
        }

        let name: Bytes
        let type: ColumnType
        let source: Source
        var path: Bytes?
    }

    struct Aggregate: Hashable, Sendable {
        enum Operation: String, CaseIterable, Hashable, Sendable {
            case count, sum, min, max
            case average = "avg"
        }

        let operation: Operation
        /// nil counts the rows.
        let column: Int?
    }

    struct Order: Hashable, Sendable {
        /// A place in `columns`, or in `outputs` if the query has groups.
        let column: Int
        let isDescending: Bool
    }

    /// A column of the result.
    package struct Output: Hashable, Sendable {
        package let name: Bytes
        package let type: ColumnType
        /// Whether JSON has the number as a string, because JavaScript would round a version.
        var isQuoted = false
    }

    package private(set) var text: QueryText
    package var scope = QueryScope()
    /// The declared columns, then `_key`, `_version` and `_value` unless they are declared. The
    /// other properties name columns by their places here.
    private(set) var columns: [Column] = []
    private(set) var selection: [Int] = []
    private(set) var conditions: [Condition] = []
    private(set) var alternatives: [Condition] = []
    private(set) var order: [Order] = []
    private(set) var groupColumns: [Int] = []
    private(set) var aggregates: [Aggregate] = []
    package private(set) var outputs: [Output] = []
    private var places: [Bytes: Int] = [:]

    static let keyName = Bytes("_key".utf8)
    static let versionName = Bytes("_version".utf8)
    private static let valueName = Bytes("_value".utf8)
    /// The names that a misspelt one is compared with. This may happen on an event loop.
    private static let suggestionsMax = 128

    package init(_ text: QueryText) throws(QueryMistake) {
        self.text = text
        try checkSizes()
        try declareColumns()
        conditions = try checked(text.conditions, .conditions)
        alternatives = try checked(text.alternatives, .alternatives)
        if isGrouped { try group() } else { try select() }
        var names = Set<Bytes>()
        for output in outputs where !names.insert(output.name).inserted {
            let part: QueryMistake.Part =
                !isGrouped ? .select : aggregates.isEmpty ? .groupColumns : .aggregates
            throw QueryMistake(
                part, nil,
                "The result would have two columns \(output.name.cited). Name it once.")
        }
        try sort()
    }

    /// All other properties follow from the text.
    package static func == (left: Query, right: Query) -> Bool {
        left.text == right.text && left.scope == right.scope
    }
    package func hash(into hasher: inout Hasher) { hasher.combine(text) }

    /// Makes every column read only the member with its exact name.
    package mutating func forbidTrimming() {
        for place in text.columns.indices { text.columns[place].mayTrim = false }
    }

    package var isSorted: Bool { !order.isEmpty }

    /// Whether the result has a row for each group, and not for each key.
    package var isGrouped: Bool { !text.aggregates.isEmpty || !text.groupColumns.isEmpty }

    /// The columns whose values the query needs.
    var usedColumns: [Int] {
        var named = selection + (conditions + alternatives).map(\.column) + groupColumns
        if !isGrouped { named += order.map(\.column) }
        return Set(named + aggregates.compactMap(\.column)).sorted()
    }

    package var usedMembers: [Int] { usedColumns.filter { columns[$0].source == .member } }

    /// A query that looks for some used members in every row. It reads them as `bool`, so that no
    /// member makes a page large.
    package func probe(forMembers members: [Int]) -> Query {
        var probe = QueryText()
        (probe.columns, probe.isInvalidNull) = (text.columns, true)
        let places = usedMembers.filter(Set(members).contains)
        for place in places { probe.columns[place].type = "bool" }
        probe.selection = places.map { columns[$0].name }
        do throws(QueryMistake) {
            return try Query(probe)
        } catch {
            fatalError("the members of a checked query can be selected: \(error.detail)")
        }
    }

    /// Whether it has a path, a time without a zone, or the order or the sum of a `float64`.
    var needsRelease4: Bool {
        var ordered = groupColumns + conditions.filter(\.isComparison).map(\.column)
        ordered += aggregates.filter { $0.operation != .count }.compactMap(\.column)
        return ordered.contains { columns[$0].type == .float64 }
            || columns.contains { $0.path != nil || $0.type == .localTimestamp }
    }

    var usesWholeValue: Bool {
        guard let place = columns.indices.last, columns[place].source == .value else {
            return false
        }
        return selection.contains(place) || aggregates.contains { $0.column == place }
            || conditions.contains { $0.column == place }
            || alternatives.contains { $0.column == place }
    }

    var needsRelease5: Bool {
        isSorted || !alternatives.isEmpty || conditions.contains(where: \.isSearch)
            || usesWholeValue || comparesLocalTimeWithZ
    }

    var needsRelease7: Bool {
        scope.needsRelease7 || text.isPaged || text.index ?? QueryText.noIndex != QueryText.noIndex
            || aggregates.contains { $0.operation == .average }
            || columns.contains { $0.type == .lowerText }
    }

    private var comparesLocalTimeWithZ: Bool {
        zip(conditions, text.conditions).contains { condition, written in
            columns[condition.column].type == .localTimestamp
                && written.constants.contains { TimeCell.endsInZ($0) }
        }
    }

    /// A `_version` that the client has declared as `int64` stays a number.
    private func isQuoted(_ place: Int) -> Bool {
        columns[place].source == .version && place >= text.columns.count
    }

    private func checkSizes() throws(QueryMistake) {
        let all = text.conditions + text.alternatives
        let part: QueryMistake.Part = text.alternatives.isEmpty ? .conditions : .alternatives
        let constants = all.lazy.flatMap(\.constants)
        let sizes: [(part: QueryMistake.Part, count: Int, limit: Int, unit: String)] = [
            (.columns, text.columns.count, Limits.columnsPerQuery, "columns"),
            (.select, text.selection?.count ?? 0, Limits.columnsPerQuery, "columns"),
            (part, all.count, Limits.conditionsPerQuery, "conditions"),
            (part, constants.count, Limits.constantsPerQuery, "constants"),
            (
                part, constants.reduce(0) { $0 + $1.count }, Limits.constantBytesPerQuery,
                "bytes of constants"
            ),
            (.groupColumns, text.groupColumns.count, Limits.groupColumnsPerQuery, "columns"),
            (.order, text.order.count, Limits.sortColumnsPerQuery, "columns"),
            (.aggregates, text.aggregates.count, Limits.aggregatesPerQuery, "aggregates"),
        ]
        for size in sizes where size.count > size.limit {
            throw QueryMistake(
                size.part, nil,
                "Has at most \(size.limit) \(size.unit); this one has \(size.count). Divide the "
                    + "query, and give all parts the same version in at.")
        }
    }

    private static func check(
        name: Bytes, _ part: QueryMistake.Part, _ index: Int
    ) throws(QueryMistake) {
        guard name.count > Limits.columnNameBytes || !TextScan.isUTF8(name) else { return }
        throw QueryMistake(
            part, index, "A name must be text of at most \(Limits.columnNameBytes) bytes.")
    }

    private mutating func declareColumns() throws(QueryMistake) {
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
                declared.name == Self.keyName
                ? .key : declared.name == Self.versionName ? .version : .member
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
        add(Column(name: Self.keyName, type: .text, source: .key))
        add(Column(name: Self.versionName, type: .int64, source: .version))
        add(Column(name: Self.valueName, type: .json, source: .value))
    }

    private mutating func add(_ column: Column) {
        guard places[column.name] == nil else { return }
        places[column.name] = columns.count
        columns.append(column)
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
        for (index, name) in (text.selection ?? text.columns.map(\.name)).enumerated() {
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

extension Query.Column {
    func requireOrder(_ part: QueryMistake.Part, _ index: Int) throws(QueryMistake) {
        guard !type.isOrdered else { return }
        throw QueryMistake(
            part, index,
            "\(name.cited) is \(type.name), which has no order. Declare it as int64, decimal(p,s), "
                + "float64 or text, or select it and compare it in the client.")
    }

    /// The type of an aggregate of this column.
    fileprivate func type(
        of operation: Query.Aggregate.Operation, _ index: Int
    ) throws(QueryMistake) -> ColumnType {
        switch operation {
        case .count: return .int64
        case .min, .max:
            try requireOrder(.aggregates, index)
            return type
        case .sum where type == .float64, .average where type == .float64: return type
        case .sum, .average:
            guard let scale = type.scale else {
                throw QueryMistake(
                    .aggregates, index,
                    "\(name.cited) is \(type.name), which has no sum. Declare it as int64, as "
                        + "float64, or with a precision and a scale, such as decimal(38,6).")
            }
            if operation == .average { return .float64 }
            return .decimal(precision: ExactNumber.precisionMax, scale: scale)
        }
    }
}
