/// Replaces all rows of a table, and their index entries.
///
/// It keeps the new rows as long as the commit has room for them. Beyond that it writes a draft,
/// and the table moves to the draft's prefix. The old rows can be read until `finish`.
internal import Base

package final class TableLoader {
    private struct Row {
        /// The key without the prefix of the table.
        var suffix: Bytes
        var value: Bytes
        var cells: [SQLCell]
    }

    package let old: Table
    /// The table if its new rows stay under its prefix.
    private let inPlace: Table
    private let transaction: SQLTransaction
    private var room: CommitRoom
    private var kept: [Row] = []
    private var draft: Draft?
    private lazy var generatedKeys = GeneratedKeys(stem: transaction.cluster.transport.uniqueName())

    package init(replacing old: Table, in transaction: SQLTransaction) throws(SQLError) {
        try old.checkIsUsable()
        (self.old, self.transaction) = (old, transaction)
        inPlace = try old.withPlainRows(storage: old.description.layout.storage)
        if transaction.original(of: old) == nil { transaction.noteStoringStatement() }
        room = CommitRoom(in: transaction, takesAll: transaction.isolation != .readCommitted)
    }

    /// - Parameter source: the old row. Its members that are no columns are kept.
    package func add(_ cells: [SQLCell], from source: StoredRow?) throws(SQLError) {
        let key = old.paths[0].isUnique ? old.key(old.paths[0], of: cells) : source?.key
        let extra = try source.map(old.extraMembers) ?? []
        let row = Row(
            suffix: key.map { Bytes($0.bytes.dropFirst(old.rowPrefix.bytes.count)) }
                ?? generatedKeys.next(), value: inPlace.encode(cells, beside: extra), cells: cells)
        if let draft { return try write(row, to: draft) }
        kept.append(row)
        for entry in try entries(of: row, in: inPlace)
        where !room.take(entry.key, entry.value, beside: transaction.buffer) {
            return try beginDraft(usesTableName: false)
        }
    }

    /// Returns the table with its new rows.
    package func finish(at stamp: Stamp) throws(SQLError) -> Table {
        let change = SchemaChange(in: transaction, at: stamp)
        if let draft {
            try draft.finish(in: change)
            try change.discardKeys(of: old)
            try change.recordStorage(of: draft.table)
            return try change.publish(draft.table.description, replacing: old)
        }
        for prefix in [old.rowPrefix, old.indexesPrefix] { try change.append(.clear(prefix)) }
        for row in kept {
            for entry in try entries(of: row, in: inPlace) {
                try transaction.buffer.insert(entry, of: inPlace, at: stamp)
            }
        }
        return try change.publish(inPlace.description, replacing: old)
    }

    /// - Parameter usesTableName: the committed table owns its name, and no key has that name.
    func beginDraft(usesTableName: Bool) throws(SQLError) {
        let storage = usesTableName ? nil : transaction.newStorage(for: old.description.name)
        let table = try old.withPlainRows(storage: storage)
        let draft = try Draft(
            table.rowPrefix, of: table, in: transaction, if: usesTableName ? [old.comparison] : [])
        for row in kept { try write(row, to: draft) }
        (self.draft, kept) = (draft, [])
    }

    private func write(_ row: Row, to draft: Draft) throws(SQLError) {
        for entry in try entries(of: row, in: draft.table) { try draft.add(entry) }
    }

    private func entries(of row: Row, in table: Table) throws(SQLError) -> [PathEntry] {
        let key = Key(table.rowPrefix.bytes + row.suffix)
        return try table.entries(ofRow: key, value: row.value, cells: row.cells)
    }
}

extension SQLTransaction {
    /// A name for the keys of a table that no other table has had.
    func newStorage(for name: Bytes) -> Bytes {
        name + "@".utf8 + cluster.transport.uniqueName().suffix(Limits.sqlStorageSuffixBytes)
    }
}
