/// Sequences. Each is a counter of the numbers handed out.
///
/// Like PostgreSQL's, they ignore transactions. Only a sequence that the transaction has created or
/// altered is counted in its buffer, because the commit would overwrite the stored counter.
/// `OWNED BY` alone leaves the counter in the cluster.
///
/// With `CACHE 1`, a later statement has to get a later number. So a block of numbers ends with its
/// statement, which gives back the unused ones.
package import Base
internal import JSONBytes

package struct Sequences {
    package typealias State = (value: Int64, isCalled: Bool)

    private struct Block {
        var definition: SequenceDefinition
        var epoch: UInt64
        var next: Int64
        var last: Int64
        var size: Int64
        /// The statement that has taken the block, and the version that the counter got.
        var statement: Int64?
        var version: UInt64
        var cluster: Cluster

        var endsWithStatement: Bool { definition.cache == 1 }

        var nextSize: Int64 {
            if endsWithStatement { return min(size * 2, Limits.sqlStatementBlock) }
            return definition.cache ?? min(size * 2, Limits.sqlSequenceBlock)
        }
    }

    private var blocks: [Key: Block] = [:]

    package init() {}

    /// The counter of `users_id_seq` is `SCHEMA/.sequences/users_id`.
    package static func key(schema: Bytes, name: Bytes) -> Key {
        let hasSuffix = name.suffix(4).elementsEqual("_seq".utf8)
        let segment = Encoding.segment(name: hasSuffix ? name.dropLast(4) : name)
        // The dot keeps a sequence `a` apart from `a_seq`.
        let ending = hasSuffix ? "" : "."
        return Key(prefix(schema).bytes + segment + ending.utf8)
    }

    static func prefix(_ schema: Bytes) -> Key {
        Key(Encoding.segment(name: schema) + "/.sequences/".utf8)
    }

    /// Drops the numbers that this session has taken in advance.
    package mutating func forget() { blocks = [:] }

    /// - Parameter epoch: changes when a session of this server sets or alters the sequence.
    /// - Parameter statement: the running statement, for which `end(statement:)` will be called.
    package mutating func next(
        _ local: SequenceDefinition, epoch: UInt64, statement: Int64? = nil,
        in transaction: SQLTransaction, at stamp: Stamp
    ) throws(SQLError) -> Int64 {
        let key = local.counterKey
        if transaction.buffer.change(of: key) != nil {
            let stored = try Stored(local, in: transaction)
            guard let count = stored.count, count < .max else { throw Self.invalid(key) }
            try transaction.buffer.overwrite(
                key, with: Bytes("\(count + 1)".utf8), at: stamp.lasting)
            return try stored.definition.value(at: count + 1)
        }
        if blocks[key]?.epoch != epoch { blocks[key] = nil }
        if let block = blocks[key], block.endsWithStatement,
            statement == nil || statement != block.statement
        {
            blocks[key] = nil
        }
        if let block = blocks[key], block.next < block.last {
            blocks[key]?.next += 1
            return try block.definition.value(at: block.next + 1)
        }
        let size = max(1, min(blocks[key]?.nextSize ?? local.cache ?? 1, Limits.sqlSequenceCache))
        transaction.changedCounters.insert(key)
        let response = try Self.advance(local, by: size, in: transaction)
        let results = response.results
        guard let last = results.first?["value"]?.string.flatMap(Int64.init(canonical:)),
            last >= .min + size
        else { throw Self.invalid(key) }
        let definition = try Stored(local, rows: [nil, StoredRow(result: results[1])]).definition
        blocks[key] = Block(
            definition: definition, epoch: epoch, next: last - size + 1, last: last, size: size,
            statement: statement, version: response.version, cluster: transaction.cluster)
        return try definition.value(at: last - size + 1)
    }

    /// Increments the counter and reads the definition, when no other transaction alters them.
    private static func advance(
        _ local: SequenceDefinition, by size: Int64, in transaction: SQLTransaction
    ) throws(SQLError) -> CommitResponse {
        let key = local.counterKey
        let comparisons =
            [Comparison(key: key, expectation: .present)] + transaction.comparisons(forUsing: local)
        // A repetition only skips numbers, so the request needs no Idempotency-Key.
        let call = HTTPCall.post("/v1/txn") { json in
            json.objects("compare", comparisons) { $0.write(to: &$1) }
            json.objects("then", [key, local.key]) { each, json in
                json.member("op", each == key ? "increment" : "get")
                json.key(each)
                if each == key { json.member("delta", Int(size)) }
            }
        }
        while true {
            let reply = try transaction.cluster.exchange([call])[0]
            if ["not_a_number", "number_overflow"].contains(Cluster.member("code", of: reply)) {
                throw invalid(key)
            }
            let response = try CommitResponse(
                try Cluster.body(of: reply), comparisons: comparisons.count, reads: 2)
            guard response.failure == 1 else { return response }
            try transaction.waitForLock(on: local)
        }
    }

    /// Gives back the unused numbers of a statement, unless another session has used the counter.
    package mutating func end(statement: Int64) {
        let ended = blocks.filter { $1.endsWithStatement && $1.statement == statement }
        for (key, block) in ended.sorted(by: { $0.key < $1.key }) {
            blocks[key] = nil
            guard block.next < block.last else { continue }
            var body = CommitBody()
            body.writes = [(key, Bytes("\(block.next)".utf8))]
            let unchanged = Comparison(key: key, expectation: .version(block.version))
            let isFree = Comparison(key: block.definition.lockKey, expectation: .absent)
            let call = HTTPCall.post("/v1/txn") { json in
                json.objects("compare", [unchanged, isFree]) { $0.write(to: &$1) }
                body.writeOperations("then", to: &json)
            }
            // A failure only leaves a gap, which every user of a sequence has to allow for.
            _ = block.cluster.attempt(call)
        }
    }

    /// The last value that a session has taken, perhaps in advance.
    /// - Parameter change: locks the sequence for an `ALTER SEQUENCE`, and makes the commit depend
    ///   on this state.
    package mutating func state(
        of local: SequenceDefinition, epoch: UInt64, in transaction: SQLTransaction,
        before change: Stamp?
    ) throws(SQLError) -> State {
        if let change, transaction.buffer.change(of: local.counterKey) == nil {
            try transaction.lock(local, at: change)
        }
        let stored = try Stored(local, in: transaction)
        guard var count = stored.count else { throw Self.invalid(local.counterKey) }
        if let change {
            try stored.requireParameters(of: local)
            if let version = stored.rows[0]?.version {
                try transaction.buffer.append(
                    .expect(local.counterKey, .version(version)), at: change)
            }
        }
        if let own = blocks[local.counterKey], own.epoch == epoch, own.last == count,
            own.definition.text == stored.definition.text, own.definition.cache ?? 1 == 1
        {
            count = own.next
        }
        if change != nil { blocks[local.counterKey] = nil }
        return stored.definition.state(at: count)
    }

    /// `setval`, which takes effect at once.
    package mutating func set(
        _ local: SequenceDefinition, to state: State, in transaction: SQLTransaction,
        at stamp: Stamp
    ) throws(SQLError) {
        blocks[local.counterKey] = nil
        if !transaction.comparisons(forUsing: local).isEmpty,
            transaction.buffer.change(of: local.counterKey) == nil
        {
            try transaction.waitForLock(on: local)
        }
        let stored = try Stored(local, in: transaction)
        guard transaction.buffer.change(of: local.counterKey) == nil else {
            return try Self.define(stored.definition, as: state, in: transaction, at: stamp.lasting)
        }
        transaction.changedCounters.formUnion([local.counterKey, local.key])
        let own = SQLTransaction(cluster: transaction.cluster, isolation: .readCommitted)
        try own.buffer.append(.expect(local.key, stored.sameDefinition), at: stamp)
        try Self.define(stored.definition, as: state, in: own, at: stamp)
        try own.commit()
    }

    /// Returns the id of the new sequence.
    package static func create(
        _ local: SequenceDefinition, as state: State, in transaction: SQLTransaction,
        at stamp: Stamp
    ) throws(SQLError) -> Bytes {
        let id = transaction.cluster.transport.newID()
        var new = local
        new.id = id
        try transaction.reserve(new.key, for: new.name, at: stamp)
        try define(new, as: state, in: transaction, at: stamp)
        return id
    }

    /// Stores new parameters. Without a `cache`, the sequence keeps its own.
    package static func change(
        _ local: SequenceDefinition, to state: State, in transaction: SQLTransaction,
        at stamp: Stamp
    ) throws(SQLError) {
        let stored = try Stored(local, in: transaction).definition
        var new = local
        (new.cache, new.id) = (local.cache ?? stored.cache, stored.id)
        try define(new, as: state, in: transaction, at: stamp)
        // The commit would otherwise restore the owner of an earlier statement.
        if transaction.buffer.ownedSequences.contains(where: { $0.name == new.name }) {
            try transaction.buffer.append(.owner(new), at: stamp)
        }
    }

    /// Moves a sequence to the keys of another name.
    package static func rename(
        _ local: SequenceDefinition, to name: Bytes, keeping state: State,
        in transaction: SQLTransaction, at stamp: Stamp
    ) throws(SQLError) {
        var new = try Stored(local, in: transaction).definition
        guard new.id != nil else {
            throw SQLError(
                .featureNotSupported,
                "sequence \(quoted(local.name)) of an earlier release cannot be renamed",
                hint: "Create a new one, and use setval.")
        }
        (new.name, new.table) = (name, local.table)
        try transaction.reserve(new.key, for: name, at: stamp)
        try define(local, as: nil, in: transaction, at: stamp)
        try define(new, as: state, in: transaction, at: stamp)
    }

    /// `OWNED BY` without other clauses. A rollback undoes it, but no later `nextval` or `setval`.
    /// As `setval` writes the definition too, the owner stays apart from that until the commit.
    package mutating func changeOwner(
        of local: SequenceDefinition, in transaction: SQLTransaction, at stamp: Stamp
    ) throws(SQLError) {
        blocks[local.counterKey] = nil
        if transaction.buffer.change(of: local.counterKey) == nil {
            try transaction.lock(local, at: stamp)
        }
        var stored = try Stored(local, in: transaction)
        guard stored.count != nil else { throw Self.invalid(local.counterKey) }
        try stored.requireParameters(of: local)
        stored.definition.table = local.table
        try transaction.buffer.append(.owner(stored.definition), at: stamp)
    }

    static func storeOwners(in transaction: SQLTransaction) throws(SQLError) {
        for owned in transaction.buffer.ownedSequences {
            var stored = try Stored(owned, in: transaction)
            let exists = stored.count != nil && stored.definition.id == owned.id
            if transaction.buffer.change(of: owned.key) == nil {
                guard exists else { throw .conflict(on: owned.key) }
                try transaction.buffer.append(.expect(owned.counterKey, .present), at: Stamp())
                try transaction.buffer.append(
                    .expect(owned.key, stored.sameDefinition), at: Stamp())
            }
            guard exists else { continue }
            stored.definition.table = owned.table
            try transaction.buffer.append(.write(owned.key, stored.definition.text), at: Stamp())
        }
    }

    /// Stores a sequence with the transaction, or without a state deletes it.
    package static func define(
        _ definition: SequenceDefinition, as state: State?, in transaction: SQLTransaction,
        at stamp: Stamp
    ) throws(SQLError) {
        var moved = definition
        var count: Bytes?
        if let state { count = Bytes("\(try moved.move(to: state))".utf8) }
        try transaction.buffer.append(.write(moved.counterKey, count), at: stamp)
        try transaction.buffer.append(.write(moved.key, count == nil ? nil : moved.text), at: stamp)
    }

    private static func invalid(_ key: Key) -> SQLError {
        SQLError(
            .dataException, "the counter with key \(quoted(key.bytes)) is missing or invalid",
            hint: "Run CALL martlet.refresh() if another server has dropped the sequence. "
                + "Otherwise set it with setval.")
    }
}

/// The newest counter and definition of a sequence.
private struct Stored {
    let rows: [StoredRow?]
    var definition: SequenceDefinition

    var count: Int64? { rows[0].flatMap { Int64(canonical: $0.value) } }
    var sameDefinition: KeyDemand { rows[1].map { .value($0.value) } ?? .absent }

    init(_ local: SequenceDefinition, in transaction: SQLTransaction) throws(SQLError) {
        try self.init(local, rows: try transaction.newest([local.counterKey, local.key], of: nil))
    }

    init(_ local: SequenceDefinition, rows: [StoredRow?]) throws(SQLError) {
        (self.rows, definition) = (rows, local)
        definition.cache = nil
        guard let row = rows[1] else { return }
        definition = try SequenceDefinition(schema: local.schema, stored: row)
    }

    func requireParameters(of local: SequenceDefinition) throws(SQLError) {
        guard definition.parameters != local.parameters else { return }
        throw SQLError(
            .objectNotInPrerequisiteState,
            "another server has changed sequence \(quoted(local.name))",
            hint: "Run CALL martlet.refresh(), then repeat the statement.")
    }
}
