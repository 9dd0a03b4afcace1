/// DDL. A change is part of its transaction, like a write of rows, and returns the new table.
///
/// A change that depends on the rows watches their range, so it fails if another server writes one
/// meanwhile. No change commits its transaction.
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
        guard description.adopt(catalog: catalog) else { throw Self.invalidCatalog }
        return try create(description, in: schema)
    }

    private func create(_ description: TableDescription, in schema: Bytes) throws(SQLError) -> Table
    {
        let table = try Table(schema: schema, text: description.text)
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
        return table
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
            for at in new.foreignKeys.indices {
                new.foreignKeys[at].renameColumns(of: new.name, with: renamed)
            }
            for at in new.indexes.indices {
                new.indexes[at].columns = renamed(new.indexes[at].columns)
            }
        }
        let (before, after) = (table.description.columns, new.columns)
        let removed = before.map(\.name).filter { name in
            name != rename?.from && !after.contains { $0.name == name }
        }
        try checkColumns(of: table, becoming: new, removed: removed)
        for (index, path) in zip(new.indexes, table.indexes)
        where index.columns.contains(where: removed.contains) {
            try deleteEntries(of: path, in: table)
        }
        new.indexes.removeAll { $0.columns.contains(where: removed.contains) }
        // Old rows still have the members of a dropped column, which a new one must not inherit.
        let reused = new.dropped.filter { name in after.contains { $0.name == name } }
        new.dropped = new.dropped.filter { !reused.contains($0) } + removed
        if new.text == table.text {
            try confirm(table)
            return table
        }
        let result = try publish(new, replacing: table)
        if !reused.isEmpty || rename != nil { try editMembers(of: result, reused, rename) }
        return result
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

    /// Moves the rows, because the name of a table is the prefix of their keys.
    package func rename(_ old: Table, to name: Bytes) throws(SQLError) -> Table {
        try prepareRewrite(of: old)
        var description = old.description
        description.name = name
        for number in description.foreignKeys.indices {
            description.foreignKeys[number].renameTable(old.description.name, to: name)
        }
        let table = try create(description, in: old.schema)
        try transaction.forEach(under: old.rowPrefix, of: old, in: transaction.view()) {
            page throws(SQLError) in
            for row in page {
                let suffix = row.key.bytes.dropFirst(old.rowPrefix.bytes.count)
                try append(.write(Key(table.rowPrefix.bytes + suffix), row.value))
            }
        }
        try drop(old)
        return try reindex(nil, of: table)
    }

    /// Precedes a change that reads all rows and writes them anew.
    package func prepareRewrite(of table: Table) throws(SQLError) {
        try table.checkIsUsable()
        try watchRows(of: table)
        let rows = Limits.sqlKeysPerTransaction / table.paths.count
        guard try storedKeys(under: table.rowPrefix, of: table) > rows else { return }
        throw SQLError(
            .programLimitExceeded,
            "table \(quoted(table.description.name)) is too large to rewrite in one transaction",
            hint: "Create a new table or column, and fill it in several transactions.")
    }

    package func drop(_ table: Table) throws(SQLError) {
        try empty(table)
        try transaction.store(table, exists: false, at: stamp)
    }

    package func truncate(_ table: Table, restartsSequences: Bool) throws(SQLError) -> Table {
        try empty(table)
        var new = table.description
        new.isClearing = false
        if restartsSequences { new.generation = transaction.cluster.transport.uniqueName() }
        return new.text == table.text ? table : try publish(new, replacing: table)
    }

    /// Makes the commit fail if another transaction writes a row of the table from now on.
    package func watchRows(of table: Table) throws(SQLError) {
        guard !transaction.buffer.isCleared(table.rowPrefix) else { return }
        try append(.watch(table.rowPrefix, since: try transaction.fix(transaction.view())))
    }

    // MARK: Steps

    func append(_ entry: WriteBuffer.Entry) throws(SQLError) {
        try transaction.buffer.append(entry, at: stamp)
    }

    func publish(_ description: TableDescription, replacing old: Table) throws(SQLError) -> Table {
        let table = try Table(schema: old.schema, text: description.text)
        try confirm(old)
        try transaction.store(table, exists: true, at: stamp)
        return table
    }

    /// Fails now, and not only at the commit, if the table has another description in the cluster.
    private func confirm(_ table: Table) throws(SQLError) {
        if transaction.buffer.change(of: table.descriptionKey) == nil {
            _ = try transaction.askNewest([], [.get(table.descriptionKey)], of: table)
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

    /// Deletes rows and index entries.
    private func empty(_ table: Table) throws(SQLError) {
        let prefixes = [table.rowPrefix, table.indexesPrefix]
        let keys =
            try storedKeys(under: prefixes[0], of: table)
            &+ storedKeys(under: prefixes[1], of: table)
        try confirm(table)
        if keys > Limits.sqlKeysClearedAtOnce {
            try transaction.store(table, exists: true, at: stamp)
            try append(.purge(table.descriptionKey))
        }
        for prefix in prefixes { try append(.clear(prefix)) }
    }

    private func editMembers(
        of table: Table, _ removed: [Bytes], _ rename: (from: Bytes, to: Bytes)?
    ) throws(SQLError) {
        try watchRows(of: table)
        try transaction.forEach(under: table.rowPrefix, of: table, in: transaction.view()) {
            page throws(SQLError) in
            for row in page {
                var object = try table.object(of: row)
                object.members = object.members.compactMap { member in
                    let name = Bytes(member.name)
                    if let rename, name == rename.from { return (rename.to[...], member.value) }
                    return removed.contains(name) || name == rename?.to ? nil : member
                }
                let value = Bytes(object.json.text)
                if value != row.value { try append(.write(row.key, value)) }
            }
        }
    }

    private func checkColumns(
        of table: Table, becoming new: TableDescription, removed: [Bytes]
    ) throws(SQLError) {
        if let name = new.key.first(where: removed.contains) {
            throw SQLError(
                .featureNotSupported, "column \(quoted(name)) is part of the keys of the rows",
                hint: Self.copyHint)
        }
        let primary = new.key + new.indexes.filter { $0.constraint == .primary }.flatMap(\.columns)
        for column in new.columns {
            if primary.contains(column.name), !column.isNotNull {
                throw SQLError(
                    .invalidTableDefinition, "column \(quoted(column.name)) is in a primary key")
            }
            if (new.key + new.indexes.flatMap(\.columns)).contains(column.name) {
                try Self.checkCanBeKey(column)
            }
        }
    }

    static let copyHint = "Create a new table, and copy the rows with INSERT ... SELECT."
    private static let invalidCatalog = SQLError(.internalError, "invalid list of columns")
}
