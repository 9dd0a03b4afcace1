/// Deletes a range that is too large or too slow for one request, in parts. Each part is atomic.
///
/// A part has at most the keys of one page of a scan. Keys that other clients write meanwhile may
/// remain. A request with an unknown outcome is never divided: it could take effect after the
/// command has ended, and the count and the version for an undo would be wrong.
internal import API
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal

struct PartedDeletion {
    /// The parts shrink by this factor after a timeout, so that the fifth timeout ends the command.
    private static let divisor = 10

    private let server: NodeClient
    private var rest: KeyRange
    private var count = 0
    private var keysPerPart = Limits.entriesPerPage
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

    static func helps(after response: ClientResponse) -> Bool {
        ServerProblem(response).code == ProblemCode.requestTooLarge.rawValue || isTooSlow(response)
    }

    /// Whether the deletion itself has timed out. A wait for a lock or for a token's limit ends
    /// with the same code, but does not count, because parts would wait too.
    fileprivate static func isTooSlow(_ response: ClientResponse) -> Bool {
        let problem = ServerProblem(response)
        return problem.code == ProblemCode.deadlineExceeded.rawValue
            && problem.detail?.hasPrefix("The request timeout passed before") == true
    }

    /// Returns a body in the format of a single `delete-range` response.
    mutating func run() async throws(CommandFailure) -> Bytes {
        var progress = ProgressLine()
        defer { progress.clear() }
        do throws(CommandFailure) {
            repeat {
                var keys = try await nextPage()[...]
                // The last page may be empty, and its part still has to reach the end.
                if keys.isEmpty, cursor != nil { continue }
                repeat {
                    progress.show("\(counted(count)) removed")
                    try await deletePart(from: &keys)
                } while !keys.isEmpty
            } while cursor != nil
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

    private mutating func nextPage() async throws(CommandFailure) -> [Key] {
        let page =
            if let cursor {
                try await server.page(from: cursor, limit: Limits.entriesPerPage)
            } else {
                try await server.page(of: rest, "keys_only=true&limit=\(Limits.entriesPerPage)")
            }
        cursor = page.text("next_cursor")
        return page.objects("entries").compactMap { $0.bytes("key") }.map { Key($0) }
    }

    /// Deletes the first of these keys and drops them, or makes the parts smaller.
    private mutating func deletePart(from keys: inout ArraySlice<Key>) async throws(CommandFailure)
    {
        let later = keys.dropFirst(keysPerPart)
        // The last key of a page goes with the first part of the next page.
        let end = later.first ?? (cursor == nil ? rest.end : keys.last)
        if end != rest.start {
            let answer = try await delete(KeyRange(start: rest.start, end: end))
            let tried = keys.count - later.count
            if Self.isTooSlow(answer), tried > 1 {
                keysPerPart = max(1, tried / Self.divisor)
                return
            }
            try note(answer)
        }
        (keys, rest.start) = (later, end ?? rest.start)
    }

    private func delete(_ part: KeyRange) async throws(CommandFailure) -> ClientResponse {
        var request = JSONObject()
        func bound(_ name: String, _ key: Key) {
            request.add(name, String(decoding: Base64.encode(key.bytes), as: UTF8.self))
        }
        bound("start_base64", part.start)
        if let end = part.end { bound("end_base64", end) }
        return try await server.deleteRange(request, changes: .key)
    }

    private mutating func note(_ answer: ClientResponse) throws(CommandFailure) {
        guard ServerProblem(answer).code != ProblemCode.requestTooLarge.rawValue else {
            hasTooManyExpired = true
            return
        }
        let response = try server.success(ofDeletion: answer)
        let deleted = try AnswerObject(response.body, of: server.origin)
        count += Int(deleted.number("count") ?? 0)
        version = deleted.text("version") ?? version
        firstVersion = firstVersion ?? version
    }
}

extension NodeClient {
    /// Returns the response, whatever its status.
    func deleteRange(
        _ request: JSONObject, changes: Change
    ) async throws(CommandFailure) -> ClientResponse {
        let request = ClientRequest(
            "POST", target("delete-range"),
            headers: [ClientHeader("content-type", "application/json")],
            body: Bytes(request.text.utf8), timeout: timeout)
        if changes == .nothing { return try await send(request, changes: changes) }
        return try await exchangeUntilNodeGivesUp(request, changes: changes)
    }

    /// A deletion that outlasts `--timeout` has the code and the exit status of any other write
    /// that does, on which scripts rely. A long timeout lets the node end any write's wait for a
    /// lock first.
    func success(
        ofDeletion response: ClientResponse, json: Bool = false
    ) throws(CommandFailure) -> ClientResponse {
        let problem = ServerProblem(response)
        guard problem.code == ProblemCode.deadlineExceeded.rawValue,
            timeout < Limits.requestTimeoutDefault || PartedDeletion.isTooSlow(response)
        else { return try success(response, changes: .key, json: json) }
        var failure = problem.failure(of: self, changes: .key, json: false, status: .outcomeUnknown)
        failure.diagnosis?.code = ProblemCode.outcomeUnknown.rawValue
        throw failure
    }
}
