/// The secret that all requests of one call share, if it comes from a function.
private import Synchronization

final class CallerSecret: Sendable {
    private let secret = Mutex<KnownSecret?>(nil)

    /// Calls the function only for the first request.
    func read(from source: TokenSource) async throws -> KnownSecret {
        if let known = secret.withLock({ $0 }) { return known }
        let first = try await source.readAgain()
        first.noteStartOfCall()
        replace(with: first)
        return first
    }

    func replace(with new: KnownSecret) { secret.withLock { $0 = new } }
}
