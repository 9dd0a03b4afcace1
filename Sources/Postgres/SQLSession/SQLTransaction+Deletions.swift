/// Deletions of more keys than a commit can delete. They follow the transaction in batches, so
/// they never take effect for one that fails.
internal import Base

/// The work that remains when a transaction has ended.
struct Deletions {
    /// Tables that the commit has marked as being emptied, each with its definition afterwards.
    var tables: [(marked: Table, final: Table?)] = []
    /// Indexes that were dropped, or filled in advance. They are deleted unless they are in use.
    var indexes: [(table: Table, prefix: Key)] = []
}

extension SQLTransaction {
    func store(_ table: Table, exists: Bool, at stamp: Stamp = Stamp()) throws(SQLError) {
        try buffer.append(.write(table.descriptionKey, exists ? table.text : nil), at: stamp)
        for key in table.guardKeys {
            try buffer.append(.write(key, exists ? table.guardValue : nil), at: stamp)
        }
    }

    /// Replaces the deletion of each large table by a mark, so that no server reads a part of it.
    func markLargeTables() throws(SQLError) {
        for case .purge(let key) in buffer.entries {
            guard let old = tables[key] else { continue }
            guard !buffer.hasWrites(under: old.rowPrefix) else {
                throw SQLError(
                    .programLimitExceeded,
                    "table \(quoted(old.description.name)) is too large to be emptied and filled "
                        + "in one transaction",
                    hint: "Commit the TRUNCATE or DROP first.")
            }
            let text = buffer.change(of: key)?.value
            let final = try Table(schema: old.schema, text: text ?? old.text)
            var description = final.description
            description.isClearing = true
            // The other tables have already lost the keys of a dropped one.
            if text == nil { description.foreignKeys = [] }
            let marked = try Table(schema: old.schema, text: description.text)
            buffer = try buffer.filter { _, entry in
                guard case .clear(let prefix) = entry else { return true }
                return prefix != old.rowPrefix
                    && !prefix.bytes.starts(with: old.indexesPrefix.bytes)
            }
            try store(marked, exists: true)
            deletions.tables.append((marked, text == nil ? nil : final))
        }
    }

    /// Call this after a successful commit.
    package func emptyMarkedTables() throws(SQLError) {
        while let (marked, final) = deletions.tables.popLast() {
            for prefix in [marked.rowPrefix, marked.indexesPrefix] {
                try deleteInBatches(prefix, of: marked)
            }
            let last = SQLTransaction(cluster: cluster, isolation: .readCommitted)
            try last.rely(on: marked, at: Stamp())
            try last.store(final ?? marked, exists: final != nil)
            try last.commit()
        }
    }

    /// Call this after a commit or a rollback.
    package func deleteUnusedIndexes() throws(SQLError) {
        var failures = 0
        while let (old, prefix) = deletions.indexes.last {
            let reader = SQLTransaction(cluster: cluster, isolation: .readCommitted)
            let text = try reader.newest([old.descriptionKey], of: nil)[0]?.value
            let table = try Table(schema: old.schema, text: text ?? old.text)
            do throws(SQLError) {
                if text == nil || !table.indexes.contains(where: { $0.prefix == prefix }) {
                    try deleteInBatches(prefix, of: table, exists: text != nil)
                }
                deletions.indexes.removeLast()
            } catch  where error.state == .serializationFailure {
                guard failures < Limits.sqlIndexBatchAttempts else { throw error }
                failures += 1
            }
        }
    }

    /// Deletes a prefix in transactions of their own, as long as the table keeps its description.
    func deleteInBatches(_ prefix: Key, of table: Table, exists: Bool = true) throws(SQLError) {
        var rest: KeyRange? = KeyRange(prefix: prefix)
        while let range = rest, !range.isEmpty {
            let batch = SQLTransaction(cluster: cluster, isolation: .readCommitted)
            var scan = RangeScan(
                range, under: prefix, of: nil, in: batch, view: batch.view(),
                firstPage: Limits.sqlKeysPerClearBatch)
            let page = try scan.nextPage() ?? []
            if exists {
                try batch.rely(on: table, at: Stamp())
            } else {
                try batch.buffer.append(.expect(table.descriptionKey, .absent), at: Stamp())
            }
            for row in page { try batch.buffer.append(.write(row.key, nil), at: Stamp()) }
            try batch.commit()
            rest = page.last.map { KeyRange(start: $0.key.nextStorable, end: range.end) }
        }
    }
}
