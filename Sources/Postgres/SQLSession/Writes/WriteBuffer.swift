/// What a transaction has written and what it relies on, until its commit.
///
/// It is a log, so a rollback to a savepoint shortens it. A scan sees only the writes of earlier
/// commands, as in PostgreSQL: otherwise `INSERT INTO t SELECT * FROM t` would never end.
package import Base

/// The place of a write in its transaction, in PostgreSQL's numbers. Both only grow.
package struct Stamp: Equatable, Sendable {
    package var command: UInt32
    package var subtransaction: UInt32
    /// The write is undone only together with the previous write of its key.
    fileprivate var isLasting = false

    package init(command: UInt32 = 0, subtransaction: UInt32 = 0) {
        self.command = command
        self.subtransaction = subtransaction
    }

    /// The stamp for `nextval` and `setval`, which a rollback to a savepoint does not undo.
    var lasting: Stamp {
        var stamp = self
        stamp.isLasting = true
        return stamp
    }
}

/// The state that a key must still have in the cluster when the transaction commits.
package enum KeyDemand: Hashable, Sendable {
    case absent
    case present
    case version(UInt64)
    case value(Bytes)

    // An array would hash a table's description byte by byte, in every commit.
    package func hash(into hasher: inout Hasher) {
        switch self {
        case .absent, .present: break
        case .version(let version): hasher.combine(version)
        case .value(let value): hasher.combine(Fingerprint(of: value).low)
        }
    }
}

package struct WriteBuffer: Sendable {
    package enum Entry: Equatable, Sendable {
        /// Writes a value, or deletes the key.
        case write(Key, Bytes?)
        /// Deletes all keys with a prefix.
        case clear(Key)
        /// Notes that the table with this prefix of rows is too large for its `clear` entries.
        case purge(Key)
        case expect(Key, KeyDemand)
        /// Writes the value of a locked row again, unless the transaction changes the row. Without
        /// this write, a transaction without the lock would not notice its holder.
        case hold(Key, Bytes)
        /// Requires that no key with a prefix has changed since a version.
        case watch(Key, since: UInt64)
        /// Requires that the key of a parent still exists.
        case parent(TableLink, Key)
        /// Requires that no child has these values. The version precedes the search for them.
        case removal(TableLink, [SQLCell], since: UInt64)
        /// Notes the table that owns a sequence, which the commit puts into its newest definition.
        indirect case owner(SequenceDefinition)
    }

    /// The last change of a key by this transaction.
    package struct Change: Sendable {
        package var value: Bytes?
        package var command: UInt32
    }

    /// With a write, `previous` is the position of the write of the same key before it.
    private var log: [(entry: Entry, stamp: Stamp, previous: Int?)] = []
    /// The keys in the order of their first writes, each with the position of its last one.
    private var writes: [(key: Key, position: Int)] = []
    /// The indices of `writes`, sorted by key. They have 32 bits, because an insertion moves them.
    private var order: [Int32] = []
    private var clears: [(prefix: Key, position: Int)] = []
    private var bytes = 0
    /// The keys of the `parent` entries.
    private(set) var parents: Set<Key> = []
    /// The sequences of the `owner` entries.
    private(set) var ownedSequences: [SequenceDefinition] = []
    /// Grows whenever the written values may have changed.
    private(set) var revision = 0

    package init() {}

    package var hasWrites: Bool { !writes.isEmpty || !clears.isEmpty || !ownedSequences.isEmpty }
    var entries: [Entry] { log.map(\.entry) }

    /// The expectations without duplicates. Duplicates of `absent` are rare, and so are kept.
    var comparisons: [Comparison] {
        var seen = Set<Comparison>()
        return log.compactMap {
            guard case .expect(let key, let expectation) = $0.entry else { return nil }
            let comparison = Comparison(key: key, expectation: expectation)
            if case .absent = expectation { return comparison }
            return seen.insert(comparison).inserted ? comparison : nil
        }
    }

    package mutating func append(_ entry: Entry, at stamp: Stamp) throws(SQLError) {
        guard bytes + Self.size(of: entry) <= Limits.sqlBufferBytes else {
            throw Self.tooLarge("holds more than \(Limits.sqlBufferBytes >> 20) MiB of changes")
        }
        var previous: Int?
        switch entry {
        case .write(let key, let value):
            try Self.checkSize(key, value)
            let rank = rank(of: key)
            if let place = place(of: key, atRank: rank) {
                previous = exchange(&writes[place].position, with: log.count)
            } else {
                guard writes.count < Limits.sqlKeysPerTransaction else { throw Self.tooManyKeys }
                order.insert(Int32(writes.count), at: rank)
                writes.append((key, log.count))
            }
            revision += 1
        case .clear(let prefix):
            clears.append((prefix, log.count))
            revision += 1
        case .parent(_, let key): parents.insert(key)
        case .owner(let sequence): ownedSequences.append(sequence)
        case .expect, .hold, .watch, .purge, .removal: break
        }
        bytes += Self.size(of: entry)
        log.append((entry, stamp, previous))
    }

    /// Writes a counter. A command that takes a number for each row of a table needs one entry.
    mutating func overwrite(_ key: Key, with value: Bytes, at stamp: Stamp) throws(SQLError) {
        guard let last = log.last, case .write(key, _?) = last.entry, last.stamp == stamp
        else { return try append(.write(key, value), at: stamp) }
        replaceLastWrite(of: key, with: value)
    }

    private mutating func replaceLastWrite(of key: Key, with value: Bytes) {
        guard let position = lastWrite(of: key), case .write(_, let old?) = log[position].entry
        else { return }
        log[position].entry = .write(key, value)
        bytes += value.count - old.count
        revision += 1
    }

    /// Removes the entries of a subtransaction and of those inside it.
    package mutating func rollBack(subtransaction: UInt32) {
        var lasting: [Key: Bytes] = [:]
        while let last = log.last, last.stamp.subtransaction >= subtransaction {
            log.removeLast()
            revision += 1
            bytes -= Self.size(of: last.entry)
            switch last.entry {
            case .write(let key, let value):
                lasting[key] = last.stamp.isLasting ? lasting[key] ?? value : nil
                let rank = rank(of: key)
                if let previous = last.previous {
                    writes[Int(order[rank])].position = previous
                } else {
                    order.remove(at: rank)
                    writes.removeLast()
                }
            case .clear: clears.removeLast()
            case .parent(_, let key): parents.remove(key)
            case .owner: ownedSequences.removeLast()
            case .expect, .hold, .watch, .purge, .removal: break
            }
        }
        for (key, value) in lasting { replaceLastWrite(of: key, with: value) }
    }

    var count: Int { log.count }

    /// The entries for which a condition on them and their position is true.
    func filter(_ isIncluded: (Int, Entry) -> Bool) throws(SQLError) -> WriteBuffer {
        var result = WriteBuffer()
        for (position, (entry, stamp, _)) in log.enumerated() where isIncluded(position, entry) {
            try result.append(entry, at: stamp)
        }
        return result
    }

    /// nil if no command before the given one has changed the key.
    package func change(of key: Key, before command: UInt32 = .max) -> Change? {
        change(of: key, writtenAt: lastWrite(of: key), before: command)
    }

    private func change(of key: Key, writtenAt last: Int?, before command: UInt32) -> Change? {
        var write = last
        while let later = write, log[later].stamp.command >= command { write = log[later].previous }
        let clear = lastClear(of: key, before: command)
        guard let position = write.map({ max($0, clear ?? $0) }) ?? clear else { return nil }
        let (entry, stamp, _) = log[position]
        guard case .write(_, let value) = entry else { return Change(command: stamp.command) }
        return Change(value: value, command: stamp.command)
    }

    /// The written keys of a range in ascending order, each with its value or nil.
    package func changes(in range: KeyRange, before command: UInt32) -> [(key: Key, value: Bytes?)]
    {
        var changes: [(key: Key, value: Bytes?)] = []
        for place in order[rank(of: range.start)...] {
            let (key, position) = writes[Int(place)]
            guard range.contains(key) else { break }
            if let change = change(of: key, writtenAt: position, before: command) {
                changes.append((key, change.value))
            }
        }
        return changes
    }

    func hasWrites(under prefix: Key) -> Bool {
        changes(in: KeyRange(prefix: prefix), before: .max).contains {
            $0.value != nil || !isCleared($0.key)
        }
    }

    /// Whether the stored keys with this prefix are deleted.
    func isCleared(_ prefix: Key, before command: UInt32 = .max) -> Bool {
        lastClear(of: prefix, before: command) != nil
    }

    private func lastClear(of key: Key, before command: UInt32) -> Int? {
        clears.last {
            log[$0.position].stamp.command < command && key.bytes.starts(with: $0.prefix.bytes)
        }?.position
    }

    private func lastWrite(of key: Key) -> Int? {
        place(of: key, atRank: rank(of: key)).map { writes[$0].position }
    }

    private func place(of key: Key, atRank rank: Int) -> Int? {
        rank < order.count && writes[Int(order[rank])].key == key ? Int(order[rank]) : nil
    }

    /// The number of written keys before a key.
    private func rank(of key: Key) -> Int {
        // Most loads write their keys in ascending order.
        guard let last = order.last, writes[Int(last)].key >= key else { return order.count }
        return order.partitionPoint { writes[Int($0)].key < key }
    }

    private static func size(of entry: Entry) -> Int {
        switch entry {
        case .write(let key, let value?), .hold(let key, let value),
            .expect(let key, .value(let value)):
            Limits.sqlBytesPerEntry + key.bytes.count + value.count
        case .write(let key, nil), .clear(let key), .purge(let key), .watch(let key, _),
            .expect(let key, _), .parent(_, let key):
            Limits.sqlBytesPerEntry + key.bytes.count
        case .removal(let link, let values, _):
            Limits.sqlBytesPerEntry + link.parentKey(values).bytes.count
        case .owner(let sequence): Limits.sqlBytesPerEntry + sequence.text.count
        }
    }

    static func checkSize(_ key: Key, _ value: Bytes?) throws(SQLError) {
        guard key.bytes.count > Limits.keyBytes || value?.count ?? 0 > Limits.valueBytes else {
            return
        }
        throw SQLError(
            .programLimitExceeded, "a row or its key is too large",
            detail: "The key begins with \(quoted(Bytes(key.bytes.prefix(100)))).",
            hint: "A row has at most \(Limits.valueBytes) bytes as JSON, and a key or index entry "
                + "\(Limits.keyBytes). Shorten the values, or index a hash of them.",
            showing: key)
    }

    static let tooManyKeys = tooLarge(
        "writes more than \(Limits.sqlKeysPerTransaction) keys, index entries included")

    static func tooLarge(_ problem: String) -> SQLError {
        SQLError(
            .programLimitExceeded, "the transaction \(problem)",
            hint: "Use several transactions. SET martlet.batch_rows lets COPY commit in parts, "
                + "unless its transaction has changed the table or a parent before.")
    }
}
