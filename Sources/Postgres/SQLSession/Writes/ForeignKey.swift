/// An enforced foreign key; see docs/dev/foreign-keys.md.
///
/// The descriptions of both tables contain it, so a server that does not know it can write neither.
package import Base
internal import JSONBytes

package struct ForeignKey: Equatable, Sendable {
    /// The raw values are PostgreSQL's letters.
    package enum Action: String, Sendable {
        case noAction = "a"
        case restrict = "r"
        case cascade = "c"
        case setNull = "n"
        case setDefault = "d"
    }

    /// Random. It stays when the key or one of its tables is renamed.
    package var id = Bytes()
    package var name = Bytes()
    package var child = Bytes()
    package var columns: [Bytes] = []
    package var parent = Bytes()
    package var parentColumns: [Bytes] = []
    /// The name of the parent's row key or unique index. Its columns may have another order.
    package var parentKey = Bytes()
    package var onUpdate = Action.noAction
    package var onDelete = Action.noAction
    /// The columns that a deletion sets to NULL or to their defaults. An empty list means all.
    package var setColumns: [Bytes] = []
    /// True for MATCH FULL.
    package var isFull = false
    package var isDeferrable = false
    package var isDeferred = false
    /// False while rows that are older than the key may lack their parents. Only the child stores
    /// this, so that a validation does not lock the parent.
    package var isValid = false

    package init() {}

    init?(_ json: JSON) {
        guard let object = json.object, let id = object["id"]?.string,
            let name = object["name"]?.string, let child = object["child"]?.string,
            let columns = object["columns"]?.strings, let parent = object["parent"]?.string,
            let parentColumns = object["parent_columns"]?.strings,
            let parentKey = object["parent_key"]?.string,
            let onUpdate: Action = object["on_update"]?.word(),
            let onDelete: Action = object["on_delete"]?.word(),
            let setColumns = object["set_columns"].map(\.strings) ?? [],
            (1...Limits.sqlForeignKeyColumns).contains(columns.count),
            columns.count == parentColumns.count, setColumns.count <= columns.count,
            setColumns.allSatisfy(columns.contains)
        else { return nil }
        (self.id, self.name, self.child, self.columns) = (id, name, child, columns)
        (self.parent, self.parentColumns, self.parentKey) = (parent, parentColumns, parentKey)
        (self.onUpdate, self.onDelete, self.setColumns) = (onUpdate, onDelete, setColumns)
        isFull = object["full"]?.bool == true
        isDeferrable = object["deferrable"]?.bool == true
        isDeferred = object["deferred"]?.bool == true
        isValid = object["valid"]?.bool == true
    }

    /// Every read of a table sends or receives its description, so defaults are left out.
    var json: JSON {
        var object = JSONMembers()
        object.add("id", JSON(string: id))
        object.add("name", JSON(string: name))
        object.add("child", JSON(string: child))
        object.add("columns", JSON(strings: columns))
        object.add("parent", JSON(string: parent))
        object.add("parent_columns", JSON(strings: parentColumns))
        object.add("parent_key", JSON(string: parentKey))
        object.add("on_update", JSON(string: onUpdate.rawValue))
        object.add("on_delete", JSON(string: onDelete.rawValue))
        if !setColumns.isEmpty { object.add("set_columns", JSON(strings: setColumns)) }
        if isFull { object.add("full", JSON(literal: true)) }
        if isDeferrable { object.add("deferrable", JSON(literal: true)) }
        if isDeferred { object.add("deferred", JSON(literal: true)) }
        if isValid { object.add("valid", JSON(literal: true)) }
        return object.json
    }

    /// Whether the parts that both tables store are equal.
    package func agrees(with other: ForeignKey) -> Bool {
        var copy = other
        copy.isValid = isValid
        return copy == self
    }

    mutating func renameColumns(of table: Bytes, with renamed: ([Bytes]) -> [Bytes]) {
        if child == table { (columns, setColumns) = (renamed(columns), renamed(setColumns)) }
        if parent == table { parentColumns = renamed(parentColumns) }
    }

    mutating func renameTable(_ table: Bytes, to name: Bytes) {
        if child == table { child = name }
        if parent == table { parent = name }
    }
}

/// These change one description. The caller makes the same change to the key's other table.
extension SchemaChange {
    /// Adds or replaces a key. A new one gets its id, and replaces an unenforced key of its name.
    package func put(_ given: ForeignKey, in table: Table) throws(SQLError) -> Table {
        try table.checkIsUsable()
        var (key, new) = (given, table.description)
        if key.id.isEmpty { key.id = transaction.cluster.transport.uniqueName() }
        if key.child == new.name { new.unenforcedKeys.removeAll { $0 == key.name } }
        key.isValid = key.isValid && key.child == new.name
        let onlyValidates = new.foreignKeys.contains(where: key.agrees)
        if let position = new.foreignKeys.firstIndex(where: { $0.id == key.id }) {
            key.isValid = key.isValid || new.foreignKeys[position].isValid
            new.foreignKeys[position] = key
        } else {
            new.foreignKeys.append(key)
        }
        return try publish(new, replacing: table, allowsWrites: onlyValidates)
    }

    package func dropForeignKey(id: Bytes, from table: Table) throws(SQLError) -> Table {
        var new = table.description
        new.foreignKeys.removeAll { $0.id == id }
        return try publish(new, replacing: table)
    }

    package func addUnenforcedKey(_ name: Bytes, to table: Table) throws(SQLError) -> Table {
        var new = table.description
        if !new.unenforcedKeys.contains(name) { new.unenforcedKeys.append(name) }
        return try publish(new, replacing: table)
    }

    package func dropUnenforcedKey(_ name: Bytes, from table: Table) throws(SQLError) -> Table {
        var new = table.description
        new.unenforcedKeys.removeAll { $0 == name }
        return try publish(new, replacing: table)
    }

    /// The values of the first child that violates a key, or nil.
    /// - Parameter isRewritten: the transaction has changed the key's values without checks.
    package func findOrphan(in link: TableLink, isRewritten: Bool) throws(SQLError) -> [SQLCell]? {
        // Other servers already obey a committed key, so they may write during its validation.
        let isExposed = isRewritten || transaction.hasDefined(link.child)
        if isExposed {
            try watchRows(of: link.child)
            if try !isEmpty(link.child.rowPrefix, of: link.child) { try lease(link.parent) }
        }
        let view = transaction.view()
        var scan = RangeScan(
            under: link.child.rowPrefix, of: link.child, in: transaction, view: view)
        var hasReferences = false
        while let page = try scan.nextPage() {
            var (seen, references) = (Set<Key>(), [[SQLCell]]())
            for row in page {
                let values = try link.values(of: row)
                let nulls = values.count { $0 == .null }
                guard nulls == 0 || (link.key.isFull && nulls < values.count) else { continue }
                if seen.insert(link.parentKey(values)).inserted { references.append(values) }
            }
            // No key of a parent has a NULL, so a mix of NULLs and values is not found either.
            let parents = try transaction.get(
                references.map(link.parentKey), of: link.parent, in: view, before: .max)
            if let missing = parents.firstIndex(of: nil) { return references[missing] }
            hasReferences = hasReferences || !references.isEmpty
        }
        if isExposed, hasReferences, !transaction.buffer.isCleared(link.parentPath.prefix) {
            try append(.watch(link.parentPath.prefix, since: try transaction.fix(view)))
        }
        return nil
    }
}
