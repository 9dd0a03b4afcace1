/// The rights and the rates of an import's token.
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Transactions

final class ImportToken {
    private let server: NodeClient
    /// The response of `/v1/token`, once `readablePrefixes` has received it.
    private var terms: AnswerObject?
    /// What the report has read so far.
    private var spent = (keys: 0, bytes: 0)

    /// The part of one second's rate that a report may use, so that it never delays the writes.
    private static let reportShare = 0.5
    /// The bytes of JSON around a key and its value, in a request and its response together.
    private static let bytesPerRead = 200

    init(at server: NodeClient) { self.server = server }

    /// The prefixes that the token may read, as far as it says. A refused attempt would appear in
    /// the audit log, although an import needs only the right to write.
    func readablePrefixes() async throws(CommandFailure) -> [Bytes] {
        if server.hasToken, terms == nil {
            let response = try await server.admitted(within: nil) {
                () async throws(CommandFailure) in try await server.askForOwnToken()
            }
            if response.status == 200 { terms = try AnswerObject(response.body, of: server.origin) }
        }
        guard let terms, terms.text("role") != "admin" else { return [Bytes()] }
        let space = server.space == .raw ? "raw" : "kv"
        return terms.objects("rights")
            .filter { $0.text("space") == space && $0.flag("read") == true }
            .map { $0.bytes("prefix") ?? [] }
    }

    var hasRates: Bool {
        guard let terms else { return LimitWaits.hasWaited }
        return ["requests_per_second", "bytes_per_second", "work_per_second"].contains {
            terms.number($0) != nil
        }
    }

    /// Counts reads that the import can do without. Returns false if the rates leave no room.
    /// - Parameter bytes: the expected size of the keys and values, which base64 enlarges.
    func reserveReads(_ keys: Int, bytes: Int = 0) -> Bool {
        // Only a refusal shows that clients without a token have a limit.
        guard let terms else { return !LimitWaits.hasWaited }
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
}
