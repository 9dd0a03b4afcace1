/// The responses of `/v1/query`, `/v1/columns` and `/v1/ranges`. Rows arrive in their final format.
internal import Base
internal import JSONBytes
internal import QueryEngine
internal import QuerySyntax
internal import Replication
internal import Transactions

func queryResponse(
    _ outcome: TransactionOutcome, _ answer: VersionedAnswer, to request: CommandRequest,
    requestID: Bytes
) -> Response {
    guard case .queried(let result)? = outcome.results.first, let step = request.transaction?.query
    else { return .unexpected(requestID) }
    var version = Bytes(capacity: 20)
    version.appendDecimal(outcome.version.rawValue)
    if answer == .columns {
        return columnsResponse(result, version: version, request.answer, requestID: requestID)
    }
    guard case .evaluate(let query, let format, _) = step.work else {
        return rangesResponse(result.ranges, version: version, request.answer, requestID: requestID)
    }
    if let failure = result.failure {
        return Response(Problem(failure, of: query), requestID: requestID)
    }
    var response = Response(status: 200, contentType: .ndjson)
    response.requestID = requestID
    response.isStorable = false
    response.set(.readVersion, version)
    if let index = result.index { response.set(.index, index) }
    guard case .query(let cursor) = answer else { return response }
    var next = result.next.map {
        cursor.continued(at: KeyRange(start: $0, end: cursor.rest.end), version: outcome.version)
            .text
    }
    if query.text.isPaged, let last = result.lastOrder {
        let sorted = SortedCursor(
            range: cursor.origin, version: outcome.version, queryHash: QueryRecord.hash(of: query),
            after: last)
        next = sorted.text
        guard next?.count ?? 0 <= Limits.sortedCursorBytes else {
            return Response(.cursorTooLarge, requestID: requestID)
        }
    }
    response.set(.vary, Response.CommonValues.accept)
    if format == .arrow {
        response.contentType = .arrow
        response.body = ArrowStream.stream(of: result.page, query.outputs)
        if let next { response.set(.nextCursor, next) }
        return response
    }
    var rest = JSONWriter(pretty: request.answer.isPretty)
    rest.beginObject()
    rest.member("scanned", result.scannedCount)
    if let index = result.index { rest.member("index", index) }
    if result.scannedCount > 0, !result.missingColumns.isEmpty {
        rest.write(missing: result.missingColumns, of: query.text.columns)
    }
    rest.member("version", quoted: outcome.version.rawValue)
    if let next { rest.member("next_cursor", next) }
    rest.endObject()
    rest.endLine()
    response.contentType = .json
    response.body = object(withRows: result.page.bytes, format, before: rest.bytes)
    return response
}

/// Puts `rows` before the members of an object. With `pretty`, each row has a line.
private func object(withRows rows: Bytes, _ format: RowFormat, before rest: Bytes) -> Bytes {
    var body = Bytes()
    body.reserveCapacity(rows.count + rest.count + 32)
    if format == .lines {
        body += "{\n  \"rows\": [".utf8
        for (index, line) in rows.split(separator: UInt8(ascii: "\n")).enumerated() {
            body += (index == 0 ? "\n    " : ",\n    ").utf8
            body += line
        }
        body += (rows.isEmpty ? "]," : "\n  ],").utf8
    } else {
        body += "{\"rows\":[".utf8
        body += rows
        body += "],".utf8
    }
    body += rest.dropFirst()
    return body
}

extension JSONWriter {
    fileprivate mutating func write(missing places: [Int], of columns: [QueryText.Column]) {
        let missing = places.filter(columns.indices.contains).map { columns[$0] }
        name("missing_columns")
        beginArray()
        for column in missing { string(column.name) }
        endArray()
    }
}

private func columnsResponse(
    _ result: QueryResult, version: Bytes, _ answer: AnswerFormat, requestID: Bytes
) -> Response {
    .json(pretty: answer.isPretty, requestID: requestID, capacity: 2 * result.byteCount + 128) {
        json in
        json.beginObject()
        json.name("columns")
        json.beginArray()
        for column in result.columns {
            json.beginObject()
            json.member("name", column.name)
            if column.isNested { json.member("path", column.name) }
            json.member("type", column.type.name)
            json.member("count", column.count)
            json.endObject()
        }
        json.endArray()
        json.member("scanned", result.scannedCount)
        json.member("skipped", result.skippedCount)
        json.member("more", result.next != nil)
        json.member("truncated", result.omitsColumns)
        json.member("version", version)
        json.endObject()
    }
}

private func rangesResponse(
    _ ranges: [SizedRange], version: Bytes, _ answer: AnswerFormat, requestID: Bytes
) -> Response {
    .json(pretty: answer.isPretty, requestID: requestID, capacity: 128 * (ranges.count + 1)) {
        json in
        json.beginObject()
        json.name("ranges")
        json.beginArray()
        for range in ranges {
            json.beginObject()
            if range.keys.start != .least {
                json.twin(
                    "start", "start_base64", range.keys.start.bytes,
                    alwaysBase64: answer.forcesBase64)
            }
            if let end = range.keys.end {
                json.twin("end", "end_base64", end.bytes, alwaysBase64: answer.forcesBase64)
            }
            json.member("bytes", range.byteCount)
            json.endObject()
        }
        json.endArray()
        json.member("version", version)
        json.endObject()
    }
}

extension Problem {
    /// The first bytes of a key that the text shows. The member `key` has all of them.
    private static let mismatchKeyBytes = 200

    fileprivate static let cursorTooLarge = Problem(
        .answerTooLarge,
        "The sorting columns and the key of the last row do not fit into a cursor of "
            + "\(Limits.sortedCursorBytes) bytes. Sort by shorter values, or leave paged out.",
        limit: Limits.sortedCursorBytes)

    /// - Parameter fact: a `QueryFailure.fact`.
    static func typeMismatch(of key: Key, _ fact: String) -> Problem {
        let shown = String(decoding: key.bytes.prefix(mismatchKeyBytes), as: UTF8.self)
        var problem = Problem(
            .typeMismatch,
            "The key \"\(shown)\" \(fact), or set invalid to null, which reads such values as NULL."
        )
        problem.key = key.bytes
        return problem
    }

    fileprivate init(_ failure: QueryFailure, of query: Query) {
        let fact = failure.fact(in: query)
        switch failure {
        case .mismatch(let key, _, _): self = .typeMismatch(of: key, fact)
        case .tooManyGroups:
            self.init(
                .tooManyGroups,
                "\(fact). Group by fewer values, query the parts of GET /v1/ranges one by one, or "
                    + "select rows and group them in the client.",
                limit: Limits.groupsPerQuery)
        case .sortedRowsTooLarge:
            self.init(
                .answerTooLarge,
                "\(fact). Lower the limit, or select _key and read the large values afterwards.",
                limit: Limits.groupBytesPerQuery)
        case .indexUnusable:
            self.init(
                .indexUnusable,
                "\(fact). Leave index out, or compare the query with GET /v1/indexes.")
            self.index = query.text.index
        case .overflow:
            self.init(
                .numberOverflow,
                "\(fact). Declare fewer digits after the point, or sum smaller ranges.")
        }
    }
}
