/// `X-Idempotency-Key`, which release 0.2.0 ignored, and which some clients send with every
/// request.
///
/// Its form is therefore never a reason for a refusal. It stands for `Idempotency-Key` on writes,
/// and is ignored where no outcome can be recorded.
internal import Base
internal import Commands
internal import Transactions

extension CommandRequest {
    mutating func identify(by request: Request, orByAliasOn route: Route) throws(Problem) {
        guard let alias = request.headers[.xIdempotencyKey], request.headers[.idempotencyKey] == nil
        else { return try identify(by: request) }
        // An unset variable leaves an empty name, which different requests would share.
        guard !alias.isEmpty, !alias.elementsEqual("\"\"".utf8) else { return }
        switch route {
        case .query, .outcome: return
        // Release 0.3.0 protects the first operation of a batch, which may be its only write.
        case .batch where transaction?.isWrite != true: return
        default:
            do throws(Problem) {
                try identify(by: request)
            } catch {
                // The only error is a malformed name. Its fingerprint is a valid one. Frozen.
                let digest = Fingerprint(of: alias)
                var named = request
                named.headers.append(.idempotencyKey, Bytes("\(digest.high)-\(digest.low)".utf8))
                try identify(by: named)
            }
        }
    }
}
