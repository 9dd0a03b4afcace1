/// Queries, which read the JSON objects of a range as rows.
internal import Base
internal import HTTPCore
internal import Rows

extension Client {
    /// Filters, groups and sorts rows on the nodes, all at one version.
    ///
    /// The lists have the form of the parameters of `GET /v1/query`.
    /// - Parameters:
    ///   - columns: members and their types, as in `title:text,likes:int64`.
    ///   - select: the columns of the result, also `_key`, `_version` and `_value`.
    ///   - conditions: all of these must hold.
    ///   - whereAny: one of these must hold too, so an empty list is refused.
    ///   - aggregates: as in `count,sum.likes`.
    ///   - orderBy: as in `likes.desc,title`. Without groups it needs a `limit`.
    ///   - invalidNull: reads a value of another type as null, instead of failing.
    public func query(
        _ keys: Keys, columns: String = "", select: String? = nil,
        where conditions: [Condition] = [], whereAny: [Condition]? = nil, groupBy: String = "",
        aggregates: String = "", orderBy: String = "", limit: Int? = nil, invalidNull: Bool = false,
        at version: Version? = nil
    ) -> Pages<Document> {
        Pages(limit: limit) { [pool] cursor, rest in
            guard whereAny?.isEmpty != true else {
                throw MartletError(argument: "whereAny needs a condition. Pass nil for all rows.")
            }
            var text = QueryText()
            do throws(QueryMistake) { try text.add(columns: Bytes(columns.utf8)) } catch {
                throw MartletError(argument: error.detail)
            }
            text.selection = select.map { QueryText.names(in: Bytes($0.utf8)) }
            text.conditions = conditions.map(\.text)
            text.alternatives = whereAny?.map(\.text) ?? []
            text.groupColumns = QueryText.names(in: Bytes(groupBy.utf8))
            text.add(aggregates: Bytes(aggregates.utf8))
            text.add(order: Bytes(orderBy.utf8))
            text.isInvalidNull = invalidNull
            let body = text.body(at: version?.description, rest: rest, cursor: cursor?.keyBytes) {
                if let start = keys.start { $0.twin("start", "start_base64", start) }
                if let end = keys.end { $0.twin("end", "end_base64", end) }
            }
            let page = try await pool.read(ClientRequest(post: "/v1/query", [], body))
            return (try page.elements("rows").map(Document.init), page.text("next_cursor"))
        }
    }

    /// A condition of a query. Its constants are numbers, Booleans, or any text.
    public struct Condition: Sendable {
        public typealias Constant = LosslessStringConvertible

        let text: QueryText.Condition

        private init(_ column: String, _ operation: String, _ constants: [any Constant]) {
            text = QueryText.Condition(
                column: Bytes(column.utf8), operation: operation,
                constants: constants.map { Bytes($0.description.utf8) })
        }

        public static func column(_ name: String, _ relation: Relation, _ constant: any Constant)
            -> Condition
        {
            Condition(name, relation.rawValue, [constant])
        }

        public static func column(_ name: String, in constants: [any Constant]) -> Condition {
            Condition(name, "in", constants)
        }

        public static func column(_ name: String, hasPrefix prefix: String) -> Condition {
            Condition(name, "prefix", [prefix])
        }

        public static func column(_ name: String, isNull: Bool) -> Condition {
            Condition(name, isNull ? "is_null" : "not_null", [])
        }
    }
}
