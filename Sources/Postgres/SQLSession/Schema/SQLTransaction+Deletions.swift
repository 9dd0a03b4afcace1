/// Deletions of more keys than a commit can delete. They follow the transaction in batches, so
/// they never take effect for one that fails.
internal import Base

extension SQLTransaction {
    func store(_ table: Table, exists: Bool, at stamp: Stamp = Stamp()) throws(SQLError) {
        try buffer.append(.write(table.descriptionKey, exists ? table.text : nil), at: stamp)
        for key in table.guardKeys {
            try buffer.append(.write(key, exists ? table.guardValue : nil), at: stamp)
        }
    }

    /// Replaces the truncation of each large table by a mark, so that no server reads a part of it.
    func markLargeTables() throws(SQLError) {
        for case .purge(let rows) in buffer.entries {
            let indexes = Bytes(rows.bytes.dropLast()) + ".".utf8
            // A table that was then dropped or copied has left its keys to the sweep.
            if let final = try definedTable(withRows: rows) { try mark(final) }
            buffer = try buffer.filter { _, entry in
                guard case .clear(let prefix) = entry else { return true }
                return prefix != rows && !prefix.bytes.starts(with: indexes)
            }
        }
    }

    /// Call this after a successful commit.
    package func emptyMarkedTables() throws(SQLError) {
        while let (marked, final) = truncations.popLast() {
            let stored = try newest([marked.descriptionKey], of: marked)[0]
            // The text would also match the mark of a later truncation.
            let isMarked = Comparison(marked.descriptionKey, isStill: stored)
            for prefix in [marked.rowPrefix, marked.indexesPrefix] {
                guard try cluster.delete(prefix: prefix, while: isMarked) else {
                    throw .stale(marked)
                }
            }
            let last = SQLTransaction(cluster: cluster, isolation: .readCommitted)
            try last.buffer.append(.expect(isMarked.key, isMarked.expectation), at: Stamp())
            try last.store(final, exists: true)
            try last.commit()
        }
    }

    /// Call this after a commit or a rollback.
    package func endMigration() throws(SQLError) { try begunMigration.take()?.end() }

    private func mark(_ table: Table) throws(SQLError) {
        guard !buffer.hasWrites(under: table.rowPrefix) else {
            throw SQLError(
                .programLimitExceeded,
                "table \(quoted(table.description.name)) is too large to be emptied and filled "
                    + "in one transaction",
                hint: "Commit the TRUNCATE first.")
        }
        var description = table.description
        description.isClearing = true
        let marked = try Table(schema: table.schema, text: description.text)
        try store(marked, exists: true)
        truncations.append((marked, table))
    }

    /// The table with a prefix of rows, among those whose descriptions the transaction writes.
    private func definedTable(withRows prefix: Key) throws(SQLError) -> Table? {
        for schema in Set(tables.values.map(\.schema)) {
            let range = KeyRange(prefix: Table.descriptionsPrefix(schema))
            for case (_, let text?) in buffer.changes(in: range, before: .max) {
                let table = try Table(schema: schema, text: text)
                if table.rowPrefix == prefix { return table }
            }
        }
        return nil
    }
}
