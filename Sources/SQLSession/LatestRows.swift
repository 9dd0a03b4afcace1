/// Lookups of one row in READ COMMITTED that choose no version.
///
/// A node answers the read of one key on its event loop, while a transaction needs a timestamp and
/// a reader thread. So the row and the description are read by two plain requests that are sent
/// together. They may be answered in either order.
internal import Base

extension SQLTransaction {
    func canReadLatest(_ key: Key, of table: Table) -> Bool {
        isolation == .readCommitted && unversioned.count < Limits.sqlUnversionedReads
            && key.bytes.count <= Limits.keyBytes && buffer.change(of: key) == nil
            && !hasDefined(table)
    }

    /// History: (1) the description is read; (2) another server renames a column in all rows;
    /// (3) the row is read, and the old column seems to be NULL. So the description is read once
    /// more, unless both were written before this lookup began.
    /// - Parameter isWritten: the transaction writes or locks the row, so its commit finds that.
    func latest(_ key: Key, of table: Table, isWritten: Bool) throws(SQLError) -> StoredRow? {
        let found = try entries([table.descriptionKey, key])
        guard let description = found[0], description.value == table.text else {
            throw .stale(table)
        }
        unversioned.insert(key)
        guard let row = found[1] else { return nil }
        let written = max(description.version ?? .max, row.version ?? .max)
        if written > cluster.seenVersion, !isWritten {
            guard try entries([table.descriptionKey]) == [description] else { throw .stale(table) }
        }
        cluster.seenVersion = max(cluster.seenVersion, written)
        return row
    }

    private func entries(_ keys: [Key]) throws(SQLError) -> [StoredRow?] {
        var rows: [StoredRow?] = []
        for reply in try cluster.exchange(keys.map { .get("/v1/entry", [("key", $0.bytes)]) }) {
            rows.append(
                Self.isMissing(reply) ? nil : try StoredRow(entry: try Cluster.body(of: reply)))
        }
        return rows
    }
}
