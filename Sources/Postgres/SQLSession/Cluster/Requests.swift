/// The reads that a session sends, and the parts that its requests and their responses share.
internal import Base
internal import JSONBytes

enum Read: Hashable {
    case get(Key)
    case scan(KeyRange, limit: Int, isReverse: Bool)
    case count(KeyRange)

    /// The read as a request of its own.
    func call(at version: UInt64) -> HTTPCall {
        let at = ("at", Bytes("\(version)".utf8))
        switch self {
        case .get(let key): return .get("/v1/entry", [("key", key.bytes), at])
        case .count(let range): return .get("/v1/count", range.parameters + [at])
        case .scan(let range, let limit, let isReverse):
            let options = [("limit", "\(limit)"), ("reverse", "\(isReverse)")]
            return .get("/v1/scan", range.parameters + [at] + options.map { ($0, Bytes($1.utf8)) })
        }
    }

    /// The read as an operation of a transaction.
    func write(to json: inout JSONWriter) {
        switch self {
        case .get(let key):
            json.member("op", "get")
            json.key(key)
        case .count(let range):
            json.member("op", "count")
            json.range(range)
        case .scan(let range, let limit, let isReverse):
            json.member("op", "scan")
            json.range(range)
            json.member("limit", limit)
            json.member("reverse", isReverse)
        }
    }
}

extension KeyRange {
    /// Percent-encoding could triple two long keys, and exceed the limit of a URL.
    var parameters: [(String, Bytes)] {
        [
            ("start_base64", Base64.encodeForURL(start.bytes)),
            ("end_base64", Base64.encodeForURL(end?.bytes ?? [])),
        ]
    }
}

struct Comparison: Hashable {
    var key: Key
    var expectation: KeyDemand

    func write(to json: inout JSONWriter) {
        json.key(key)
        switch expectation {
        case .absent: json.member("exists", false)
        case .present: json.member("exists", true)
        case .version(let version): json.member("version", "\(version)")
        case .value(let value): json.twin("value", "value_base64", value)
        }
    }
}

extension Table {
    /// True while the cluster has this description.
    var comparison: Comparison { Comparison(key: descriptionKey, expectation: .value(text)) }
}

extension JSONWriter {
    mutating func key(_ key: Key) { twin("key", "key_base64", key.bytes) }

    mutating func range(_ range: KeyRange) {
        twin("start", "start_base64", range.start.bytes)
        if let end = range.end { twin("end", "end_base64", end.bytes) }
    }

    /// An array with one object for each element.
    mutating func objects<Element>(
        _ member: StaticString, _ elements: some Sequence<Element>,
        _ write: (Element, inout JSONWriter) -> Void
    ) {
        name(member)
        beginArray()
        for element in elements {
            beginObject()
            write(element, &self)
            endObject()
        }
        endArray()
    }
}

extension StoredRow {
    init(entry: JSONMembers?) throws(SQLError) {
        guard let key = entry?.bytes("key", "key_base64"),
            let value = entry?.bytes("value", "value_base64"), let version = entry?.version
        else { throw .unexpectedResponse("an entry without key, value or version") }
        self.init(key: Key(key), value: value, version: version)
    }

    /// Reads the result of a `get` in a transaction.
    init?(result: JSONMembers) throws(SQLError) {
        if result["found"]?.bool == false { return nil }
        try self.init(entry: result["entry"]?.object)
    }
}

/// The response of `/v1/txn`.
struct CommitResponse {
    var version: UInt64
    /// The position of the first comparison that was false.
    var failure: Int?
    var results: [JSONMembers] = []

    init(_ body: JSONMembers, comparisons: Int, reads: Int) throws(SQLError) {
        let invalid = SQLError.unexpectedResponse("an incomplete result of a transaction")
        guard let version = body.version, let succeeded = body["succeeded"]?.bool else {
            throw invalid
        }
        self.version = version
        if !succeeded {
            guard let position = body["failed_compare"].flatMap({ UInt64(decimal: $0.text) }),
                position < comparisons
            else { throw invalid }
            failure = Int(position)
        } else if reads > 0 {
            results = body["results"]?.array?.compactMap(\.object) ?? []
            guard results.count == reads else { throw invalid }
        }
    }
}
