/// The rights and the rates of an import's token, and the waits that these rates cause.
///
/// Each request waits by itself. History: (1) a step read a batch and then wrote it, (2) the read
/// used up the rate, so the write was refused, (3) each repetition of the step read again.
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal
internal import Transactions

final class ImportToken {
    private(set) var hasWaited = false
    private let server: NodeClient
    /// The response of `/v1/token`, once `readablePrefixes` has received it.
    private var terms: AnswerObject?
    /// What the report has read so far.
    private var spent = (keys: 0, bytes: 0)
    private var hasWarned = false

    /// After this many refusals of one request, other clients evidently use up the token's rate.
    private static let refusalsMax = 20
    /// The part of one second's rate that a report may use, so that it never delays the writes.
    private static let reportShare = 0.5
    /// The bytes of JSON around a key and its value, in a request and its response together.
    private static let bytesPerRead = 200

    init(at server: NodeClient) { self.server = server }

    /// The prefixes that the token may read, as far as it says. A refused attempt would appear in
    /// the audit log, although an import needs only the right to write.
    func readablePrefixes() async throws(CommandFailure) -> [Bytes] {
        if server.hasToken, terms == nil {
            let response = try await admitted { () async throws(CommandFailure) in
                try await server.askForOwnToken()
            }
            if response.status == 200 { terms = try AnswerObject(response.body, of: server.origin) }
        }
        guard let terms, terms.text("role") != "admin" else { return [Bytes()] }
        let space = server.space == .raw ? "raw" : "kv"
        return terms.objects("rights")
            .filter { $0.text("space") == space && $0.flag("read") == true }
            .map { $0.bytes("prefix") ?? [] }
    }

    /// Counts reads that the import can do without. Returns false if the rates leave no room.
    /// - Parameter bytes: the expected size of the keys and values, which base64 enlarges.
    func reserveReads(_ keys: Int, bytes: Int = 0) -> Bool {
        // Only a refusal shows that clients without a token have a limit.
        guard let terms else { return !hasWaited }
        spent.keys += keys
        spent.bytes += 2 * bytes + keys * Self.bytesPerRead
        let costs = [
            "requests_per_second": spent.keys, "bytes_per_second": spent.bytes,
            "work_per_second": spent.keys * Limits.workPerRequest,
        ]
        return costs.allSatisfy { name, cost in
            Double(cost) <= Double(terms.number(name) ?? .max) * Self.reportShare
        }
    }

    /// Repeats a request after each `Retry-After` of a rate, and returns the last response.
    /// - Parameter isOptional: gives up if the wait is longer than the timeout.
    func admitted(
        isOptional: Bool = false, _ request: () async throws(CommandFailure) -> ClientResponse
    ) async throws(CommandFailure) -> ClientResponse {
        let end = ContinuousClock.now + server.timeout
        for _ in 1..<Self.refusalsMax {
            let response = try await request()
            guard response.status == 429, ServerProblem(response).code == "rate_limited",
                let seconds = response["retry-after"].flatMap({ UInt32($0) })
            else { return response }
            if .now + .seconds(seconds) > end {
                if isOptional { return response }
                warn(ofSeconds: seconds)
            }
            hasWaited = true
            do { try await Task.sleep(for: .seconds(seconds)) } catch { return response }
        }
        return try await request()
    }

    private func warn(ofSeconds seconds: UInt32) {
        guard !hasWarned else { return }
        hasWarned = true
        report(
            Diagnosis(
                .warning, "rate_limited",
                "the import keeps to the limit of its token, and continues in \(seconds)s",
                advice: "a token with a higher limit, if that is too slow"), format: .text)
    }
}
