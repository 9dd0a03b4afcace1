/// What a client does and suggests in its key space.
package import Base
package import HTTPCore
internal import Settings
internal import Terminal

extension NodeClient {
    /// A command for keys of the same space, to be pasted.
    package func keyCommand(
        _ words: String, _ operand: String? = nil, because reason: String? = nil
    ) -> String {
        command(space.group + words, operand, because: reason)
    }

    /// Returns the first page of a range. `query` contains further parameters.
    package func page(of range: KeyRange, _ query: String) async throws(CommandFailure)
        -> AnswerObject
    {
        var query = query
        func bound(_ name: String, _ key: Key) {
            query += "&\(name)=" + String(decoding: Base64.encodeForURL(key.bytes), as: UTF8.self)
        }
        bound("start_base64", range.start)
        if let end = range.end { bound("end_base64", end) }
        let response = try await call("GET", target("scan?\(query)"))
        return try answer(response.body)
    }

    /// The page of a scan that follows the one with this `next_cursor`.
    package func page(from cursor: String, limit: Int = Limits.entriesPerPageDefault)
        async throws(CommandFailure) -> AnswerObject
    {
        let place = String(decoding: PercentCoding.encode(Bytes(cursor.utf8)), as: UTF8.self)
        let query = ["cursor=\(place)", "limit=\(limit)", embedsValues ? "encoding=json" : ""]
        return try answer(try await call("GET", target("scan", query)).body)
    }

    /// Parses a response with entries. A `value_json` in the result is a string with its text.
    package func answer(_ body: Bytes) throws(CommandFailure) -> AnswerObject {
        let levels = QuotedValues.responseLevels
        return try AnswerObject(
            embedsValues ? QuotedValues.quoted(in: body, levels: levels) : body, of: origin)
    }

    /// Prints the answer of a write: in the versioned space also without `json`, because a later
    /// read or condition needs the version.
    package func printWritten(_ response: ClientResponse, json: Bool) throws(CommandFailure) {
        if json { return emit(response.body) }
        guard space == .versioned else { return }
        printLine(try AnswerObject(response.body, of: origin).text("version") ?? "")
    }
}
