/// DDL. A change is part of its transaction, like a write of rows, and returns the new table.
///
/// Every change locks its table, and one that depends on the rows also watches their range. No
/// change commits its transaction. The protocol is in docs/dev/migrations.md.
package import Base

package struct SchemaChange {
    let transaction: SQLTransaction
    let stamp: Stamp

    package init(in transaction: SQLTransaction, at stamp: Stamp) {
        self.transaction = transaction
        self.stamp = stamp
    }

    /// - Parameter catalog: the columns and checks, as JSON.
    package func create(schema: Bytes, name: Bytes, catalog: Bytes) throws(SQLError) -> Table {
        var description = TableDescription(
            name: name, generation: transaction.cluster.transport.uniqueName())
        description.id = description.generation
        guard description.adopt(catalog: catalog) else { throw Self.invalidCatalog }
        var table = try Table(schema: schema, text: description.text)
        if try isRecorded(table.rowPrefix) {
            table = try table.withPlainRows(storage: transaction.newStorage(for: name))
            try recordStorage(of: table)
        }
        try create(table)
        return table
    }

    func create(_ table: Table) throws(SQLError) {
        let record = PrefixRecord(of: table.rowPrefix).key
        if transaction.buffer.change(of: record) == nil { try append(.expect(record, .absent)) }
        try transaction.reserve(table.descriptionKey, for: table.description.name, at: stamp)
        try transaction.store(table, exists: true, at: stamp)
        // DROP TABLE would delete these keys, although SQL has not written them.
        for prefix in [table.rowPrefix, table.indexesPrefix] {
            guard try isEmpty(prefix, of: table) else {
                throw SQLError(
                    .duplicateTable, "keys with the prefix \(quoted(prefix.bytes)) already exist",
                    hint: "Choose another name for the table, or delete these keys.")
            }
            try append(.clear(prefix))
        }
    }

    /// Adopts changed columns and checks. The caller fills, converts and validates the rows.
    package func alter(
        _ table: Table, catalog: Bytes, renaming rename: (from: Bytes, to: Bytes)? = nil
    ) throws(SQLError) -> Table {
        try table.checkIsUsable()
        var new = table.description
        guard new.adopt(catalog: catalog) else { throw Self.invalidCatalog }
        if let (from, to) = rename {
            func renamed(_ names: [Bytes]) -> [Bytes] { names.map { $0 == from ? to : $0 } }
            new.key = renamed(new.key)
            new.layout.rename(from, to: to)
            for at in new.foreignKeys.indices {
                new.foreignKeys[at].renameColumns(of: new.name, with: renamed)
            }
            for at in new.indexes.indices {
                new.indexes[at].columns = renamed(new.indexes[at].columns)
                new.indexes[at].clauses.usedColumns = renamed(new.indexes[at].clauses.usedColumns)
            }
        }
        // Such an index has had no NULL yet, and a column that becomes a number gets new entries.
        for (at, old) in table.description.indexes.enumerated()
        where old.entryFormat == .first && table.description.bestFormat(for: old) == .first {
            new.indexes[at].entryFormat = new.bestFormat(for: new.indexes[at])
        }
        let (before, after) = (table.description.columns, new.columns)
        let removed = before.map(\.name).filter { name in
            name != rename?.from && !after.contains { $0.name == name }
        }
        if new.key.contains(where: removed.contains) { dropRowKey(of: &new) }
        for (index, path) in zip(new.indexes, table.indexes)
        where index.inputs.contains(where: removed.contains) {
            try deleteEntries(of: path, in: table)
        }
        new.indexes.removeAll { $0.inputs.contains(where: removed.contains) }
        try checkColumns(of: new)
        for name in removed {
            for member in [name, new.layout.member(of: name)]
            where !(new.dropped + new.members).contains(member) {
                new.dropped.append(member)
            }
            new.layout.remove(name)
        }
        // Old rows still have the members of a dropped column, which a new one must not inherit.
        let added = after.map(\.name).filter { $0 != rename?.to && table.position(of: $0) == nil }
        for name in added { new.layout.add(name, avoiding: new.dropped + table.memberNames) }
        if rename != nil || !added.isEmpty || new.columnIDs != nil {
            new.columnIDs = (new.columnIDs ?? MemberIDs()).following(
                before.map(\.name), to: after.map(\.name), isRename: rename != nil,
                transport: transaction.cluster.transport)
        }
        if new.text == table.text {
            try confirm(table)
            return table
        }
        let result = try publish(new, replacing: table)
        try noteLoss(of: removed, in: table)
        let hasNewMember = rename != nil || added.contains { new.layout.members[$0] != nil }
        return hasNewMember ? try rewriteIfSmall(result) : result
    }

    /// Renames an index or a key. Its entries stay where they are.
    package func renameKey(_ name: Bytes, to newName: Bytes, in table: Table) throws(SQLError)
        -> Table
    {
        var new = table.description
        if new.keyName == name { new.keyName = newName }
        new.unenforcedKeys = new.unenforcedKeys.map { $0 == name ? newName : $0 }
        for (number, key) in new.foreignKeys.enumerated()
        where key.parent == new.name && key.parentKey == name {
            new.foreignKeys[number].parentKey = newName
        }
        for number in new.indexes.indices where new.indexes[number].name == name {
            new.indexes[number].name = newName
        }
        return try publish(new, replacing: table)
    }

    /// Removes the name of a trigger, adds one, or does both.
    package func replaceTrigger(_ old: Bytes?, by name: Bytes?, in table: Table) throws(SQLError)
        -> Table
    {
        var new = table.description
        new.triggers.removeAll { $0 == old || $0 == name }
        if let name { new.triggers.append(name) }
        return try publish(new, replacing: table)
    }

    package func drop(_ table: Table) throws(SQLError) {
        try remove(table)
        try noteLoss(in: table)
    }

    func remove(_ table: Table) throws(SQLError) {
        try discardKeys(of: table)
        try transaction.store(table, exists: false, at: stamp)
    }

    package func truncate(_ table: Table, restartsSequences: Bool) throws(SQLError) -> Table {
        try confirm(table)
        try noteLoss(in: table)
        let version = try transaction.fix(ReadView())
        transaction.migration.keep(version, of: table)
        transaction.migration.locks.noteTruncation(of: table, at: version)
        let prefixes = [table.rowPrefix, table.indexesPrefix]
        if try !reserveClearing(prefixes, of: table) {
            try transaction.store(table, exists: true, at: stamp)
            try append(.purge(table.rowPrefix))
        }
        for prefix in prefixes { try append(.clear(prefix)) }
        var new = table.description
        new.isClearing = false
        if restartsSequences { new.generation = transaction.cluster.transport.uniqueName() }
        return new.text == table.text ? table : try publish(new, replacing: table)
    }

    /// Makes other servers wait with their writes of the table. The commit fails if a row changes
    /// nevertheless.
    package func watchRows(of table: Table) throws(SQLError) {
        guard try lease(table) else { return }
        let version = try transaction.fix(transaction.view())
        transaction.migration.keep(version, of: table)
        try append(.watch(table.rowPrefix, since: version))
    }

    /// Precedes the validation of a check. Other servers already enforce a committed check, so they
    /// may write the table meanwhile.
    ///
    /// History: (1) A scans the rows; (2) B drops the check, breaks it, and adds it again; (3) A
    /// finds an equal description, and commits. So A requires the same version.
    package func watchChecks(of table: Table) throws(SQLError) {
        guard !transaction.hasDefined(table) else { return try watchRows(of: table) }
        guard let stored = try transaction.newest([table.descriptionKey], of: table)[0],
            let version = stored.version, !transaction.isHidden(stored)
        else { throw .stale(table) }
        try append(.expect(table.descriptionKey, .version(version)))
    }

    // MARK: Steps

    /// Returns false if the writes of other transactions cannot matter.
    @discardableResult
    func lease(_ table: Table) throws(SQLError) -> Bool {
        guard !transaction.buffer.isCleared(table.rowPrefix), transaction.original(of: table) != nil
        else { return false }
        try transaction.lock(table, at: stamp)
        transaction.migration.sweptSchemas.insert(table.schema)
        return true
    }

    func forEachWatchedRow(
        of table: Table, _ visit: (StoredRow) throws(SQLError) -> Void
    ) throws(SQLError) {
        try watchRows(of: table)
        try transaction.forEach(under: table.rowPrefix, of: table, in: transaction.view()) {
            page throws(SQLError) in
            for row in page { try visit(row) }
        }
    }

    func append(_ entry: WriteBuffer.Entry) throws(SQLError) {
        try transaction.buffer.append(entry, at: stamp)
    }

    func publish(
        _ description: TableDescription, replacing old: Table, allowsWrites: Bool = false
    ) throws(SQLError) -> Table {
        let table = try old.with(description)
        try confirm(old, allowsWrites: allowsWrites)
        try transaction.store(table, exists: true, at: stamp)
        return table
    }

    /// Locks a table. Fails now, and not only at the commit, if the cluster has changed it.
    /// - Parameter allowsWrites: leaves the lock to the commit.
    func confirm(_ table: Table, allowsWrites: Bool = false) throws(SQLError) {
        if !allowsWrites { try transaction.lock(table, at: stamp) }
        if transaction.buffer.change(of: table.descriptionKey) == nil {
            _ = try transaction.askNewest([], [.get(table.descriptionKey)], of: table)
            transaction.migration.originals[table.rowPrefix] = table
        }
        try transaction.rely(on: table, at: stamp)
    }

    func isEmpty(_ prefix: Key, of table: Table) throws(SQLError) -> Bool {
        var scan = RangeScan(
            under: prefix, of: table, in: transaction, view: transaction.view(), firstPage: 1)
        while let page = try scan.nextPage() {
            if !page.isEmpty { return false }
        }
        return true
    }

    func storedKeys(under prefix: Key, of table: Table) throws(SQLError) -> Int64 {
        if transaction.buffer.isCleared(prefix) { return 0 }
        return try transaction.count(KeyRange(prefix: prefix), of: table, in: transaction.view())
    }

    /// Returns whether the commit itself can delete the keys with these prefixes.
    func reserveClearing(_ prefixes: [Key], of table: Table) throws(SQLError) -> Bool {
        var keys: Int64 = 0
        for prefix in prefixes {
            keys &+= try storedKeys(under: prefix, of: table)
            guard keys <= Limits.sqlKeysClearedAtOnce else { return false }
        }
        let total = transaction.migration.clearedKeys &+ keys
        guard total <= Limits.sqlKeysClearedPerCommit else { return false }
        transaction.migration.clearedKeys = total
        return true
    }

    /// Deletes the rows and index entries of a table that is dropped, or that has moved.
    func discardKeys(of table: Table) throws(SQLError) {
        try confirm(table)
        let prefixes = [table.rowPrefix, table.indexesPrefix]
        guard !transaction.buffer.entries.contains(.purge(table.rowPrefix)),
            try reserveClearing(prefixes, of: table)
        else { return try release(table.rowPrefix, in: table.schema) }
        for prefix in prefixes { try append(.clear(prefix)) }
        guard table.description.layout.storage != nil else { return }
        try append(.write(PrefixRecord(of: table.rowPrefix).key, nil))
    }

    private func checkColumns(of new: TableDescription) throws(SQLError) {
        let indexed = new.key + new.indexes.filter { !$0.clauses.isDeclared }.flatMap(\.columns)
        let primary = new.key + new.indexes.filter { $0.constraint == .primary }.flatMap(\.columns)
        for column in new.columns {
            if primary.contains(column.name), !column.isNotNull {
                throw SQLError(
                    .invalidTableDefinition, "column \(quoted(column.name)) is in a primary key")
            }
            if indexed.contains(column.name) {
                try Self.checkCanBeKey(column)
            }
        }
    }

    private static let invalidCatalog = SQLError(.internalError, "invalid list of columns")
}
