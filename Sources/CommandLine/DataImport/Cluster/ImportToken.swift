/// The rights and the rates of an import's token.
internal import Base
internal import CommandSupport
internal import HTTPCore

final class ImportToken {
    private let server: NodeClient
    /// The response of `/v1/token`, once `readablePrefixes` has received it.
    private var terms: AnswerObject?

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
}
