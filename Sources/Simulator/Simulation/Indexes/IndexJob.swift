/// A job of a client in a world with indexes: some requests, one after the other.
internal import API
internal import Base

protocol IndexJob {
    var request: IndexRequest { get }

    /// Returns the result in words when the job has ended.
    mutating func receive(_ reply: IndexReply, into history: inout IndexHistory)
        throws(UnreadableResponse) -> String?
}

struct IndexRequest {
    var method: Method
    var path: String
    var body: SimJSON?
    /// The `Idempotency-Key`.
    var name: String?
    /// How long the client waits before it sends the request.
    var pause = Duration.zero

    init(_ method: Method, _ path: String, _ body: SimFields? = nil) {
        (self.method, self.path, self.body) = (method, path, body.map { .object($0) })
    }

    var shown: String { "\(method.name) \(path) \(body?.written.prefix(600) ?? "")" }

    func http(timeoutSeconds: String) -> Request {
        var request = Request(
            method: method, target: Bytes(path.utf8), body: body.map { Bytes($0.written.utf8) })
        request.headers.append(.requestTimeout, Bytes(timeoutSeconds.utf8))
        if body != nil { request.headers.append(.contentType, Bytes("application/json".utf8)) }
        if let name { request.headers.append(.idempotencyKey, Bytes(name.utf8)) }
        return request
    }
}

struct IndexReply {
    static let unknown = "outcome_unknown"

    let body: Bytes
    let members: Members

    /// A broken connection counts as an unknown outcome.
    init(_ response: Response?) throws(UnreadableResponse) {
        body = response?.body ?? Bytes(#"{"code":"\#(Self.unknown)"}"#.utf8)
        members = try Members(json: body)
    }
}

extension Members {
    /// The code of an error; nil after a success.
    /// - Parameter expected: the correct errors beside those that faults cause.
    func code(among expected: [String]) throws(UnreadableResponse) -> String? {
        guard let code = text("code") else { return nil }
        let isFault = VersionedReply.refusals.contains(code) || code == IndexReply.unknown
        guard isFault || isFromFailpoint || expected.contains(code) else {
            throw UnreadableResponse(reason: "\(code): \(word("detail"))")
        }
        return code
    }
}

/// What the clients have been told, for their next requests and for the checkers.
struct IndexHistory {
    private static let versionsKnown = 64

    var indexes: [IndexLife] = []
    var writes: [RowWrite] = []
    var queries: [QueryJob] = []
    /// Each step of these jobs, with its outcome.
    var matches: [MatchingJob] = []
    /// The last acknowledged `mail` of each key.
    var mails: [String: String] = [:]
    /// The last versions in responses, ascending.
    private(set) var versions: [UInt64] = []
    /// The highest version in any log.
    var committed: UInt64 = 0
    /// Whether a wall clock has jumped, so that outcomes may be forgotten early.
    var hasClockJumped = false
    private(set) var counts: [String: Int] = [:]
    private var totals: [String: Int] = [:]

    /// No request that is sent from now on gets a lower version.
    var told: UInt64 { versions.last ?? 0 }

    mutating func learn(_ version: UInt64) {
        guard version > told else { return }
        versions = versions.suffix(Self.versionsKnown - 1) + [version]
    }

    mutating func count(_ name: String) { counts[name, default: 0] += 1 }

    /// Counts the events of the world that happen while an index is ready.
    mutating func countGrowth(of name: String, to total: Int) {
        guard let before = totals.updateValue(total, forKey: name), before < total,
            indexes.contains(where: { $0.readyFrom != nil && $0.removedAfter == nil })
        else { return }
        counts[name, default: 0] += total - before
    }
}
