// Requests and responses of transactions, as far as the tests of commits need them.
import Base
import Foundation
import HTTP

/// The most keys that a transaction commits in one phase.
let onePhaseKeysMax = 1_000

extension ClientRequest {
    static func post(_ path: String, _ body: String, idempotencyKey: String? = nil) -> Self {
        var headers = [ClientHeader("content-type", "application/json")]
        if let idempotencyKey { headers.append(ClientHeader("idempotency-key", idempotencyKey)) }
        return ClientRequest("POST", path, headers: headers, body: Bytes(body.utf8))
    }
}

/// Joins JSON values to an array.
func jsonArray(_ values: [String]) -> String { "[\(values.joined(separator: ","))]" }

/// The fields of a transaction's result, a page or a problem.
struct TransactionResponse: Decodable {
    struct Entry: Decodable {
        var key: String
        var value: String
    }

    struct Result: Decodable {
        var entry: Entry?
        var entries: [Entry]?
        var value: String?
    }

    var version: String?
    var succeeded: Bool?
    var results: [Result]?
    var entries: [Entry]?
    var code: String?

    init(_ response: ClientResponse) throws {
        self = try JSONDecoder().decode(Self.self, from: Data(response.body))
    }
}
