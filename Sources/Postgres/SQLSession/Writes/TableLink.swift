/// A foreign key with one version of each of its tables, and the checks of single references.
///
/// The values of a reference are in the order of the key's columns. Both tables encode them alike.
package import Base

package final class TableLink: Equatable, Sendable {
    let key: ForeignKey
    let child: Table
    let parent: Table
    let parentPath: Table.Path
    /// The positions of the key's columns in the child.
    private let columns: [Int]
    /// The position in a reference of each column of `parentPath`.
    private let parentOrder: [Int]
    /// The child's best path, and the position in a reference of each of its first columns.
    private let search: (path: Int, order: [Int])

    package init(id: Bytes, child: Table, parent: Table) throws(SQLError) {
        try child.checkIsUsable()
        try parent.checkIsUsable()
        let mismatch = SQLError(
            .objectNotInPrerequisiteState,
            "tables \(quoted(child.description.name)) and \(quoted(parent.description.name)) "
                + "disagree about a foreign key",
            hint: "Run CALL martlet.refresh(). If this error persists, drop the key and add it.")
        guard let key = child.description.foreignKeys.first(where: { $0.id == id }),
            parent.description.foreignKeys.contains(where: key.agrees),
            let path = parent.paths.first(where: { $0.name == key.parentKey && $0.isKey })
        else { throw mismatch }
        (self.key, self.child, self.parent, parentPath) = (key, child, parent, path)
        columns = key.columns.compactMap(child.position)
        parentOrder = path.columns.compactMap {
            key.parentColumns.firstIndex(of: parent.description.columns[$0].name)
        }
        let counts = [columns.count, parentOrder.count, path.columns.count]
        guard counts.allSatisfy({ $0 == key.columns.count }) else { throw mismatch }
        search = Self.choosePath(of: child, for: columns)
    }

    package static func == (left: TableLink, right: TableLink) -> Bool { left === right }

    /// The key that exists as long as the parent does: its row key, or its index entry.
    package func parentKey(_ values: [SQLCell]) -> Key {
        parent.key(parentPath, leading: parentOrder.map { values[$0] })
    }

    var refersToIndex: Bool { parentPath.prefix != parent.rowPrefix }

    func isParent(_ row: StoredRow, of key: Key) throws(SQLError) -> Bool {
        try key == (refersToIndex ? parent.entry(in: parentPath, of: row) : row.key)
    }

    /// Whether a search reads only the children of the given parents.
    var isIndexed: Bool { search.order.count >= Set(columns).count }

    func values(of row: StoredRow) throws(SQLError) -> [SQLCell] {
        let cells = try child.decode(row, columns: columns)
        return columns.map { cells[$0] }
    }

    /// A child with one of the references, and the ranges in which any new one changes a key.
    func findChild(
        of references: [[SQLCell]], in reader: SQLTransaction, view: ReadView
    ) throws(SQLError) -> (row: StoredRow?, ranges: Set<KeyRange>) {
        let scan = try RowScan(child, path: search.path, in: reader, view: view, before: .max)
        for values in references { scan.select(search.order.map { values[$0] }) }
        for (position, column) in columns.enumerated()
        where !search.order.contains(position)
            && child.description.columns[column].comparableType != nil
        {
            let values = references.map { $0[position] }
            scan.add(Filter(column: column, operation: "in", values: values), needing: nil)
        }
        let (ranges, wanted) = (scan.selectedRanges, Set(references.map(parentKey)))
        while let row = try scan.next() {
            if wanted.contains(parentKey(try values(of: row))) { return (row, ranges) }
        }
        return (nil, ranges)
    }

    private static func choosePath(of table: Table, for columns: [Int]) -> (Int, [Int]) {
        var best = (path: 0, order: [Int]())
        for (number, path) in table.paths.enumerated()
        where path.isReady && !path.clauses.isPartial {
            // An entry has to move with each column of the key. A unique index may omit NULLs.
            let hasAllChildren = path.columns.allSatisfy {
                !path.omitsNulls || columns.contains($0) || table.description.columns[$0].isNotNull
            }
            guard number == 0 || (hasAllChildren && columns.allSatisfy(path.columns.contains))
            else { continue }
            let order = path.columns.prefix(while: columns.contains)
                .compactMap { columns.firstIndex(of: $0) }
            if order.count > best.order.count { best = (number, order) }
        }
        return best
    }
}

/// What a transaction remembers between its checks of references.
struct LinkMemory {
    /// A version before the first removal of a parent, by the id of the foreign key.
    var firstRemovals: [Bytes: UInt64] = [:]
    /// The parents of the rows in the buffer at one of its revisions, by the id of the foreign key.
    var written: [Bytes: (revision: Int, parents: Set<Key>)] = [:]
}

extension SQLTransaction {
    package typealias Parents = (link: TableLink, keys: [Key])

    /// When the removal of a parent's key is checked.
    package enum RemovalCheck: Sendable {
        /// An action is about to change the children, so only the commit searches for them.
        case beforeAction
        case afterAction
        case noAction
        /// Children are refused even if another parent has taken the key.
        case restrict
    }

    /// Checks a reference that the transaction has written. It holds if its parent exists, or if
    /// the transaction has changed or deleted the row again.
    package func checkReference(
        _ values: [SQLCell], in link: TableLink, at stamp: Stamp
    ) throws(SQLError) -> Bool {
        let key = link.parentKey(values)
        let exists = isUnknownParent(key) ? try lockParent(key, in: link) : nil
        if exists == true { try buffer.append(.parent(link, key), at: stamp) }
        if exists != false, try holdParent(key, in: link, at: stamp) { return true }
        if isUnknownParent(key) { lockedReads(of: link.parent)?.note(key, is: .absent) }
        if links.written[link.key.id]?.revision != buffer.revision {
            var parents = Set<Key>()
            let rows = buffer.changes(in: KeyRange(prefix: link.child.rowPrefix), before: .max)
            for case (let key, let value?) in rows {
                let row = StoredRow(key: key, value: value, version: nil)
                parents.insert(link.parentKey(try link.values(of: row)))
            }
            links.written[link.key.id] = (buffer.revision, parents)
        }
        return links.written[link.key.id]?.parents.contains(key) == false
    }

    /// Locks and finds the parents of many references, so that their checks need no requests. It
    /// stops at a parent that is missing or needs a wait, and leaves the rest to these checks.
    ///
    /// History with two foreign keys: (1) A locks all parents of the first; (2) its first row waits
    /// for B in the second; (3) B locks the parent of a later row. So A then keeps none of them.
    package func hold(_ parents: [Parents], at stamp: Stamp) throws(SQLError) {
        let groups = parents.compactMap { link, keys -> Parents? in
            var seen = Set<Key>()
            let unknown = keys.filter { isUnknownParent($0) && seen.insert($0).inserted }
            return unknown.isEmpty ? nil : (link, unknown)
        }
        guard groups.contains(where: { $0.keys.count > 1 }) else { return }
        let start = locks?.mark()
        var counts: [(passed: Int, found: Int)] = []
        for (link, keys) in groups {
            counts.append(try lockParents(keys, in: link))
            if groups.count > 1, counts.last?.passed != keys.count, let locks, let start {
                return try locks.release(parents: groups.flatMap(\.keys), since: start)
            }
        }
        for ((link, keys), (passed, found)) in zip(groups, counts) {
            for key in keys[..<found] where !buffer.parents.contains(key) {
                try buffer.append(.parent(link, key), at: stamp)
            }
            try holdExisting(keys[found..<passed].filter(isUnknownParent), in: link, at: stamp)
        }
    }

    /// Makes the commit depend on these parents, up to the first that is missing.
    private func holdExisting(_ keys: [Key], in link: TableLink, at stamp: Stamp) throws(SQLError) {
        guard !keys.isEmpty else { return }
        let missing: Int?
        if isolation == .readCommitted {
            let exist = keys.map { Comparison(key: $0, expectation: .present) }
            missing = try askNewest(exist, [], of: link.parent).failure
        } else {
            missing = try firstMissing(of: keys, in: link.parent)
        }
        for key in keys.prefix(missing ?? keys.count) {
            try buffer.append(.parent(link, key), at: stamp)
        }
    }

    private func isUnknownParent(_ key: Key) -> Bool {
        key.bytes.count <= Limits.keyBytes && buffer.change(of: key) == nil
            && !buffer.parents.contains(key)
    }

    /// Reads a few rows at a time, because they may be large.
    private func firstMissing(of keys: [Key], in table: Table) throws(SQLError) -> Int? {
        for start in stride(from: 0, to: keys.count, by: Limits.sqlLookupsAtOnce) {
            let part = Array(keys[start...].prefix(Limits.sqlLookupsAtOnce))
            let rows = try reader().get(part, of: table, in: view(), before: .max)
            if let position = rows.firstIndex(of: nil) { return start + position }
        }
        return nil
    }

    /// Checks that a key which the transaction has taken from a parent has no children. As in
    /// PostgreSQL, it searches the newest rows at every isolation level.
    package func checkRemoval(
        _ values: [SQLCell], in link: TableLink, _ check: RemovalCheck, at stamp: Stamp
    ) throws(SQLError) -> Bool {
        // Another parent may have taken the key, and a change from 1.0 to 1.00 keeps it.
        let remains = try holdParent(link.parentKey(values), in: link, at: stamp)
        if remains, check != .restrict { return true }
        let since =
            if let known = links.firstRemovals[link.key.id] { known } else { try fix(view()) }
        links.firstRemovals[link.key.id] = since
        if !remains, check != .afterAction, !buffer.isCleared(link.child.rowPrefix) {
            try buffer.append(.removal(link, values, since: since), at: stamp)
        }
        guard check != .beforeAction,
            let row = try link.findChild(of: [values], in: reader(), view: ReadView()).row
        else { return true }
        // The action has not seen this child, and will change it if the transaction is repeated.
        if check == .afterAction, row.version ?? 0 > since { throw .conflict(on: row.key) }
        lockedReads(of: link.child)?.note(row, at: row.key)
        return false
    }

    /// A transaction with the same writes, whose reads the commit does not validate.
    func reader() -> SQLTransaction {
        let reader = SQLTransaction(cluster: cluster, isolation: .readCommitted)
        reader.buffer = buffer
        return reader
    }

    /// Returns whether a parent exists, and makes the commit depend on that.
    private func holdParent(
        _ key: Key, in link: TableLink, at stamp: Stamp
    ) throws(SQLError) -> Bool {
        if let change = buffer.change(of: key) { return change.value != nil }
        if buffer.parents.contains(key) { return true }
        let row =
            canReadLatest(key, of: link.parent)
            ? try latest(key, of: link.parent, isWritten: true)
            : try reader().get([key], of: link.parent, in: view(), before: .max)[0]
        if row != nil {
            try buffer.append(.parent(link, key), at: stamp)
        } else if key.bytes.count <= Limits.keyBytes {
            noteRead(.get(key), of: link.parent)
        }
        return row != nil
    }
}
