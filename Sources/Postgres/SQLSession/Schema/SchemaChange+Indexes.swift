/// Creates, repairs and checks indexes.
///
/// A small table is indexed in the buffer, and a large one in a `Draft`. Writes wait for both.
///
/// An index that is built in steps allows writes: it is first maintained by all servers, then
/// filled in batches, and then used. Every commit compares the description, so no write that skips
/// the index can commit after the first step. The same batches repair an index that is in use, so a
/// unique one refuses duplicates meanwhile, and after an interruption.
package import Base

extension SchemaChange {
    /// The primary key of an empty table becomes its row key. Existing rows keep their keys, and
    /// get a unique index, unless the transaction has dropped their row key.
    /// - Parameter allowsSteps: the index of a large table may be returned unready, as is
    ///   any index that is passed so. The caller then commits, and calls `fill` and `finish`.
    package func add(_ index: TableDescription.Index, to table: Table, allowsSteps: Bool = false)
        throws(SQLError) -> Table
    {
        try table.checkIsUsable()
        try check(index, for: table)
        var new = table.description
        if index.constraint == .primary, try isEmpty(table.rowPrefix, of: table) {
            try watchRows(of: table)
            guard try isEmpty(table.rowPrefix, of: table) else { throw .conflict(on: nil) }
            (new.key, new.keyName) = (index.columns, index.name)
            return try publish(new, replacing: table)
        }
        if index.constraint == .primary,
            transaction.migration.unkeyedTables.contains(new.generation)
        {
            (new.key, new.keyName) = (index.columns, index.name)
            return try moveRows(of: table, toKeysOf: publish(new, replacing: table))
        }
        var index = index
        if index.clauses.isDeclared { index.isReady = false }
        index.entryFormat = new.bestFormat(for: index)
        let stem = new.name + "_".utf8
        if index.name.starts(with: stem), index.name.count > stem.count {
            index.segment = Bytes(index.name.dropFirst(stem.count))
        }
        while try isRecorded(Table.prefix(of: index, under: table.indexesPrefix))
            || new.indexes.contains(where: { $0.segment == index.segment })
        {
            index.segment.append(ascii("_"))
        }
        if allowsSteps, index.isReady, !transaction.buffer.hasWrites,
            try storedKeys(under: table.rowPrefix, of: table) > Limits.sqlKeysRewrittenAtOnce
        {
            index.isReady = false
        }
        new.indexes.append(index)
        guard index.isReady else { return try publish(new, replacing: table) }
        return try build(new.indexes.count - 1, of: new, replacing: table)
    }

    /// Lets a unique index implement a constraint. A primary key leaves the rows their old keys.
    package func adopt(_ name: Bytes, for constraint: TableDescription.Constraint?, in table: Table)
        throws(SQLError) -> Table
    {
        var new = table.description
        for number in new.indexes.indices where new.indexes[number].name == name {
            new.indexes[number].constraint = constraint
            try check(new.indexes[number], for: table)
        }
        return try publish(new, replacing: table)
    }

    package func dropIndex(_ name: Bytes, from table: Table) throws(SQLError) -> Table {
        try transaction.lock(table, at: stamp)
        var new = table.description
        if new.keyName == name { dropRowKey(of: &new) }
        new.indexes.removeAll { $0.name == name }
        for index in table.indexes where index.name == name {
            try deleteEntries(of: index, in: table)
        }
        return try publish(new, replacing: table)
    }

    /// The rows keep their keys, which from now on mean as little as generated ones.
    func dropRowKey(of table: inout TableDescription) {
        (table.key, table.keyName) = ([], nil)
        transaction.migration.unkeyedTables.insert(table.generation)
    }

    /// Stores texts with the same meaning, after a column or type in them got a new name.
    package func reword(_ name: Bytes, as clauses: IndexClauses, in table: Table) throws(SQLError)
        -> Table
    {
        var new = table.description
        for number in new.indexes.indices where new.indexes[number].name == name {
            new.indexes[number].clauses = clauses
        }
        return new.text == table.text ? table : try publish(new, replacing: table)
    }

    func deleteEntries(of index: Table.Path, in table: Table) throws(SQLError) {
        if try reserveClearing([index.prefix], of: table) {
            try append(.clear(index.prefix))
        } else {
            try release(index.prefix, in: table.schema)
        }
    }

    /// Makes the entries of a committed index match the rows, while other transactions write.
    package func fill(_ name: Bytes, of table: Table) throws(SQLError) {
        try table.checkIsUsable()
        guard let index = table.indexes.first(where: { $0.name == name }) else { return }
        try removeObsoleteEntries(index, of: table)
        try forEachBatch(under: table.rowPrefix, of: table, triesRanges: !index.isUnique) {
            rows, batch throws(SQLError) in
            try fill(index, of: table, with: rows, in: batch)
        }
    }

    package func finish(_ name: Bytes, of table: Table) throws(SQLError) -> Table {
        var new = table.description
        for number in new.indexes.indices where new.indexes[number].name == name {
            new.indexes[number].isReady = true
        }
        return try publish(new, replacing: table)
    }

    /// Builds one index again, or all of them, in the best format.
    package func reindex(_ name: Bytes?, of table: Table) throws(SQLError) -> Table {
        try table.checkIsUsable()
        try transaction.lock(table, at: stamp)
        var result = table
        for (number, index) in table.description.indexes.enumerated()
        where (name == nil || name == index.name) && !index.clauses.isDeclared {
            result = try build(number, of: result.description, replacing: result)
        }
        return result
    }

    /// The keys at which the rows and indexes of a table contradict each other, with the reasons.
    package func differences(in table: Table) throws(SQLError) -> [(key: Key, problem: String)] {
        var found: [(key: Key, problem: String)] = []
        func report(_ key: Key, _ problem: String) {
            if found.count < Limits.sqlReportedDifferences { found.append((key, problem)) }
        }
        let (view, indexes) = (transaction.view(), table.indexes.filter(\.isReady))
        try transaction.forEach(under: table.rowPrefix, of: table, in: view) {
            page throws(SQLError) in
            var expected: [(entry: Key, row: Key, index: Bytes)] = []
            for row in page {
                do throws(SQLError) {
                    let cells = try table.decode(
                        row, columns: Array(table.description.columns.indices))
                    for index in indexes {
                        let entry = try table.entry(in: index, of: cells, rowKey: row.key)
                        if let entry { expected.append((entry, row.key, index.name)) }
                    }
                } catch  where error.state != .queryCanceled { report(row.key, error.message) }
            }
            let entries = try transaction.get(
                expected.map(\.entry), of: table, in: view, before: .max)
            for (wanted, entry) in zip(expected, entries) where entry?.value != wanted.row.bytes {
                report(wanted.row, "the row is missing in index \(quoted(wanted.index))")
            }
        }
        for index in indexes {
            try transaction.forEach(under: index.prefix, of: table, in: view) {
                page throws(SQLError) in
                let keys = page.map {
                    $0.value.starts(with: table.rowPrefix.bytes) ? Key($0.value) : $0.key
                }
                let rows = try transaction.get(keys, of: table, in: view, before: .max)
                for (entry, row) in zip(page, rows) {
                    // A row that cannot be decoded has been reported above.
                    guard row.flatMap({ try? table.entry(in: index, of: $0) }) != entry.key else {
                        continue
                    }
                    report(entry.key, "the entry of index \(quoted(index.name)) matches no row")
                }
            }
        }
        return found
    }

    private func check(_ index: TableDescription.Index, for table: Table) throws(SQLError) {
        let description = table.description
        if index.constraint == .primary,
            !description.key.isEmpty
                || description.indexes.contains(where: { $0.constraint == .primary })
        {
            throw SQLError(
                .invalidTableDefinition,
                "multiple primary keys for table \(quoted(description.name)) are not allowed")
        }
        for name in index.columns where !index.clauses.isDeclared {
            guard let position = table.position(of: name) else {
                throw SQLError(.undefinedColumn, "column \(quoted(name)) does not exist")
            }
            try Self.checkCanBeKey(description.columns[position])
        }
    }

    static func checkCanBeKey(_ column: TableDescription.Column) throws(SQLError) {
        guard !column.encoding.canBeKey else { return }
        throw SQLError(
            .featureNotSupported,
            "the type or collation of column \(quoted(column.name)) cannot be part of a key",
            hint: "Index a generated column of a number, text, time or uuid type instead.")
    }

    private func moveRows(of old: Table, toKeysOf new: Table) throws(SQLError) -> Table {
        let loader = try TableLoader(replacing: new, in: transaction)
        let columns = Array(old.description.columns.indices)
        try forEachWatchedRow(of: old) { row throws(SQLError) in
            try loader.add(old.decode(row, columns: columns), from: row)
        }
        return try loader.finish(at: stamp)
    }

    private func build(
        _ number: Int, of description: TableDescription, replacing old: Table
    ) throws(SQLError) -> Table {
        var ready = description
        ready.indexes[number].isReady = true
        ready.indexes[number].entryFormat = ready.bestFormat(for: ready.indexes[number])
        let table = try publish(ready, replacing: old)
        let index = table.paths[number + 1]
        // The commit would also delete a draft among the indexes of a table that it empties.
        let isCleared = transaction.buffer.isCleared(table.indexesPrefix)
        let takesAll = isCleared || transaction.isolation != .readCommitted
        try watchRows(of: table)
        let isSmall = try hasRoom(for: table, takesAll: takesAll) { row throws(SQLError) in
            try table.entry(in: index, of: row).map { [($0, row.key.bytes)] } ?? []
        }
        if !isSmall, isCleared { return try copy(table) }
        try deleteEntries(of: index, in: table)
        guard isSmall, transaction.buffer.isCleared(index.prefix) else {
            return try buildDraft(number, of: table)
        }
        try forEachEntry(in: index, of: table) { entry throws(SQLError) in
            try transaction.buffer.insert(entry, of: table, at: stamp)
        }
        return table
    }

    private func buildDraft(_ number: Int, of old: Table) throws(SQLError) -> Table {
        var new = old.description
        new.indexes[number].segment = transaction.cluster.transport.uniqueName()
        let table = try publish(new, replacing: old)
        let index = table.paths[number + 1]
        let draft = try Draft(index.prefix, of: table, in: transaction)
        try forEachEntry(in: index, of: table, draft.add)
        try draft.finish(in: self)
        return table
    }

    private func forEachEntry(
        in index: Table.Path, of table: Table, _ visit: (PathEntry) throws(SQLError) -> Void
    ) throws(SQLError) {
        try forEachWatchedRow(of: table) { row throws(SQLError) in
            let cells = try table.decode(row, columns: index.inputs)
            if let entry = try table.pathEntry(in: index, of: cells, rowKey: row.key) {
                try visit(entry)
            }
        }
    }

    private func removeObsoleteEntries(_ index: Table.Path, of table: Table) throws(SQLError) {
        try forEachBatch(under: index.prefix, of: table) { entries, batch throws(SQLError) in
            let keys = entries.map { entry in
                let isRowKey =
                    entry.value.starts(with: table.rowPrefix.bytes)
                    && entry.value.count <= Limits.keyBytes
                return isRowKey ? Key(entry.value) : entry.key
            }
            let rows = try batch.get(keys, of: table, in: batch.view(), before: .max)
            for (entry, (key, row)) in zip(entries, zip(keys, rows)) {
                if key != entry.key, let row, try table.entry(in: index, of: row) == entry.key {
                    continue
                }
                // A write of the row could make the entry valid again.
                let unchanged = row?.version.map(KeyDemand.version) ?? .absent
                try batch.buffer.append(.expect(key, unchanged), at: stamp)
                try batch.buffer.append(.expect(entry.key, .value(entry.value)), at: stamp)
                try batch.buffer.append(.write(entry.key, nil), at: stamp)
            }
        }
    }

    /// Works on each page of a prefix in a transaction of its own, and repeats it after a conflict.
    /// - Parameter triesRanges: until the first conflict, the transactions are serializable. A page
    ///   is then checked as one range, which is cheaper, but also conflicts with new keys.
    func forEachBatch(
        under prefix: Key, of table: Table, triesRanges: Bool = false,
        _ work: ([StoredRow], SQLTransaction) throws(SQLError) -> Void
    ) throws(SQLError) {
        var rest = KeyRange(prefix: prefix)
        var (size, failures) = (Limits.sqlRowsPerIndexBatch, 0)
        var checksRanges = triesRanges
        while !rest.isEmpty {
            let batch = SQLTransaction(
                cluster: transaction.cluster,
                isolation: checksRanges ? .serializable : .readCommitted)
            batch.carrier = transaction.carrier.map { ClusterTransaction(on: $0.cluster) }
            var scan = RangeScan(
                rest, under: prefix, of: table, in: batch, view: batch.view(),
                firstPage: checksRanges ? Limits.sqlKeysPerBatch : size)
            guard let page = try scan.nextPage(), let last = page.last else { return }
            do throws(SQLError) {
                try batch.rely(on: table, at: stamp)
                try work(page, batch)
                try batch.commit()
                rest.start = last.key.nextStorable
                (size, failures) = (min(size * 2, Limits.sqlRowsPerIndexBatch), 0)
            } catch  where error.state == .serializationFailure && error.staleTable == nil {
                guard failures < Limits.sqlIndexBatchAttempts else { throw error }
                (size, failures) = (max(size / 2, 1), failures + 1)
                checksRanges = false
            }
        }
    }

    /// Writes the entries of some rows, provided that no other transaction changes these rows.
    ///
    /// An entry that is not unique needs no check of its own, because only its row changes it.
    private func fill(
        _ index: Table.Path, of table: Table, with rows: [StoredRow], in batch: SQLTransaction
    ) throws(SQLError) {
        batch.hasBlindWrites = !index.isUnique
        var entries: [(key: Key, row: StoredRow)] = []
        for row in rows {
            guard let key = try table.entry(in: index, of: row) else { continue }
            try WriteBuffer.checkSize(key, nil)
            entries.append((key, row))
        }
        var stored = try batch.newest(entries.map(\.key).filter(index.isUnique(at:)), of: nil)[...]
        for (key, row) in entries {
            if index.isUnique(at: key) {
                let entry = stored.removeFirst()
                let owner = batch.buffer.change(of: key)?.value ?? entry?.value
                if owner == row.key.bytes { continue }
                if let owner {
                    // Either row may have given up its value since it was read.
                    let keys = [row.key, Key(owner)]
                    for current in try batch.newest(keys, of: table) {
                        guard let current, try table.entry(in: index, of: current) == key else {
                            throw .conflict(on: row.key)
                        }
                    }
                    throw table.duplicate(in: index, try table.decode(row, columns: index.inputs))
                }
                try batch.buffer.append(.expect(key, .absent), at: stamp)
            }
            if batch.isolation != .serializable, let version = row.version {
                try batch.buffer.append(.expect(row.key, .version(version)), at: stamp)
            }
            try batch.buffer.append(.write(key, row.key.bytes), at: stamp)
        }
    }
}
