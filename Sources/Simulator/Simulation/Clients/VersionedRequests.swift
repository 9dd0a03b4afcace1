/// Requests of the versioned space as HTTP, and their answers as a client reads them.
internal import API
internal import Base
internal import JSONBytes

extension VersionedRequest {
    func http(cursor: Bytes? = nil) -> Request {
        if let name, isQuestion { return question(about: name) }
        var request = readSet.map(commit) ?? unnamed(cursor: cursor)
        if let name { request.headers.append(.idempotencyKey, Bytes(name.utf8)) }
        return request
    }

    /// A real client gets the id with `outcome_unknown`. This one computes it, so that it can ask
    /// at any step of the transaction.
    private func question(about name: String) -> Request {
        var id = Bytes()
        id.appendPrefixed((footprint.keys.first ?? footprint.ranges.first?.start ?? .least).bytes)
        id.appendPrefixed(Bytes(name.utf8))
        id.appendUInt64(Fingerprint(of: id).low)
        return Request(method: .get, target: Bytes("/v1/txns/".utf8) + Base64.encodeForURL(id))
    }

    private func commit(_ readSet: ReadSet) -> Request {
        var json = JSONWriter()
        json.beginObject()
        json.member("read_version", "\(readSet.version)")
        json.name("ops")
        json.beginArray()
        for operation in then { operation.write(to: &json) }
        json.endArray()
        json.name("read_keys")
        json.beginArray()
        for key in readSet.keys {
            json.beginObject()
            json.member("key", key.bytes)
            json.endObject()
        }
        json.endArray()
        json.name("read_ranges")
        json.beginArray()
        for range in readSet.ranges {
            json.beginObject()
            if range.start != .least { json.member("start", range.start.bytes) }
            if let end = range.end { json.member("end", end.bytes) }
            json.endObject()
        }
        json.endArray()
        json.endObject()
        return Self.post("/v1/commit", json.bytes)
    }

    /// A single read, put, patch or insert uses its own route, and a request without operations
    /// asks for the current version. Every other request uses `/v1/txn`.
    private func unnamed(cursor: Bytes?) -> Request {
        if then.isEmpty { return Self.get("/v1/version", []) }
        if let cursor {
            var target = Bytes("/v1/scan?cursor=".utf8) + cursor
            if case .scan(_, _, let limit)? = then.first { target += Bytes("&limit=\(limit)".utf8) }
            return Request(method: .get, target: target)
        }
        guard comparisons.isEmpty, otherwise.isEmpty, then.count == 1 else { return transaction }
        let at = (version.map { [Bytes("at=\($0)".utf8)] } ?? []) + (option?.parameters ?? [])
        switch then[0] {
        case .get(let key): return Self.get("/v1/entry", [Self.parameter("key", key)] + at)
        case .count(let range): return Self.get("/v1/count", Self.bounds(range) + at)
        case .scan(let range, let reverse, let limit):
            let order = reverse ? [Bytes("reverse=true".utf8)] : []
            let count = [Bytes("limit=\(limit)".utf8)]
            return Self.get("/v1/scan", Self.bounds(range) + order + count + at)
        case .put(let key, let value, let seconds):
            return Self.write(.put, key, value, seconds: seconds)
        case .insert(let prefix, let value): return Self.write(.post, prefix, value)
        case .patch(let key, let delta, let seconds):
            var patch = Self.write(.patch, key, Self.steps(adding: delta), seconds: seconds)
            patch.target += (seconds == nil ? "?create=true" : "&create=true").utf8
            patch.headers.append(.contentType, Bytes("application/json-patch+json".utf8))
            return patch
        case .delete, .deleteRange, .increment, .touch: return transaction
        }
    }

    private static func write(_ method: Method, _ key: Key, _ body: Bytes, seconds: UInt64? = nil)
        -> Request
    {
        let limit = seconds.map { [Bytes("ttl_seconds=\($0)".utf8)] } ?? []
        var request = get("/v1/kv/" + String(decoding: key.bytes, as: UTF8.self), limit)
        (request.method, request.body) = (method, body)
        return request
    }

    static func steps(adding delta: Int64, at path: String = "/n") -> Bytes {
        Bytes(#"[{"op":"increment","path":"\#(path)","value":\#(delta)}]"#.utf8)
    }

    private static func parameter(_ name: String, _ key: Key) -> Bytes {
        Bytes("\(name)=".utf8) + PercentCoding.encode(key.bytes)
    }

    private static func bounds(_ range: KeyRange) -> [Bytes] {
        [parameter("start", range.start)] + (range.end.map { [parameter("end", $0)] } ?? [])
    }

    private static func get(_ path: String, _ parameters: [Bytes]) -> Request {
        let query = Bytes(parameters.joined(separator: Bytes("&".utf8)))
        let start = Bytes(path.utf8) + (query.isEmpty ? [] : [UInt8(ascii: "?")])
        return Request(method: .get, target: start + query)
    }

    private var transaction: Request {
        var json = JSONWriter()
        json.beginObject()
        json.name("compare")
        json.beginArray()
        for comparison in comparisons { comparison.write(to: &json) }
        json.endArray()
        json.name("then")
        json.beginArray()
        for operation in then { operation.write(to: &json) }
        json.endArray()
        json.name("otherwise")
        json.beginArray()
        for operation in otherwise { operation.write(to: &json) }
        json.endArray()
        json.endObject()
        return Self.post("/v1/txn", json.bytes)
    }

    static func post(_ path: String, _ body: Bytes) -> Request {
        var headers = RequestHeaders()
        headers.append(.contentType, Bytes("application/json".utf8))
        return Request(
            method: .post, target: Bytes(path.utf8), headers: headers, body: body)
    }
}

extension VersionedRequest.Comparison {
    fileprivate func write(to json: inout JSONWriter) {
        json.beginObject()
        json.member("key", key.bytes)
        switch expectation {
        case .exists(let exists): json.member("exists", exists)
        case .value(let value): json.member("value", value)
        case .version(let version): json.member("version", "\(version)")
        case .member(let least):
            json.member("path", "/n")
            json.member("op", "ge")
            json.member("value_json", Int(least))
        }
        json.endObject()
    }
}

extension VersionedRequest.Operation {
    func write(
        to json: inout JSONWriter, lock: String? = nil, mustBeAbsent: Bool = false,
        skipsLock: Bool = false
    ) {
        func bounds(_ range: KeyRange) {
            if range == .all, case .deleteRange = self { json.member("all", true) }
            if range.start != .least { json.member("start", range.start.bytes) }
            if let end = range.end { json.member("end", end.bytes) }
        }
        json.beginObject()
        switch self {
        case .get(let key):
            json.member("op", "get")
            if let lock { json.member("lock", lock) }
            json.member("key", key.bytes)
        case .scan(let range, let reverse, let limit):
            json.member("op", "scan")
            bounds(range)
            json.member("limit", limit)
            if reverse { json.member("reverse", true) }
        case .count(let range):
            json.member("op", "count")
            bounds(range)
        case .put(let key, let value, let seconds):
            json.member("op", "put")
            if mustBeAbsent { json.member("must_be_absent", true) }
            if skipsLock { json.member("lock", false) }
            json.member("key", key.bytes)
            json.member("value", value)
            if let seconds { json.member("ttl_seconds", seconds) }
        case .delete(let key):
            json.member("op", "delete")
            json.member("key", key.bytes)
        case .deleteRange(let range):
            json.member("op", "delete_range")
            bounds(range)
        case .increment(let key, let delta):
            json.member("op", "increment")
            json.member("key", key.bytes)
            json.name("delta")
            json.integer(Int(delta))
        case .patch(let key, let delta, let seconds):
            json.member("op", "patch")
            json.member("key", key.bytes)
            json.member("create", true)
            json.name("value_json")
            VersionedRequest.steps(adding: delta).withUnsafeBytes { json.embed($0) }
            if let seconds { json.member("ttl_seconds", seconds) }
        case .insert(let prefix, let value):
            json.member("op", "insert")
            json.member("prefix", prefix.bytes)
            json.member("value", value)
        case .touch(let key, let seconds):
            json.member("op", "touch")
            json.member("key", key.bytes)
            if let seconds {
                json.member("ttl_seconds", seconds)
            } else {
                json.member("persist", true)
            }
        }
        json.endObject()
    }
}

// MARK: Answers

extension VersionedReply {
    /// Codes after which the request has certainly changed nothing.
    static let refusals: Set<String> = [
        "no_leader", "overloaded", "deadline_exceeded", "request_cancelled", "disk_full",
        "not_ready", "internal",
        "replica_too_stale", "store_outdated", "snapshot_expired", "restoring", "no_follower",
        "quota_exceeded",
    ]

    /// - Parameter cursor: receives the next cursor of a scan.
    init(
        _ response: Response, to request: VersionedRequest, cursor: inout Bytes?
    ) throws(UnreadableResponse) {
        let object = try Members(of: response)
        let readVersion = request.version ?? ReadStamp(response).version
        guard response.status == 200 || response.status == 201 else {
            let code = object.texts["code"].map { String(decoding: $0, as: UTF8.self) } ?? ""
            let isFuture =
                code == "invalid_argument" && (request.version != nil || request.mayBeInvalid)
            if code == "key_not_found" {
                self = .done(version: readVersion ?? 0, mismatch: nil, [.entry(nil)])
            } else if code == "outcome_unknown" {
                self = .unknown(code)
            } else if code == "txn_conflict", request.readSet != nil {
                let keys = (object.arrays["conflicts"] ?? []).compactMap { $0.texts["key"] }
                self = .conflict(keys.map { Key($0) })
            } else if code == "txn_aborted", request.name != nil {
                self = .refused(code)
            } else if Self.refusals.contains(code) || isFuture
                || code == "answer_too_large" && request.mayBeInvalid
            {
                self = .refused(code)
            } else {
                throw UnreadableResponse(
                    reason: "\(request.shown) was answered with \(response.status) \(code)")
            }
            return
        }
        if request.isQuestion, object.texts["state"] == Bytes("not_committed".utf8) {
            self = .notCommitted
            return
        }
        guard let version = object.texts["version"].flatMap({ UInt64(decimal: $0) }) else {
            throw UnreadableResponse(reason: "\(request.shown) was answered without a version")
        }
        if request.isQuestion {
            self = .committed(version: version)
            return
        }
        if request.readSet != nil || request.then.isEmpty {
            self = .done(version: version, mismatch: nil, request.then.map { _ in .written })
            return
        }
        guard let results = object.arrays["results"] else {
            // A read with a route of its own; an entry has the version of its value.
            let isEntry = if case .get? = request.then.first { true } else { false }
            let result =
                isEntry
                ? .entry(try VersionedEntry(object))
                : try VersionedResult(object, of: request.then[0])
            cursor = object.texts["next_cursor"]
            self = .done(
                version: isEntry ? readVersion ?? version : version, mismatch: nil, [result])
            return
        }
        let mismatch = object.numbers["failed_compare"].map { Int($0) }
        let branch = mismatch == nil ? request.then : request.otherwise
        guard results.count == branch.count, object.flags["succeeded"] == (mismatch == nil) else {
            throw UnreadableResponse(reason: "\(request.shown) got \(results.count) results")
        }
        var read: [VersionedResult] = []
        for (operation, result) in zip(branch, results) {
            read.append(try VersionedResult(result, of: operation))
        }
        self = .done(version: version, mismatch: mismatch, read)
    }
}

extension VersionedResult {
    init(
        _ object: Members, of operation: VersionedRequest.Operation
    ) throws(UnreadableResponse) {
        let isMissing = object.flags["found"] == false
        switch operation {
        case .get: self = .entry(try object.objects["entry"].map(VersionedEntry.init))
        case .scan:
            var entries: [VersionedEntry] = []
            for entry in object.arrays["entries"] ?? [] { entries.append(try .init(entry)) }
            self = .page(entries, goesOn: object.texts["next_cursor"] != nil)
        case .count, .deleteRange:
            guard let count = object.numbers["count"] else {
                throw UnreadableResponse(reason: "a count is missing")
            }
            self = .counted(Int(count))
        case .put, .delete, .patch: self = .written
        case .insert: self = .inserted(Key(object.texts["key"] ?? []))
        case .touch: self = .touched(!isMissing)
        case .increment:
            let text = object.texts["value"].map { String(decoding: $0, as: UTF8.self) }
            guard let number = text.flatMap({ Int64($0) }) else {
                throw UnreadableResponse(reason: "a number is missing")
            }
            self = .number(number)
        }
    }
}

extension VersionedEntry {
    fileprivate init(_ object: Members) throws(UnreadableResponse) {
        guard let key = try object.bytes("key"), let value = try object.bytes("value"),
            let version = object.texts["version"].flatMap({ UInt64(decimal: $0) })
        else { throw UnreadableResponse(reason: "an entry lacks members") }
        self.init(Key(key), value, version: version, expiresAt: try object.expiresAt())
    }
}
