/// Optimistic transactions: each reads one version, keeps its writes, and sends them at the end.
///
/// The commit lists everything that the function has seen, which makes it serializable.
internal import Base
internal import HTTPCore

extension Client {
    /// Runs a serializable transaction, and returns the function's result.
    ///
    /// After a conflict the function is called again until the client's timeout, so it should have
    /// no other effects. An error of the function discards its writes.
    public func transact<Value>(_ body: (Transaction) async throws -> Value) async throws -> Value {
        var pauses = RetryPauses(within: pool.timeout, first: .milliseconds(10))
        let call = forCall()
        var turn: Task<Void, any Error>?
        defer { turn?.cancel() }
        while true {
            let transaction = Transaction(call, at: try await call.version())
            defer { transaction.isOpen = false }
            let value = try await body(transaction)
            do {
                try await transaction.commit()
                return value
            } catch let error as MartletError
                where ["txn_conflict", "txn_aborted", "snapshot_expired"].contains(error.code)
            {
                turn?.cancel()
                if await pauses.wait() {
                    // Transactions that only read a key have no conflicts with each other there.
                    let keys = try error.conflictingKeys().filter(transaction.hasWritten)
                    if let key = keys.min() { turn = try await conflictTurns.begin(key) }
                    if !pauses.isOver { continue }
                }
                try Task.checkCancellation()
                throw error
            }
        }
    }

    /// One call of the function of `transact`. Its reads see one version, and its own writes.
    public final class Transaction {
        /// The version of all reads.
        public let version: Version
        fileprivate var isOpen = true
        private let client: Client
        private var readKeys: Set<Key> = []
        private var readRanges: [Keys] = []
        /// The last write of each key. A deletion has no entry.
        private var written: [Key: (operation: Operation, entry: Entry?)] = [:]

        fileprivate init(_ client: Client, at version: Version) {
            self.client = client
            self.version = version
        }

        public func get(_ key: any MartletKey) async throws -> Entry? {
            try await getMany([key])[0]
        }

        public func getMany(_ keys: [any MartletKey]) async throws -> [Entry?] {
            try checkOpen()
            let (keys, own) = (keys.map { Key($0.keyBytes) }, written)
            let others = keys.filter { own[$0] == nil }
            readKeys.formUnion(others)
            var stored = try await client.getMany(others.map(\.bytes), at: version)[...]
            return keys.map { if let write = own[$0] { write.entry } else { stored.removeFirst() } }
        }

        /// Returns the entries of a range. A change anywhere in it is a conflict, or only up to the
        /// last entry if the limit was reached.
        public func scan(_ keys: Keys, limit: Int = .max, reverse: Bool = false) async throws
            -> [Entry]
        {
            try checkOpen()
            guard limit >= 0 else { throw MartletError(argument: "A limit must be 0 or more.") }
            guard limit > 0, !keys.range.isEmpty else { return [] }
            let own = written.filter { keys.range.contains($0.key) }
            let place = readRanges.count
            readRanges.append(keys)
            // Each own write may hide one stored entry.
            let needed = min(limit, .max - own.count) + own.count
            var entries = try await client.scan(keys, limit: needed, reverse: reverse, at: version)
                .collect().filter { own[Key($0.key)] == nil }
            entries += own.values.compactMap(\.entry)
            entries.sort { reverse ? Key($1.key) < Key($0.key) : Key($0.key) < Key($1.key) }
            guard entries.count >= limit else { return entries }
            let last = Keys.only(entries[limit - 1].key).range
            if reverse {
                readRanges[place].range.start = last.start
            } else {
                readRanges[place].range.end = last.end
            }
            return Array(entries[..<limit])
        }

        /// Writes a value, which expires `ttl` after the commit, or never.
        public func put(_ key: any MartletKey, _ value: any Encodable, ttl: Duration? = nil) throws
        {
            try checkOpen()
            let value = try ValueCoding.stored(value)
            let entry = Entry(key: key.keyBytes, value: value, version: 0, expiry: nil)
            written[Key(entry.key)] = (try .put(key, value, ttl: ttl), entry)
        }

        public func delete(_ key: any MartletKey) throws {
            try checkOpen()
            written[Key(key.keyBytes)] = (.delete(key), nil)
        }

        fileprivate func hasWritten(_ key: Key) -> Bool { written[key] != nil }

        fileprivate func commit() async throws {
            isOpen = false
            guard !written.isEmpty else { return }
            let body = SentObject().with("read_version", text: "\(version)")
                .with("ops", list: written.values.map(\.operation.fields))
                .with("read_keys", list: readKeys.map { SentObject(key: $0.bytes) })
                .with("read_ranges", list: readRanges.map(\.fields))
            let request = ClientRequest(post: "/v1/commit", [], body.json)
            _ = try await client.send(Write(client.pool.withTimeout(request)))
        }

        private func checkOpen() throws {
            guard !isOpen else { return }
            throw MartletError(
                "txn_ended", "The transaction has ended. Use it only inside its function.")
        }
    }
}
