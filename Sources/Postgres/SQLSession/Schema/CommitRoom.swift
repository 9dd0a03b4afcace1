/// The keys and bytes that a change of a schema may still add to the commit of its transaction.
/// A change that needs more leaves the rows as they are, or writes a draft.
internal import Base

struct CommitRoom {
    private var keys: Int
    private var bytes: Int

    /// - Parameter takesAll: leaves no share to the rows of later statements.
    init(in transaction: SQLTransaction, takesAll: Bool = false) {
        let written = transaction.buffer.changes(in: .all, before: .max)
        keys = Limits.operationsPerBatch - Limits.sqlKeysKeptForDefinitions - written.count
        if !takesAll { keys = min(keys, Limits.sqlKeysRewrittenAtOnce) }
        bytes = written.reduce(Limits.sqlBytesRewrittenAtOnce) {
            $0 - $1.key.bytes.count - ($1.value?.count ?? 0)
        }
    }

    /// Returns whether this write fits after the earlier ones.
    mutating func take(_ key: Key, _ value: Bytes, beside buffer: WriteBuffer) -> Bool {
        if let replaced = buffer.change(of: key)?.value {
            bytes -= value.count - replaced.count
        } else {
            keys -= 1
            bytes -= key.bytes.count + value.count
        }
        return keys >= 0 && bytes >= 0
    }
}

extension SchemaChange {
    /// Whether the commit has room for some writes per row. It reads only as many rows as fit.
    func hasRoom(
        for table: Table, takesAll: Bool = false,
        writes: (StoredRow) throws(SQLError) -> [(Key, Bytes)]
    ) throws(SQLError) -> Bool {
        var room = CommitRoom(in: transaction, takesAll: takesAll)
        var scan = RangeScan(
            under: table.rowPrefix, of: table, in: transaction.reader(), view: transaction.view())
        while let page = try scan.nextPage() {
            for row in page {
                for (key, value) in try writes(row) {
                    guard room.take(key, value, beside: transaction.buffer) else { return false }
                }
            }
        }
        return true
    }
}
