/// `/v1/query`, `/v1/columns` and `/v1/ranges`. A query is a JSON body, or short forms in a URL.
internal import Base
internal import Commands
internal import QueryEngine
internal import QuerySyntax
internal import Replication
internal import Transactions

extension Router {
    /// A limit that every count between stores can carry.
    private static let rowLimitMax: UInt64 = 1 << 47

    func query(_ request: Request, _ parameters: Fields) throws(Problem) -> CommandRequest {
        guard request.method == .post else {
            var query = try parameters.checked(try parameters.queryText())
            let limit = try Self.limit(of: query, parameters)
            let range = try parameters.bounds()?.range ?? .all
            query.scope.origin = range
            let step = QueryStep(
                .evaluate(query, .lines, limit: request.method == .head ? 0 : limit), over: range)
            return Self.request(step, at: try parameters.asOf(), .queryStream)
        }
        let allowed = Fields.queryNames.union(FieldNames(.cursor, .paged))
        return try Self.readBody(request, allowed: allowed) { (_, fields) throws(Problem) in
            var query = try fields.checked(try fields.queryTextOfBody())
            let (cursor, after) = try fields.position(of: query)
            let format: RowFormat =
                request.headers.prefers(.arrow)
                ? .arrow : try parameters.flag(.pretty) == true ? .lines : .elements
            var scope = QueryScope()
            (scope.origin, scope.after) = (cursor.origin, after)
            scope.searchesMembers = format != .arrow && !query.text.isPaged
            query.scope = scope
            let step = QueryStep(
                .evaluate(query, format, limit: try Self.limit(of: query, fields)),
                over: cursor.rest
            )
            return Self.request(
                step, at: try fields.asOf(continuing: cursor.version), .query(cursor))
        }
    }

    func columns(_ fields: Fields) throws(Problem) -> CommandRequest {
        let limit = try fields.integer(.limit, in: 1...Self.rowLimitMax)
        let step = QueryStep(
            .listColumns(keyLimit: limit.map { Int($0) } ?? Limits.keysPerListingDefault),
            over: try fields.bounds()?.range ?? .all)
        return Self.request(step, at: try fields.asOf(), .columns)
    }

    func ranges(_ fields: Fields) throws(Problem) -> CommandRequest {
        let count = try fields.integer(.count, in: 1...UInt64(Limits.rangesPerRequest))
        let step = QueryStep(
            .divide(count: count.map { Int($0) } ?? Limits.rangesPerRequestDefault),
            over: try fields.bounds()?.range ?? .all)
        return Self.request(step, at: try fields.asOf(), .ranges)
    }

    private static func request(
        _ step: QueryStep, at asOf: Transaction.AsOf, _ answer: VersionedAnswer
    ) -> CommandRequest {
        CommandRequest(
            commands: [.transaction(Transaction(then: [.query(step)], asOf: asOf))],
            answer: AnswerFormat(.versioned(answer)))
    }

    private static func limit(of query: Query, _ fields: Fields) throws(Problem) -> Int? {
        if query.isSorted {
            let limit = try fields.integer(.limit, in: 1...UInt64(Limits.sortedRowsPerQuery))
            guard limit != nil || query.isGrouped else {
                throw fields.mistake(
                    .invalidArgument, .limit,
                    "Required with order_by: the number of rows, at most "
                        + "\(Limits.sortedRowsPerQuery).")
            }
            return limit.map { Int($0) }
        }
        guard let limit = try fields.integer(.limit, in: 1...rowLimitMax) else { return nil }
        guard !query.isGrouped else {
            throw fields.mistake(
                .invalidArgument, .limit,
                "The result has all groups. Leave it out, or add order_by.")
        }
        return Int(limit)
    }
}

extension Fields {
    static let queryNames = boundNames.union(
        FieldNames(
            .at, .limit, .columns, .select, .conditions, .groupBy, .aggregates, .invalid, .whereAny,
            .orderBy, .index))

    /// The conditions that a watch has in `matching`, as a query without a result.
    func matching() throws(Problem) -> Query? {
        guard let document = try bytes(.matching) else { return nil }
        guard document.count <= Limits.matchingBytes else {
            throw mistake(
                .invalidArgument, .matching,
                "Has at most \(Limits.matchingBytes) bytes. Leave out some conditions of where.")
        }
        do throws(Problem) {
            return try JSONValue.read(document) { (top) throws(Problem) in
                try Self.conditions(in: top)
            }
        } catch {
            throw mistake(
                .invalidArgument, .matching,
                "Must be the columns, where and where_any of a query, in JSON. \(error.detail)")
        }
    }

    /// Reads an object with the columns and conditions of a query, which then selects nothing.
    static func conditions(
        in object: JSONValue, with others: FieldNames = []
    ) throws(Problem) -> Query {
        var fields = Fields(.body)
        try fields.read(
            object, at: .body, allowed: FieldNames(.columns, .conditions, .whereAny).union(others))
        var text = try fields.queryTextOfBody()
        text.selection = []
        return try fields.checked(text)
    }

    fileprivate func checked(_ text: consuming QueryText) throws(Problem) -> Query {
        let invalid = try self.text(.invalid) { String(decoding: $0, as: UTF8.self) } ?? "error"
        guard invalid == "error" || invalid == "null" else {
            throw mistake(.invalidArgument, .invalid, "Must be the text error or null.")
        }
        text.isInvalidNull = invalid == "null"
        text.index = try self.text(.index) { String(decoding: $0, as: UTF8.self) }
        if let name = text.index, name.isEmpty || name.utf8.count > Limits.columnNameBytes {
            throw mistake(.invalidArgument, .index, "Must be the name of an index, or none.")
        }
        do throws(QueryMistake) {
            return try Query(text)
        } catch {
            throw problem(error)
        }
    }

    func problem(_ mistake: QueryMistake) -> Problem {
        let element = place == .body ? mistake.index.map { "/\($0)" } : nil
        return .mistake(
            .invalidArgument, at: place.pointer(to: mistake.part.rawValue) + (element ?? ""),
            mistake.detail)
    }

    /// Reads the short forms of a URL.
    fileprivate func queryText() throws(Problem) -> QueryText {
        var text = QueryText()
        text.selection = try bytes(.select).map(QueryText.names)
        text.groupColumns = QueryText.names(in: try bytes(.groupBy) ?? [])
        text.add(aggregates: try bytes(.aggregates) ?? [])
        let columns = try bytes(.columns) ?? []
        do throws(QueryMistake) {
            try text.add(columns: columns)
            for condition in parameters(.conditions) { try text.add(condition: condition) }
            for condition in parameters(.whereAny) { try text.add(alternative: condition) }
        } catch {
            throw problem(error)
        }
        text.add(order: try bytes(.orderBy) ?? [])
        return text
    }

    fileprivate func queryTextOfBody() throws(Problem) -> QueryText {
        var text = QueryText()
        text.selection = try texts(.select)
        text.groupColumns = try texts(.groupBy) ?? []
        text.columns = try objects(.columns, FieldNames(.name, .type, .path)) {
            (each) throws(Problem) in try each.column()
        }
        let conditionNames = FieldNames(.column, .operation, .value, .values)
        for list in [FieldName.conditions, .whereAny] {
            try refuseManyConstants(
                in: list, advice: "Divide the query, and give all parts the same version in at.")
        }
        text.conditions = try objects(.conditions, conditionNames) {
            (each) throws(Problem) in try each.condition(on: .column)
        }
        text.alternatives = try objects(.whereAny, conditionNames) {
            (each) throws(Problem) in try each.condition(on: .column)
        }
        guard !text.alternatives.isEmpty || !names.contains(.whereAny) else {
            throw mistake(
                .invalidArgument, .whereAny,
                "An empty list would match no row. Give a condition, or leave it out.")
        }
        text.order = try objects(.orderBy, FieldNames(.column, .descending)) {
            (each) throws(Problem) in
            .init(
                column: try each.required(.column), isDescending: try each.flag(.descending) == true
            )
        }
        // Unsorted rows always have pages, and unsorted groups never need them.
        text.isPaged = try flag(.paged) == true && !text.order.isEmpty
        text.aggregates = try objects(.aggregates, FieldNames(.operation, .column, .name)) {
            (each) throws(Problem) in
            .init(
                operation: try each.word(.operation), column: try each.bytes(.column),
                name: try each.bytes(.name))
        }
        return text
    }

    func objects<Element>(
        _ name: FieldName, _ allowed: FieldNames,
        _ read: (Fields) throws(Problem) -> Element
    ) throws(Problem) -> [Element] {
        guard names.contains(name) else { return [] }
        var elements: [Element] = []
        var each = Fields(.body)
        try forEachElement(of: name) { (value, index) throws(Problem) in
            try each.read(value, at: .element(name, index), allowed: allowed)
            elements.append(try read(each))
        }
        return elements
    }

    /// Counts the constants in a list of conditions before they are copied.
    func refuseManyConstants(in list: FieldName, advice: String) throws(Problem) {
        var count = 0
        try forEachElement(of: list) { (condition, _) throws(Problem) in
            count += condition[FieldName.values.text]?.count ?? 0
        }
        guard count > Limits.constantsPerQuery else { return }
        throw mistake(
            .invalidArgument, list,
            "Has at most \(Limits.constantsPerQuery) constants; this one has \(count). \(advice)")
    }

    /// Reads a column of a query or of an index.
    func column() throws(Problem) -> QueryText.Column {
        let (name, type, written) = (try required(.name), try word(.type), try bytes(.path))
        do throws(ColumnPath.Mistake) {
            return .init(name: name, type: type, path: try ColumnPath.path(of: name, written))
        } catch {
            throw mistake(.invalidArgument, .path, error.detail)
        }
    }

    /// - Parameter column: the field with the name of its column.
    func condition(on column: FieldName) throws(Problem) -> QueryText.Condition {
        let operation = try word(.operation)
        let (own, other): (FieldName, FieldName) =
            operation == "in" ? (.values, .value) : (.value, .values)
        guard !names.contains(other), own == .value || names.contains(own) else {
            throw mistake(
                .invalidArgument, names.contains(other) ? other : own,
                "in takes values, an array of strings. The other comparisons take value, a string.")
        }
        var constants = try texts(.values) ?? []
        if let constant = try bytes(.value) { constants = [constant] }
        return .init(column: try required(column), operation: operation, constants: constants)
    }

    func required(_ name: FieldName) throws(Problem) -> Bytes {
        guard let bytes = try bytes(name) else {
            throw mistake(.invalidArgument, name, "Required: a string.")
        }
        return bytes
    }

    func word(_ name: FieldName) throws(Problem) -> String {
        String(decoding: try required(name), as: UTF8.self)
    }

    /// The keys and the version of a page, and the sorted row after which it begins.
    fileprivate func position(of query: Query) throws(Problem) -> (ScanCursor, after: Bytes?) {
        let sorted = try cursorText().flatMap {
            // `unsortedCursor` reports a text that is no cursor of either kind.
            $0.count > Limits.sortedCursorBytes ? nil : try? SortedCursor(text: $0)
        }
        var cursor: ScanCursor
        if let sorted {
            guard query.text.isPaged, sorted.queryHash == QueryRecord.hash(of: query),
                try bounds()?.range ?? sorted.range == sorted.range
            else {
                throw mistake(
                    .cursorMismatch, .cursor,
                    "Continues another query. Repeat the body of the first page, and change only "
                        + "limit and index.")
            }
            cursor = ScanCursor(origin: sorted.range)
            cursor.version = sorted.version
        } else {
            cursor = try unsortedCursor(hasPages: !query.isGrouped && !query.isSorted)
        }
        return (cursor, sorted?.after)
    }

    /// The cursor is that of a plain scan, so a scan can continue a query and the reverse.
    private func unsortedCursor(hasPages: Bool) throws(Problem) -> ScanCursor {
        let cursor = try scanCursor(ofVersions: true)
        if !hasPages || cursor.isReverse || cursor.delimiter != nil, try cursorText() != nil {
            throw mistake(
                .cursorMismatch, .cursor,
                "Continues a scan or another query. Send next_cursor with the same query.")
        }
        guard cursor.transaction == nil else {
            throw mistake(
                .cursorMismatch, .cursor,
                "Belongs to an open transaction, which a query would leave. Send it to /v1/scan.")
        }
        return cursor
    }
}
