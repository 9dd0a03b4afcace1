/// Gives a stored index the entry format 2, for a `REINDEX` that allows writes.
///
/// Writers cannot maintain both formats under one prefix. So a large index gets a copy, which is
/// built in steps like any new index, and whose entries then replace those of the original.
package import Base

extension SchemaChange {
    /// Converts the index of a small table at once. Otherwise the table gets an unready index
    /// `copy`, unless an interrupted conversion has left it. The caller then commits, and calls
    /// `fill` and `replace`.
    package func convert(_ name: Bytes, through copy: Bytes, in table: Table) throws(SQLError)
        -> Table
    {
        try table.checkIsUsable()
        guard var index = table.description.index(named: name) else { throw .stale(table) }
        if let left = table.description.index(named: copy) {
            try check(left, canReplace: index)
            return table
        }
        guard try storedKeys(under: table.rowPrefix, of: table) > Limits.sqlKeysRewrittenAtOnce
        else { return try reindex(name, of: table) }
        (index.name, index.segment, index.constraint, index.isReady) = (copy, copy, nil, false)
        return try add(index, to: table)
    }

    package func replace(_ name: Bytes, by copy: Bytes, in table: Table) throws(SQLError) -> Table {
        var new = table.description
        guard let number = new.indexes.firstIndex(where: { $0.name == name }),
            var filled = new.index(named: copy)
        else { throw .stale(table) }
        try check(filled, canReplace: new.indexes[number])
        try transaction.lock(table, at: stamp)
        try deleteEntries(of: table.paths[number + 1], in: table)
        (filled.name, filled.constraint) = (name, new.indexes[number].constraint)
        filled.isReady = true
        new.indexes[number] = filled
        new.indexes.removeAll { $0.name == copy }
        return try publish(new, replacing: table)
    }

    private func check(
        _ copy: TableDescription.Index, canReplace index: TableDescription.Index
    ) throws(SQLError) {
        guard copy.columns == index.columns, copy.isUnique == index.isUnique,
            copy.clauses == index.clauses, copy.entryFormat == .second, !copy.isReady
        else {
            throw SQLError(
                .duplicateTable, "index \(quoted(copy.name)) is no copy of \(quoted(index.name))",
                hint: "Rename or drop the first of them, and repeat the REINDEX.")
        }
    }
}

extension TableDescription {
    fileprivate func index(named name: Bytes) -> Index? { indexes.first { $0.name == name } }
}
