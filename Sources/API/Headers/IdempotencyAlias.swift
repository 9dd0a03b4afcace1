/// `X-Idempotency-Key`, which release 0.2.0 ignored, and which some clients send with every
/// request.
///
/// It stands for `Idempotency-Key` only where that field would be accepted, and is ignored
/// elsewhere. History otherwise: (1) a batch is sent twice, (2) only its first operation has
/// recorded an outcome, (3) all others take effect twice.
internal import Commands
internal import Transactions

extension CommandRequest {
    mutating func identify(by request: Request, orByAliasOn route: VersionedRoute) throws(Problem) {
        guard request.headers[.xIdempotencyKey] != nil, request.headers[.idempotencyKey] == nil
        else { return try identify(by: request) }
        switch route {
        case .query, .outcome: return
        // Release 0.3.0 records the whole outcome of a batch with a single write.
        case .batch where commands.count > 1 || transaction?.isWrite != true: return
        default:
            // The only error is a malformed name, with which the request has to work as in 0.2.0.
            try? identify(by: request)
        }
    }
}
