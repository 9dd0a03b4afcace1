/// What a transaction has read from tables before it locked them.
///
/// History: (1) A copies a table without a lock; (2) B inserts a row; (3) A drops the table.
/// So a transaction that stores rows, and destroys values that it has read in this way, repeats
/// these reads before its commit. It fails only if they now find other values.
internal import Base

struct UnlockedReads {
    /// A scan, or several in one view. It fills in its ranges when it starts.
    final class Scan {
        let table: Table
        let view: ReadView
        var columns: Set<Int> = []
        /// nil for the whole table.
        fileprivate var selection: (path: Int, ranges: Set<KeyRange>)?

        fileprivate init(of table: Table, path: Int, in view: ReadView) {
            (self.table, self.view, selection) = (table, view, (path, []))
        }

        func add(_ ranges: Set<KeyRange>) {
            selection?.ranges.formUnion(ranges)
            if selection?.ranges.count ?? 0 > Limits.sqlUnlockedRanges { selection = nil }
        }
    }

    /// A scan whose table was dropped or truncated, or else has lost some of the scanned columns.
    fileprivate typealias Loss = (scan: Scan, columns: Set<Int>?, subtransaction: UInt32)

    /// Whether the transaction has run a statement that stores rows.
    fileprivate var mayHaveCopies = false
    /// The scans by the identities of their tables, which outlast a rename.
    fileprivate var scans: [Bytes: [Scan]] = [:]
    fileprivate var losses: [Loss] = []

    mutating func begin(_ table: Table, path: Int, in view: ReadView) -> Scan {
        if let last = scans[table.identity]?.last, last.table === table {
            if last.view === view, last.selection?.path ?? path == path { return last }
            if scans[table.identity]?.count ?? 0 >= Limits.sqlUnlockedScans {
                guard last.view.hasVersion else {
                    // The lookup of a single row chooses no version.
                    scans[table.identity]?.removeAll { !$0.view.hasVersion }
                    return begin(table, path: path, in: view)
                }
                last.selection = nil
                return last
            }
        }
        let scan = Scan(of: table, path: path, in: view)
        scans[table.identity, default: []].append(scan)
        return scan
    }

    mutating func rollBack(subtransaction: UInt32) {
        losses.removeAll { $0.subtransaction >= subtransaction }
    }

    /// The rows of a committed part of a `COPY` would count as those of another transaction.
    mutating func forgetTables(writtenBy part: WriteBuffer) {
        scans = scans.filter {
            !$1.prefix(1).contains { part.hasWrites(under: $0.table.rowPrefix) }
        }
        losses.removeAll { part.hasWrites(under: $0.scan.table.rowPrefix) }
    }
}

extension Table {
    fileprivate var identity: Bytes { description.id ?? description.generation }

    fileprivate func id(ofColumn name: Bytes) -> Bytes { description.columnIDs?[name] ?? name }
}

extension SchemaChange {
    /// Notes that the transaction destroys some columns of a locked table, or all its rows.
    func noteLoss(of names: [Bytes]? = nil, in table: Table) throws(SQLError) {
        let ids = names?.map(table.id(ofColumn:))
        for scan in transaction.unlockedReads.scans[table.identity] ?? [] where scan.view.hasVersion
        {
            let old = scan.table.description.columns.map { scan.table.id(ofColumn: $0.name) }
            let columns = ids.map { ids in scan.columns.filter { ids.contains(old[$0]) } }
            guard columns?.isEmpty != true else { continue }
            transaction.migration.keep(try transaction.fix(scan.view), of: scan.table)
            transaction.unlockedReads.losses.append((scan, columns, stamp.subtransaction))
        }
    }
}

extension SQLTransaction {
    /// Call this even if the statement finds no row to store, because its source may get one.
    package func noteStoringStatement() { unlockedReads.mayHaveCopies = true }

    /// Throws a conflict if the commit would destroy a value that its copy has missed.
    func confirmUnlockedReads() throws(SQLError) {
        guard unlockedReads.mayHaveCopies else { return }
        let (reader, now) = (
            SQLTransaction(cluster: cluster, isolation: .readCommitted), ReadView()
        )
        for loss in unlockedReads.losses {
            let table = loss.scan.table
            migration.watch(table, since: try fix(now))
            guard try reader.hasChanges(under: table.rowPrefix, since: fix(loss.scan.view)),
                let key = try reader.firstDifference(for: loss, in: now)
            else { continue }
            throw conflict(on: [key])
        }
    }

    private func firstDifference(
        for loss: UnlockedReads.Loss, in now: ReadView
    ) throws(SQLError) -> Key? {
        let (table, selection) = (loss.scan.table, loss.scan.selection)
        let columns = (loss.columns ?? loss.scan.columns).sorted()
        func open(in view: ReadView) throws(SQLError) -> RowScan {
            let rows = try RowScan(
                table, path: selection?.path ?? 0, in: self, view: view, before: .max)
            rows.select(ranges: selection?.ranges ?? [KeyRange(prefix: table.rowPrefix)])
            return rows
        }
        func next(_ rows: RowScan) throws(SQLError) -> (key: Key, cells: [SQLCell])? {
            while let row = try rows.next() {
                let all = try table.decode(row, columns: columns)
                let cells = columns.map { all[$0] }
                // A row without a value loses nothing with its column.
                if loss.columns == nil || cells.contains(where: { $0 != .null }) {
                    return (row.key, cells)
                }
            }
            return nil
        }
        let (before, after) = try (open(in: loss.scan.view), open(in: now))
        while let old = try next(before) {
            guard let new = try next(after) else { return old.key }
            if old != new { return min(old.key, new.key) }
        }
        return try next(after)?.key
    }
}
