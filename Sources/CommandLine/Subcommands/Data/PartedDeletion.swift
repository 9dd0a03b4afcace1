/// Deletes a range that is too large for one request, in parts. Each part is atomic.
///
/// A part ends where a page of a scan ends. Keys that other clients write meanwhile may remain.
internal import API
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal

struct PartedDeletion {
    private let server: NodeClient
    private var rest: KeyRange
    private var count = 0
    /// The scan is read to its end, which releases its version for the cleanup.
    private var cursor: String?
    /// The version of the last part, if the node has returned one.
    private var version: String?
    /// The version of the first part, which an undo has to precede.
    private(set) var firstVersion: String?
    /// True if a part was too large because of expired keys, which a scan cannot divide.
    private var hasTooManyExpired = false

    init(_ range: KeyRange, at server: NodeClient) {
        self.server = server
        rest = range
    }

    /// Returns a body in the format of a single `delete-range` response.
    mutating func run() async throws(CommandFailure) -> Bytes {
        var progress = ProgressLine()
        defer { progress.clear() }
        do throws(CommandFailure) {
            while let end = try await partEnd() {
                progress.show("\(counted(count)) removed")
                try await delete(KeyRange(start: rest.start, end: end))
                rest.start = end
            }
            try await delete(rest)
        } catch {
            var failure = error
            let fact = error.diagnosis?.fact ?? ""
            failure.diagnosis?.fact = "\(count) keys were removed, then: \(fact)"
            failure.diagnosis?.advice = "repeat the command: it removes the rest"
            throw failure
        }
        guard !hasTooManyExpired else {
            throw CommandFailure(
                Diagnosis(
                    .error, "expired_keys",
                    "\(count) keys were removed, and some are left among more expired ones than "
                        + "one request removes",
                    advice: "repeat the command later: compactions remove expired keys"),
                .tryAgain)
        }
        var answer = JSONObject()
        answer.add("count", count)
        answer.add("dry_run", false)
        if let version { answer.add("version", version) }
        return Bytes((answer.text + "\n").utf8)
    }

    /// Returns nil if the remaining keys fit into one part.
    private mutating func partEnd() async throws(CommandFailure) -> Key? {
        let page =
            if let cursor {
                try await server.page(from: cursor, limit: Limits.entriesPerPage)
            } else {
                try await server.page(of: rest, "keys_only=true&limit=\(Limits.entriesPerPage)")
            }
        cursor = page.text("next_cursor")
        guard cursor != nil else { return nil }
        return page.objects("entries").last?.bytes("key").map { Key($0) }
    }

    private mutating func delete(_ part: KeyRange) async throws(CommandFailure) {
        var request = JSONObject()
        func bound(_ name: String, _ key: Key) {
            request.add(name, String(decoding: Base64.encode(key.bytes), as: UTF8.self))
        }
        bound("start_base64", part.start)
        if let end = part.end { bound("end_base64", end) }
        let answer = try await server.deleteRange(request, changes: .key)
        guard ServerProblem(answer).code != ProblemCode.requestTooLarge.rawValue else {
            hasTooManyExpired = true
            return
        }
        let response = try server.success(answer, changes: .key)
        let deleted = try AnswerObject(response.body, of: server.origin)
        count += Int(deleted.number("count") ?? 0)
        version = deleted.text("version") ?? version
        firstVersion = firstVersion ?? version
    }
}

extension NodeClient {
    /// Returns the first page of a range. `query` contains further parameters.
    func page(of range: KeyRange, _ query: String) async throws(CommandFailure) -> AnswerObject {
        var query = query
        func bound(_ name: String, _ key: Key) {
            query += "&\(name)=" + String(decoding: Base64.encodeForURL(key.bytes), as: UTF8.self)
        }
        bound("start_base64", range.start)
        if let end = range.end { bound("end_base64", end) }
        let response = try await call("GET", target("scan?\(query)"))
        return try answer(response.body)
    }

    /// Returns the response, whatever its status.
    func deleteRange(
        _ request: JSONObject, changes: Change
    ) async throws(CommandFailure) -> ClientResponse {
        try await exchange(
            "POST", target("delete-range"),
            headers: [ClientHeader("content-type", "application/json")],
            body: Bytes(request.text.utf8), changes: changes)
    }
}
