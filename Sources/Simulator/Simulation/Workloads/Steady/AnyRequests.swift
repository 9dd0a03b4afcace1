/// Random valid requests to every route for keys, with every field that the route accepts.
///
/// No model checks their results. They have to end in time, within all bounds, and without an
/// error that a valid request cannot get.
internal import API
internal import Base
internal import Node

package struct AnyRequests: SteadyWorkload {
    private static let requestsPerRound = 4
    private static let expected: [ProblemCode] = [
        .keyNotFound, .preconditionFailed, .notANumber, .numberOverflow, .versionExpired,
        .transactionConflict, .transactionAborted, .idempotencyUnsupported, .wrongRegion,
        .typeMismatch, .notJSON, .patchFailed,
    ]

    private let name: String
    private var count = 0
    private var last: SteadyRequest?

    init(name: String) { self.name = name }

    mutating func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        guard step < Self.requestsPerRound else { return nil }
        if let cursor = reply?.members?.text("next_cursor"), let path = last?.path,
            path != "/v1/query"
        {
            return SteadyRequest(.get, path, query: ["cursor": .text(cursor), "limit": 2])
                .with(\.expected, Self.expected)
        }
        if let last, last.headers.contains(where: { $0.name == .idempotencyKey }),
            reply != nil, context.generator.chance(1, in: 4)
        {
            return last
        }
        count += 1
        var draw = RequestDraw(
            generator: context.generator.split(), version: context.recentVersion(),
            historyKept: context.shape.cleanup.historyKept)
        last = draw.request(named: "\(name)-\(count)").with(\.expected, Self.expected)
        return last
    }

    /// The routes and fields of the API that none of that many requests contains.
    package static func unused(in count: Int) -> [String] {
        var draw = RequestDraw(
            generator: SeededGenerator(seed: 1), version: 1 << 60, historyKept: .seconds(60))
        var used: Set<String> = []
        for _ in 0..<count {
            let request = draw.request(named: "name").http
            let text = request.target + (request.body ?? [])
            let words = text.split { "?&={}[],:\"".utf8.contains($0) }
            used.formUnion(words.map { String(decoding: $0, as: UTF8.self) })
        }
        let paths = Route.allCases.filter { $0.kind == .versioned || $0.kind == .raw }
            .map(\.template).filter { !$0.contains("{") }
        return (paths + FieldName.allCases.map(\.text)).filter { !used.contains($0) }
    }
}

/// Draws one request. Its keys begin with `n/`, so that it writes none of another load.
private struct RequestDraw {
    private static let keys = ["n/1", "n/1/a", "n/1/b/c", "n/2", "n/3", "n/3/a", "n/4", "n/5"]
    private static let values = ["", "0", "-7", "9223372036854775807", "text"]
    private static let writes = ["put", "delete", "touch", "increment"]
    private static let jsonWrites = ["merge", "patch", "insert"]

    var generator: SeededGenerator
    /// A version that may be read; nil if the clients know none.
    let version: UInt64?
    let historyKept: Duration
    private var isRaw = false

    init(generator: SeededGenerator, version: UInt64?, historyKept: Duration) {
        (self.generator, self.version, self.historyKept) = (generator, version, historyKept)
    }

    private var space: String { isRaw ? "/v1/raw" : "/v1" }

    mutating func request(named name: String) -> SteadyRequest {
        isRaw = generator.chance(1, in: 4)
        var request =
            switch generator.pick(isRaw ? 0...7 : 0...14) {
            case 0, 1: read()
            case 2: value()
            case 3, 4: alone()
            case 5: rangeDelete()
            case 6, 7: batch()
            case 8...10: transaction()
            case 11: commit()
            case 12: undo()
            case 13: query()
            default: service()
            }
        // Reads, batches and raw requests refuse the key.
        let isAccepted = !isRaw && !request.isRead && request.path != "/v1/batch"
        if generator.chance(isAccepted ? 8 : 1, in: 16) {
            request.headers.append((.idempotencyKey, name))
            // A transaction with a key writes its outcome, even if its operations only read.
            if request.path == "/v1/txn" { request.isRead = false }
        }
        if generator.chance(1, in: 8) { request.timeout = .milliseconds(generator.pick(1...10)) }
        return request
    }

    // MARK: Routes

    private mutating func read() -> SteadyRequest {
        let options = isRaw ? readRule() : maybe(version.map { ["at": "\($0)"] } ?? [:])
        switch generator.pick(0...3) {
        case 0: return SteadyRequest(.get, space + "/entry", query: key() + options + format())
        case 1: return SteadyRequest(.get, space + "/count", query: maybe(bounds()) + options)
        default:
            let lines: [(name: HeaderName, value: String)] = [(.accept, "application/x-ndjson")]
            return SteadyRequest(.get, space + "/scan", query: scan() + options + format())
                .with(\.headers, generator.chance(1, in: 4) ? lines : [])
        }
    }

    private mutating func query() -> SteadyRequest {
        let keys = maybe(bounds()) + maybe(version.map { ["at": "\($0)"] } ?? [:])
        guard generator.chance(3, in: 4) else {
            return generator.chance(1, in: 2)
                ? SteadyRequest(.get, "/v1/ranges", query: keys + maybe(["count": 3]))
                : SteadyRequest(.get, "/v1/columns", query: keys + maybe(["limit": 2]))
        }
        let condition: SimFields = [
            "column": "_key", "op": "in", "values": .array(["n/1", "n/4"]),
        ]
        let rows: SimFields = ["select": .array(["_key", "_version"])] + maybe(["limit": 2])
        let aggregates: [SimFields] = [["op": "count"], ["op": "sum", "column": "n"]]
        let groups: SimFields = ["group_by": .array(["_key"]), "aggregates": .objects(aggregates)]
        let order: SimFields = ["column": "_key"] + maybe(["descending": true])
        let sorting: SimFields = ["order_by": .objects([order]), "limit": 3]
        let best: SimFields = sorting + generator.pick([groups, ["select": .array(["_value"])]])
        let column: SimFields = ["name": "n", "type": "int64"] + maybe(["path": "n"])
        var body: SimFields = keys + ["columns": .objects([column])]
        body =
            body + generator.pick([rows, groups, best]) + maybe(["where": .objects([condition])])
        let search: SimFields = ["column": "_key", "op": "contains", "value": "2"]
        body = body + maybe(["where_any": .objects([condition, search])])
        return SteadyRequest(.post, "/v1/query", body: body + maybe(["invalid": "null"]))
            .with(\.isRead, true)
    }

    private mutating func value() -> SteadyRequest {
        let method = generator.pick([Method.get, .head, .put, .put, .delete])
        var request = SteadyRequest(method, space + "/kv/" + generator.pick(Self.keys))
        if !method.isSafe { request.query = maybe(["return_previous": true]) }
        if method.isSafe { request.query = maybe(["type": "text"]) }
        if method == .put {
            request.query = request.query + maybe(timeToLive())
            request.body = .text(generator.pick(Self.values))
        }
        if generator.chance(1, in: 3) {
            request.headers = [(generator.pick([.ifMatch, .ifNoneMatch]), "*")]
        }
        return request
    }

    private mutating func alone() -> SteadyRequest {
        switch generator.pick(Self.writes + (isRaw ? ["cas"] : [])) {
        case "put":
            return SteadyRequest(.put, space + "/entry", body: fields("put") + condition("put"))
        case "delete":
            let query = fields("delete") + condition("delete")
            return SteadyRequest(.delete, space + "/entry", query: query)
        case let name:
            return SteadyRequest(.post, "\(space)/\(name)", body: fields(name) + condition(name))
        }
    }

    private mutating func rangeDelete() -> SteadyRequest {
        let isOfAll = generator.chance(1, in: 8)
        let body = isOfAll ? ["all": true, "dry_run": true] : fields("delete_range")
        return SteadyRequest(.post, space + "/delete-range", body: body)
    }

    private mutating func batch() -> SteadyRequest {
        let all =
            Self.writes + ["get", "scan", "delete_range"]
            + (isRaw ? ["cas"] : ["count"] + Self.jsonWrites)
        let names = generator.pick([all, all, ["touch"], ["get", "scan"]])
        let operations = (0..<generator.pick(1...6)).map { _ in
            let name = generator.pick(names)
            return ["op": .text(name)] + fields(name) + condition(name)
        }
        return SteadyRequest.batch(operations, in: space).with(\.isRead, names.first == "get")
    }

    private mutating func transaction() -> SteadyRequest {
        let reads = ["get", "scan", "count"]
        let isRead = generator.chance(1, in: 4)
        let names = isRead ? reads : reads + Self.writes + Self.jsonWrites + ["delete_range"]
        let comparisons = (0..<generator.pick(0...2)).map { _ in key() + expectation() }
        let body: SimFields = [
            "compare": .objects(comparisons),
            "then": operations(names, comparisons.isEmpty ? 1...4 : 0...4),
            "otherwise": operations(names, 0...3),
        ]
        return SteadyRequest(.post, "/v1/txn", query: format(), body: body).with(\.isRead, isRead)
    }

    private mutating func commit() -> SteadyRequest {
        guard let version else { return service() }
        let writes: [SimFields] = [
            ["op": "put"] + key() + text("value", Self.values) + maybe(timeToLive()),
            ["op": "delete"] + key(), ["op": "delete_range"] + bounds(),
        ]
        let body: SimFields = [
            "read_version": "\(version)",
            "ops": .objects(
                Array(writes.shuffled(using: &generator).prefix(generator.pick(1...3)))),
            "read_keys": .objects((0..<generator.pick(0...2)).map { _ in key() }),
            "read_ranges": .objects((0..<generator.pick(0...2)).map { _ in bounds() }),
        ]
        return SteadyRequest(.post, "/v1/commit", body: body)
    }

    private mutating func undo() -> SteadyRequest {
        guard let version else { return service() }
        let state: SimFields =
            generator.chance(1, in: 2) ? ["version": "\(version)"] : time(of: version)
        let keys = generator.chance(1, in: 3) ? key() : bounds()
        let options = maybe(["dry_run": true]) + maybe(["until": "\(version)"])
        return SteadyRequest(.post, "/v1/undo", body: keys + state + options)
    }

    private mutating func service() -> SteadyRequest {
        let pasts: [SimFields] = [["age_seconds": 0], version.map { time(of: $0) } ?? [:]]
        let past = generator.pick(pasts)
        var requests = [
            SteadyRequest(.get, "/v1/version", query: maybe(past)),
            SteadyRequest(.get, "/v1/locks", query: maybe(["limit": 2])),
            SteadyRequest(.get, "/v1/debug/versions", query: key() + maybe(["limit": 2])),
            SteadyRequest(.get, "/v1/settings").with(\.isRead, false),
        ]
        // The checkers rely on the period, so it stays nearly the same.
        let seconds = historyKept.wholeMilliseconds / 1_000
        if Limits.historySeconds.contains(UInt64(seconds)) {
            requests.append(
                SteadyRequest(.patch, "/v1/settings", body: ["history_seconds": .number(seconds)]))
        }
        return generator.pick(requests)
    }

    // MARK: Fields

    private mutating func operations(_ names: [String], _ count: ClosedRange<Int>) -> SimJSON {
        .objects(
            (0..<generator.pick(count)).map { _ in
                let name = generator.pick(names)
                return ["op": .text(name)] + fields(name)
            })
    }

    private mutating func fields(_ operation: String) -> SimFields {
        switch operation {
        case "put":
            let options = maybe(timeToLive()) + maybe(["return_previous": true])
            return key() + text("value", Self.values) + options
        case "delete": return key() + maybe(["return_previous": true])
        case "touch": return key() + generator.pick([timeToLive(), ["persist": true]])
        case "increment":
            return key() + maybe(["delta": .number(generator.pick(-5...5))]) + maybe(timeToLive())
        case "merge", "patch":
            let step: SimFields = ["op": "increment", "path": "/n", "value": 1]
            let patch: SimJSON = operation == "merge" ? .object(["n": 7]) : .objects([step])
            let creation: SimFields = ["create": true] + maybe(timeToLive())
            return key() + ["value_json": patch] + maybe(creation) + maybe(["return_entry": true])
        // The keys expire, so that their number stays bounded.
        case "insert": return text("prefix", ["n/1/", "n/3/"]) + ["value_json": 1] + timeToLive()
        case "cas":
            let previous = [text("previous_value", Self.values), ["previous_absent": true]]
            let next = [text("value", Self.values) + maybe(timeToLive()), ["delete": true]]
            return key() + generator.pick(previous) + generator.pick(next)
        case "scan": return scan()
        case "count": return bounds()
        case "delete_range": return bounds() + maybe(["dry_run": true])
        default: return key()
        }
    }

    /// The condition of an operation outside of a transaction.
    private mutating func condition(_ operation: String) -> SimFields {
        guard Self.writes.contains(operation), !isRaw || operation != "increment" else {
            return [:]
        }
        var conditions: [SimFields] =
            isRaw ? [["if_etag": "*"]] : [["if_version": "*"], ["if_version": "\(version ?? 1)"]]
        if operation == "put" { conditions.append(["if_absent": true]) }
        return maybe(generator.pick(conditions))
    }

    private mutating func expectation() -> SimFields {
        let order = generator.pick(["less", "at_most", "greater", "at_least"])
        let expectations: [SimFields] = [
            ["exists": .flag(generator.chance(1, in: 2))], ["version": "\(version ?? 0)"],
            text("value", Self.values), text("not_equal", Self.values),
            [order: .number(generator.pick(-7...7))],
            ["path": "/n", "op": "ge", "value_json": 7],
        ]
        return generator.pick(expectations)
    }

    private mutating func scan() -> SimFields {
        let order = maybe(["reverse": true]) + maybe(["limit": .number(generator.pick(1...3))])
        return bounds() + order + maybe(["keys_only": true]) + maybe(text("delimiter", ["/", "1"]))
    }

    /// One range in four is empty.
    private mutating func bounds() -> SimFields {
        let ends = [generator.pick(Self.keys), generator.pick(Self.keys)].sorted()
        switch generator.pick(0...3) {
        case 0: return text("prefix", ["n/", "n/1", "n/3/"])
        case 1: return text("start", [ends[0]]) + text("end", [ends[0]])
        default: return text("start", [ends[0]]) + text("end", [ends[1] + "~"])
        }
    }

    private mutating func readRule() -> SimFields {
        let stale: SimFields = ["consistency": "stale"] + maybe(["max_staleness_seconds": 3_600])
        let replica: SimFields = ["replica": .text(generator.pick(["leader", "any"]))]
        return maybe(stale) + maybe(replica) + maybe(["min_version": 0])
    }

    private mutating func format() -> SimFields {
        let encoding = generator.pick(["base64", "json"])
        return maybe(["pretty": true]) + maybe(["encoding": .text(encoding)])
    }

    private func time(of version: UInt64) -> SimFields {
        [
            "time": .text(
                String(decoding: WallTime(milliseconds: version >> 18).rfc3339, as: UTF8.self))
        ]
    }

    private mutating func timeToLive() -> SimFields {
        ["ttl_seconds": .number(generator.pick(1...3))]
    }

    private mutating func key() -> SimFields { text("key", Self.keys) }

    private mutating func text(_ name: String, _ choices: [String]) -> SimFields {
        let text = generator.pick(choices)
        guard generator.chance(1, in: 4) else { return [name: .text(text)] }
        let encoded = String(decoding: Base64.encode(Bytes(text.utf8)), as: UTF8.self)
        return [name + "_base64": .text(encoded)]
    }

    private mutating func maybe(_ fields: SimFields) -> SimFields {
        generator.chance(1, in: 3) ? fields : [:]
    }
}
