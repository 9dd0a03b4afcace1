/// The file or the function from which a client or a command gets a secret that may be replaced.
private import Glibc
private import Synchronization

package final class TokenSource: Sendable {
    package typealias Read = @Sendable () async throws -> String

    /// A file is read again after a failure, and a function is also called for each call.
    let isFile: Bool
    private let read: Read
    /// The secrets in the order of their last reading.
    private let known: Mutex<[KnownSecret]>
    /// Whether the next write goes without the request for its owner.
    private let isNextWriteAlone: Atomic<Bool>

    /// How many secrets of a function are remembered. A function may return one for each visitor.
    private static let secretsMax = 256

    init(function: @escaping Read) {
        (isFile, read) = (false, function)
        known = Mutex([])
        isNextWriteAlone = Atomic(false)
    }

    /// Returns nil for a pipe, which can be read only once.
    /// - Parameters:
    ///   - secret: the present content of the file.
    ///   - mayWriteOnce: spares the first write the request for its owner, which would double the
    ///     requests of most commands.
    package init?(file path: String, secret: String, mayWriteOnce: Bool, read: @escaping Read) {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
        (isFile, self.read) = (true, read)
        known = Mutex([KnownSecret(secret)])
        isNextWriteAlone = Atomic(mayWriteOnce)
    }

    /// The secret that was read last; nil before the first call of a function.
    var latest: KnownSecret? { known.withLock { $0.last } }

    /// Returns the same object as long as the secret is the same.
    func readAgain() async throws -> KnownSecret {
        let new = KnownSecret(try await read())
        return known.withLock { known in
            var secret = new
            if let index = known.lastIndex(where: { $0.header == new.header }) {
                secret = known.remove(at: index)
            }
            known.append(secret)
            if known.count > (isFile ? 1 : Self.secretsMax) { known.removeFirst() }
            return secret
        }
    }

    /// Counts a write, and returns whether its owner has to be known before it is sent.
    func beginWrite() -> Bool { !isNextWriteAlone.exchange(false, ordering: .relaxed) }
}
