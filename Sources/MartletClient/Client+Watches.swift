/// Watches as sequences of commits, which continue at any node after a failure.
internal import Base
internal import HTTPCore

extension Client {
    /// Returns the transactions that change a range after `since`, or after this call.
    /// - Parameters:
    ///   - previous: adds the preceding entry to each change.
    ///   - progress: also yields commits without changes, so that a stored `since` stays recent.
    public func watch(
        _ keys: Keys = .all, since: Version? = nil, previous: Bool = false, keysOnly: Bool = false,
        progress: Bool = false
    ) async throws -> Watch {
        // This also reports a wrong address, for which the iteration would wait for ever.
        let now = try await version()
        let query = keys.parameters + ["previous=\(previous)", "keys_only=\(keysOnly)"]
        return Watch(since: since ?? now, pool: pool, query: query, yieldsProgress: progress)
    }

    /// Each iteration begins after `since`, and has a connection until it ends. It waits for an
    /// unavailable cluster until its task is cancelled.
    public struct Watch: AsyncSequence, Sendable {
        public let since: Version
        let pool: NodePool
        let query: [String]
        let yieldsProgress: Bool

        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }

        public struct AsyncIterator: AsyncIteratorProtocol {
            private let nodes: NodeAddresses
            private let yieldsProgress: Bool
            private var position: WatchPosition

            init(_ watch: Watch) {
                nodes = watch.pool.addresses()
                yieldsProgress = watch.yieldsProgress
                position = WatchPosition(watch.query, since: "\(watch.since)")
            }

            @concurrent public mutating func next() async throws -> Commit? {
                var (pauses, round) = (RetryPauses(within: nil), FailureRound(nodes: nodes.count))
                while true {
                    try Task.checkCancellation()
                    let failure: MartletError
                    do {
                        if position.reader == nil {
                            position.reader = try await nodes.stream(position.request())
                        }
                        switch try await position.next() {
                        case .progress where !yieldsProgress:
                            round.forgetDenial()
                            continue
                        case .commit(let line), .progress(let line): return try Commit(line)
                        case .refusal(let response):
                            failure = MartletError(response, from: nodes.current.origin)
                        }
                    } catch let error as ClientError {
                        failure = MartletError(error)
                    }
                    nodes.moveOn()
                    try await round.wait(after: failure, &pauses)
                }
            }
        }
    }

    /// The changes of one transaction.
    public struct Commit: Sendable {
        /// The `since` from which another watch continues after this commit.
        public let version: Version
        public let changes: [Change]

        init(_ line: Bytes) throws {
            let event = try required(ReceivedObject(line))
            let version: Version = try required(event.number("version"))
            self.version = version
            let objects = event.text("event") == "commit" ? try event.objects("changes") : []
            changes = try objects.map { try Change($0, version) }
        }
    }

    public struct Change: Sendable {
        public enum Kind: String, Sendable { case put, delete, expire }

        public let kind: Kind
        public let key: [UInt8]
        /// The new entry; nil if the key was deleted or has expired.
        public let entry: Entry?
        /// The preceding entry, if there was one and the watch has requested it.
        public let previous: Entry?

        public var keyText: String { String(decoding: key, as: UTF8.self) }

        init(_ object: ReceivedObject, _ version: Version) throws {
            let key = try required(object.bytes("key"))
            self.key = key
            kind = try required(object.text("kind").flatMap(Kind.init))
            entry = kind == .put ? try Entry(object, key: key, version: version) : nil
            previous = try object.object("previous").map { try Entry($0, key: key) }
        }
    }
}
