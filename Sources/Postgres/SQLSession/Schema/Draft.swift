/// Rows or index entries that a transaction writes in batches before its commit, under a prefix
/// that no committed description names. Unless the commit adopts them, a sweep deletes them.
internal import Base

/// The key of a row in one path of its table, with its value.
struct PathEntry {
    var key: Key
    var value: Bytes
    var path: Table.Path
    /// The row, for the error about a duplicate.
    var cells: [SQLCell]
}

final class Draft {
    let table: Table
    private let cluster: Cluster
    private let isOwned: Comparison
    private var batch: [PathEntry] = []
    private var batchBytes = 0

    /// - Parameter conditions: what has to hold when the prefix is taken.
    init(
        _ prefix: Key, of table: Table, in transaction: SQLTransaction,
        if conditions: [Comparison] = []
    ) throws(SQLError) {
        // A snapshot would not contain the draft.
        guard transaction.isolation == .readCommitted else {
            throw SQLError(
                .programLimitExceeded,
                "table \(quoted(table.description.name)) is too large for this change in a "
                    + "snapshot", hint: "Run this change in READ COMMITTED.")
        }
        let (record, migration) = (PrefixRecord(of: prefix).key, transaction.migration)
        (self.table, cluster) = (table, transaction.cluster)
        isOwned = Comparison(key: record, expectation: .value(migration.id))
        try migration.announce(in: table.schema)
        // History: (1) a copy of this request is delayed; (2) the commit deletes the record;
        // (3) the copy writes it again, and a sweep deletes the index. So it takes effect once.
        var claim = WriteBuffer()
        for condition in conditions + [Comparison(record, isStill: nil)] {
            try claim.append(.expect(condition.key, condition.expectation), at: Stamp())
        }
        try claim.append(.write(record, migration.id), at: Stamp())
        try commit(claim)
    }

    func add(_ entry: PathEntry) throws(SQLError) {
        try WriteBuffer.checkSize(entry.key, entry.value)
        let bytes = entry.key.bytes.count + entry.value.count
        if batch.count == Limits.sqlKeysPerBatch || batchBytes + bytes > Limits.sqlBytesPerBatch {
            try flush()
        }
        batch.append(entry)
        batchBytes += bytes
    }

    /// Writes the rest, and makes the commit adopt the keys.
    func finish(in change: SchemaChange) throws(SQLError) {
        try flush()
        try change.append(.expect(isOwned.key, isOwned.expectation))
        try change.append(.write(isOwned.key, nil))
    }

    private func flush() throws(SQLError) {
        var writes = WriteBuffer()
        try writes.append(.expect(isOwned.key, isOwned.expectation), at: Stamp())
        for entry in batch {
            if entry.path.isUnique(at: entry.key) {
                try writes.append(.expect(entry.key, .absent), at: Stamp())
            }
            try writes.insert(entry, of: table, at: Stamp())
        }
        try commit(writes)
        (batch, batchBytes) = ([], 0)
    }

    private func commit(_ writes: WriteBuffer) throws(SQLError) {
        let part = SQLTransaction(cluster: cluster, isolation: .readCommitted)
        part.buffer = writes
        do throws(SQLError) {
            try part.commit()
        } catch  where error.state == .serializationFailure {
            let taken = batch.first { $0.key == error.shownKey }
            throw taken.map { table.duplicate(in: $0.path, $0.cells) } ?? error
        } catch  where error.state == .transactionResolutionUnknown {
            // Only the batch is uncertain. The transaction of the client has not committed.
            throw SQLError(
                cluster.transport.isInterrupted ? .queryCanceled : .connectionFailure,
                "Martlet has not answered", detail: error.detail,
                hint: "Check its nodes, and repeat the transaction.")
        }
    }
}

extension WriteBuffer {
    /// Writes an entry, unless the buffer has its key from another row.
    mutating func insert(_ entry: PathEntry, of table: Table, at stamp: Stamp) throws(SQLError) {
        guard change(of: entry.key)?.value == nil else {
            throw table.duplicate(in: entry.path, entry.cells)
        }
        try append(.write(entry.key, entry.value), at: stamp)
    }
}
