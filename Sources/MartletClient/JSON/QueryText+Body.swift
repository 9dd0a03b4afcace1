/// Writes a query as the body of `POST /v1/query`.
package import Base
package import JSONBytes
internal import QuerySyntax

extension QueryText {
    /// The request for one page.
    /// - Parameters:
    ///   - rest: the number of rows that are still wanted; nil for all.
    ///   - writeRange: writes the members that name the keys.
    package func body(
        at version: String?, rest: Int?, cursor: Bytes?,
        writeRange: (inout JSONWriter) throws -> Void
    ) rethrows -> Bytes {
        var json = JSONWriter()
        json.beginObject()
        try writeRange(&json)
        write(to: &json)
        if isInvalidNull { json.member("invalid", "null") }
        if let index { json.member("index", index) }
        if isPaged { json.member("paged", true) }
        if let version { json.member("at", version) }
        // A sorted result may have only one page, so its limit must not be lowered.
        if let rest {
            json.member("limit", order.isEmpty ? min(rest, Limits.versionsPerQueryStep) : rest)
        }
        if let cursor { json.member("cursor", cursor) }
        json.endObject()
        return json.bytes
    }

    /// Its conditions for a watch; nil if it has none, or too many.
    var matching: String? {
        let json = conditionsObject(invalidNull: false)
        guard !(conditions + alternatives).isEmpty, json.count <= Limits.matchingBytes else {
            return nil
        }
        return String(decoding: json, as: UTF8.self)
    }

    /// Its conditions for a comparison of a range, or for a write.
    package var matchingOfTransaction: Bytes { conditionsObject(invalidNull: isInvalidNull) }

    private func conditionsObject(invalidNull: Bool) -> Bytes {
        let used = Set((conditions + alternatives).map(\.column))
        var json = JSONWriter()
        json.beginObject()
        writeConditions(on: columns.filter { used.contains($0.name) }, to: &json)
        if invalidNull { json.member("invalid", "null") }
        json.endObject()
        return json.bytes
    }

    private func writeConditions(on columns: [Column], to json: inout JSONWriter) {
        json.list("columns", columns) { json, column in
            json.beginObject()
            json.member("name", column.name)
            json.member("type", column.type)
            if let path = column.path { json.member("path", path) }
            json.endObject()
        }
        json.conditions("where", conditions)
        if !alternatives.isEmpty { json.conditions("where_any", alternatives) }
    }

    private func write(to json: inout JSONWriter) {
        writeConditions(on: columns, to: &json)
        if let selection { json.list("select", selection) { $0.string($1) } }
        if !order.isEmpty {
            json.list("order_by", order) { json, term in
                json.beginObject()
                json.member("column", term.column)
                json.member("descending", term.isDescending)
                json.endObject()
            }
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
    fileprivate mutating func conditions(_ name: StaticString, _ conditions: [QueryText.Condition])
    {
        list(name, conditions) { json, condition in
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
    }

    fileprivate mutating func list<Element>(
        _ name: StaticString, _ elements: [Element], _ write: (inout JSONWriter, Element) -> Void
    ) {
        self.name(name)
        beginArray()
        for element in elements { write(&self, element) }
        endArray()
    }
}
