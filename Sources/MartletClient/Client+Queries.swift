/// Queries, which read the JSON objects of a range as rows.
internal import Base
internal import HTTPCore
internal import JSONBytes
internal import QuerySyntax

extension Client {
    /// Filters, groups and sorts rows on the nodes, all at one version.
    ///
    /// The lists have the form of the parameters of `GET /v1/query`.
    /// - Parameters:
    ///   - columns: members and their types, as in `title:text,likes:int64`.
    ///   - select: the columns of the result, also `_key`, `_version` and `_value`.
    ///   - conditions: all of these must hold.
    ///   - whereAny: one of these must hold too, so an empty list is refused.
    ///   - aggregates: as in `count,sum.likes,avg.likes`.
    ///   - orderBy: as in `likes.desc,title`. Without groups it needs a `limit`.
    ///   - invalidNull: reads a value of another type as null, instead of failing.
    ///   - index: the name of the index to use, or `none` for a scan. By default the nodes choose.
    ///   - onMissingColumns: gets the used columns that no value has, which are probably misspelt.
    ///     It is called when the last page has arrived, and its error ends the iteration.
    public func query(
        _ keys: Keys, columns: String = "", select: String? = nil,
        where conditions: [Condition] = [], whereAny: [Condition]? = nil, groupBy: String = "",
        aggregates: String = "", orderBy: String = "", limit: Int? = nil, invalidNull: Bool = false,
        index: String? = nil, at version: Version? = nil,
        onMissingColumns: (@Sendable ([String]) throws -> Void)? = nil
    ) -> Pages<Document> {
        let arguments = QueryArguments(
            keys: keys, columns: columns, select: select, conditions: conditions,
            whereAny: whereAny, groupBy: groupBy, aggregates: aggregates, orderBy: orderBy,
            invalidNull: invalidNull, index: index)
        return Pages(limit: limit, onMissingColumns: onMissingColumns) {
            let call = forCall()
            let text = try await call.queryText(of: arguments, at: version)
            return {
                let page = try await call.rows(
                    of: text, in: keys, at: version?.description, cursor: $0, rest: $1)
                return Pages.Part(
                    elements: page.rows, cursor: page.cursor, missingColumns: page.missingColumns)
            }
        }
    }

    /// Returns one page of a `query`, also of a sorted one. The same call with its cursor continues
    /// at the same version.
    /// - Parameters:
    ///   - limit: by default 100 rows, or all groups that are not sorted.
    ///   - latest: continues at the newest version instead of the cursor's, which expires. A row
    ///     whose sorting columns have changed may then be repeated or missed.
    public func queryPage(
        _ keys: Keys, columns: String = "", select: String? = nil,
        where conditions: [Condition] = [], whereAny: [Condition]? = nil, groupBy: String = "",
        aggregates: String = "", orderBy: String = "", limit: Int? = nil, invalidNull: Bool = false,
        index: String? = nil, at version: Version? = nil, cursor: String? = nil,
        latest: Bool = false
    ) async throws -> RowPage {
        let moment = try Self.moment(version, latest: latest)
        let arguments = QueryArguments(
            keys: keys, columns: columns, select: select, conditions: conditions,
            whereAny: whereAny, groupBy: groupBy, aggregates: aggregates, orderBy: orderBy,
            invalidNull: invalidNull, index: index)
        let call = forCall()
        var text = try await call.queryText(of: arguments, at: version)
        let isGrouped = !text.groupColumns.isEmpty || !text.aggregates.isEmpty
        text.isPaged = !text.order.isEmpty
        let limit = limit ?? (isGrouped && !text.isPaged ? nil : RowPage.rowsDefault)
        return try await call.rows(of: text, in: keys, at: moment, cursor: cursor, rest: limit)
    }

    /// A part of the result of a query.
    public struct RowPage: Sendable {
        public let rows: [Document]
        /// Continues the query, also in another process; nil on the last page.
        public let cursor: String?
        public let version: Version
        /// The index that the nodes have used; nil for a scan.
        public let index: String?
        /// The number of stored rows that the nodes have read for this page.
        public let scanned: Int
        /// The columns that none of the scanned rows has; nil if no row was scanned.
        let missingColumns: [String]?

        /// The default limit of `queryPage`, which equals that of `page`.
        static let rowsDefault = 100

        package init(_ body: [UInt8]) throws { try self.init(try required(JSON(body).object)) }

        init(_ page: JSONMembers) throws {
            rows = try required(page["rows"]?.array).map { Document(bytes: $0.bytes) }
            cursor = page.text("next_cursor")
            version = try required(page.number("version"))
            index = page.text("index")
            scanned = try required(page.number("scanned"))
            missingColumns = scanned == 0 ? nil : try page.texts("missing_columns")
        }
    }

    /// The arguments that all kinds of queries take.
    struct QueryArguments: Sendable {
        let keys: Keys
        let columns: String
        let select: String?
        let conditions: [Condition]
        let whereAny: [Condition]?
        let groupBy: String
        let aggregates: String
        let orderBy: String
        let invalidNull: Bool
        let index: String?
    }

    func queryText(of given: QueryArguments, at version: Version?) async throws -> QueryText {
        guard given.whereAny?.isEmpty != true else {
            throw MartletError(argument: "whereAny needs a condition. Pass nil for all rows.")
        }
        let keepsSpaces = try await hasNamesWithSpaces(given.columns, in: given.keys, at: version)
        func list(_ text: String) -> Bytes { Self.list(text, keepsSpaces: keepsSpaces) }
        var text = try QueryText(columns: list(given.columns))
        text.selection = given.select.map { QueryText.names(in: list($0)) }
        text.conditions = try given.conditions.map { try $0.text.get() }
        text.alternatives = try given.whereAny?.map { try $0.text.get() } ?? []
        text.groupColumns = QueryText.names(in: list(given.groupBy))
        text.add(aggregates: list(given.aggregates))
        text.add(order: list(given.orderBy))
        text.isInvalidNull = given.invalidNull
        text.index = given.index
        return text
    }

    func rows(
        of text: QueryText, in keys: Keys, at moment: String?, cursor: String?, rest: Int?
    ) async throws -> RowPage {
        let body = text.body(at: moment, rest: rest, cursor: cursor?.keyBytes) {
            if let start = keys.start { $0.twin("start", "start_base64", start) }
            if let end = keys.end { $0.twin("end", "end_base64", end) }
        }
        return try RowPage(try await pool.read(ClientRequest(post: "/v1/query", [], body)))
    }

    /// Whether the spaces after the commas of a list of columns belong to the names of members.
    ///
    /// Only the values can tell. The first page that has a member with either spelling decides.
    func hasNamesWithSpaces(_ columns: String, in keys: Keys, at version: Version?)
        async throws -> Bool
    {
        let spaced = try QueryText(columns: Bytes(columns.utf8)).columns.map(\.name)
            .filter { $0.first == Self.space }.prefix(Limits.columnsPerQuery / 2)
        guard !spaced.isEmpty else { return false }
        let names = Set(spaced + spaced.map(Self.withoutSpaces)).filter { !$0.isEmpty }
        // With this type, nearly all values become null, and the responses stay small.
        var probe = try QueryText(
            columns: Bytes(names.map { $0 + ":bool".utf8 }.joined(separator: ",".utf8)))
        probe.isInvalidNull = true
        var cursor: String?
        repeat {
            let part = try await rows(
                of: probe, in: keys, at: version?.description, cursor: cursor,
                rest: Limits.entriesPerPageDefault
            )
            let found = names.subtracting(
                part.missingColumns.map { Set($0.map(\.keyBytes)) } ?? names)
            if !found.isEmpty { return !found.isDisjoint(with: spaced) }
            cursor = part.cursor
        } while cursor != nil
        return false
    }

    static let space = UInt8(ascii: " ")

    static func list(_ text: String, keepsSpaces: Bool) -> Bytes {
        keepsSpaces ? Bytes(text.utf8) : withoutSpaces(Bytes(text.utf8))
    }

    /// Removes the spaces that precede the items of a list.
    private static func withoutSpaces(_ list: Bytes) -> Bytes {
        Bytes(QueryText.names(in: list).map { $0.drop { $0 == space } }.joined(separator: ",".utf8))
    }
}

extension QueryText {
    init(columns: Bytes) throws {
        self.init()
        do throws(QueryMistake) { try add(columns: columns) } catch {
            throw MartletError(argument: error.detail)
        }
    }
}
