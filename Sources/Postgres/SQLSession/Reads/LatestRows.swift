/// Lookups of one row in READ COMMITTED that choose no version.
///
/// A node answers the read of one key on its event loop, while a transaction needs a timestamp and
/// a reader thread. So the row and the description are read by two plain requests that are sent
/// together. They may be answered in either order.
internal import Base

/// The last reply with each table's description.
struct KnownDescriptions {
    private var known: [Key: (reply: Reply, text: Bytes, version: UInt64)] = [:]

    func version(of table: Table, in reply: Reply) -> UInt64? {
        guard let last = known[table.descriptionKey] else { return nil }
        return last.reply == reply && last.text == table.text ? last.version : nil
    }

    /// True while the description has not been written again.
    func comparison(for table: Table) -> Comparison? {
        guard let last = known[table.descriptionKey], last.text == table.text else { return nil }
        return Comparison(key: table.descriptionKey, expectation: .version(last.version))
    }

    mutating func forget(_ key: Key) { known[key] = nil }

    mutating func remember(_ reply: Reply, of table: Table, version: UInt64) {
        if known.count == Limits.sqlKnownDescriptions { known = [:] }
        known[table.descriptionKey] = (reply, table.text, version)
    }
}

extension SQLTransaction {
    func canReadLatest(_ key: Key, of table: Table) -> Bool {
        isolation == .readCommitted && key.bytes.count <= Limits.keyBytes
            && buffer.change(of: key) == nil && !hasDefined(table)
    }

    /// History: (1) the description is read; (2) another server renames a column in all rows;
    /// (3) the row is read, and the old column seems to be NULL. So the description is read once
    /// more, unless both were written before this lookup began.
    /// - Parameter isWritten: the transaction writes or locks the row, so its commit finds that.
    func latest(_ key: Key, of table: Table, isWritten: Bool) throws(SQLError) -> StoredRow? {
        let replies = try entries([table.descriptionKey, key])
        let described = try cluster.version(of: table, in: replies[0])
        let row = try Self.row(in: replies[1])
        let written = max(described, row?.version ?? 0)
        // A missing row may have moved to another prefix.
        if row == nil || (written > cluster.seenVersion && !isWritten) {
            let again = try cluster.version(of: table, in: try entries([table.descriptionKey])[0])
            guard again == described else { throw .stale(table) }
        }
        cluster.seenVersion = max(cluster.seenVersion, written)
        return row
    }

    private func entries(_ keys: [Key]) throws(SQLError) -> [Reply] {
        try cluster.exchange(keys.map(HTTPCall.entry))
    }

    static func row(in reply: Reply) throws(SQLError) -> StoredRow? {
        isMissing(reply) ? nil : try StoredRow(entry: try Cluster.body(of: reply))
    }
}

extension Cluster {
    /// The version of the description in a reply, which has to be that of the table. Nearly always
    /// the reply is the same as before, and need not be parsed.
    func version(of table: Table, in reply: Reply) throws(SQLError) -> UInt64 {
        if let version = descriptions.version(of: table, in: reply) { return version }
        guard let description = try SQLTransaction.row(in: reply), description.value == table.text,
            let version = description.version
        else { throw .stale(table) }
        descriptions.remember(reply, of: table, version: version)
        return version
    }
}
