/// What a transaction has read since its first strict lock; see `StrictLocks`.
///
/// History: (1) A locks a folder, and sees no files; (2) A releases it; (3) B shares the folder,
/// and commits a file; (4) A locks the unchanged folder again, and deletes it. Only the application
/// knows which rows a lock protects, so A repeats all these reads.
internal import Base

final class LockedReads {
    /// The stored rows of a range on which a statement depends.
    struct Selection {
        let range: KeyRange
        let table: Table
        let version: UInt64
        let query: RowQuery?
        /// The statement has ignored the rows whose columns have other values.
        let equalities: [Equality]
    }

    typealias Equality = (column: Int, value: SQLCell)

    private let cluster: Cluster
    private var keys: Set<Comparison> = []
    private var descriptions: [Key: Comparison] = [:]
    private var selections: [Selection] = []
    private var bytes = 0

    init(on cluster: Cluster) { self.cluster = cluster }

    private var isComplete: Bool { bytes <= Limits.sqlLockedReadBytes }

    func note(_ key: Key, is expectation: KeyDemand) {
        guard isComplete, key.bytes.count <= Limits.keyBytes,
            keys.insert(Comparison(key: key, expectation: expectation)).inserted
        else { return }
        bytes += key.bytes.count + Limits.sqlBytesPerEntry
    }

    /// A row without a version stems from the transaction's own buffer.
    func note(_ row: StoredRow?, at key: Key) {
        guard let row else { return note(key, is: .absent) }
        if let version = row.version { note(key, is: .version(version)) }
    }

    func note(_ selection: Selection) {
        guard isComplete else { return }
        selections.append(selection)
        let filtered = selection.query?.filters.flatMap(\.values) ?? []
        bytes += selection.range.byteCount + Limits.sqlBytesPerEntry
        for value in filtered + selection.equalities.map(\.value) {
            bytes += MemoryLayout<SQLCell>.stride
            if case .bytes(let text) = value { bytes += text.count }
        }
    }

    /// Throws a conflict unless all reads would have the same results now.
    func confirm() throws(SQLError) {
        guard isComplete else { throw .releasedLock(changing: nil) }
        let reader = SQLTransaction(cluster: cluster, isolation: .readCommitted)
        do throws(SQLError) {
            try reader.confirm((Array(keys) + descriptions.values).sorted { $0.key < $1.key })
        } catch  where error.state == .serializationFailure {
            throw .releasedLock(changing: error.shownKey)
        }
        let now = ReadView()
        var allowance = Limits.sqlRepeatedRows
        for selection in selections {
            var before = Rows(of: selection, in: reader, view: ReadView(at: selection.version))
            var after = Rows(of: selection, in: reader, view: now)
            while true {
                let (old, new) = try (before.next(&allowance), after.next(&allowance))
                guard let key = [old, new].compactMap(\.?.key).min() else { break }
                guard old?.key == new?.key, old?.value == new?.value else {
                    throw .releasedLock(changing: key)
                }
            }
        }
    }

    /// A migration may move the rows to other keys, and leave the old ones for a while.
    fileprivate func noteDescription(of table: Table) {
        guard descriptions[table.descriptionKey] == nil else { return }
        descriptions[table.descriptionKey] = table.comparison
    }

    /// The rows of a selection in one view.
    private struct Rows {
        private let selection: Selection
        private var scan: RangeScan
        private var page: ArraySlice<StoredRow> = []

        init(of selection: Selection, in reader: SQLTransaction, view: ReadView) {
            self.selection = selection
            scan = RangeScan(
                selection.range, under: selection.table.rowPrefix, of: nil, in: reader, view: view)
            scan.query = selection.query
        }

        mutating func next(_ allowance: inout Int) throws(SQLError) -> StoredRow? {
            while allowance >= 0 {
                while let row = page.popFirst() { if try isSelected(row) { return row } }
                guard let rows = try scan.nextPage() else { return nil }
                (page, allowance) = (rows[...], allowance - rows.count)
            }
            throw .releasedLock(changing: nil)
        }

        /// The result of a query may lack the compared columns.
        private func isSelected(_ row: StoredRow) throws(SQLError) -> Bool {
            let (table, equalities) = (selection.table, selection.equalities)
            guard scan.query == nil, !equalities.isEmpty else { return true }
            let cells = try table.decode(row, columns: equalities.map(\.column))
            return equalities.allSatisfy { column, value in
                let encoding = table.description.columns[column].encoding
                return encoding.segment(cells[column]) == encoding.segment(value)
            }
        }
    }
}

extension SQLTransaction {
    /// The record for a read of a table; nil if no strict lock can have protected that read.
    func lockedReads(of table: Table) -> LockedReads? {
        guard let locks, locks.isStrict, let stored = original(of: table) else { return nil }
        locks.reads?.noteDescription(of: stored)
        return locks.reads
    }

    /// Records a scan, a count or an aggregation for the checks of the commit.
    func noteRead(
        _ range: KeyRange, of table: Table, in view: ReadView, query: RowQuery?,
        equalities: [LockedReads.Equality] = []
    ) throws(SQLError) {
        noteRead(.count(range), of: table)
        // A query checks the description, which the cluster may not have yet.
        lockedReads(of: table)?.note(
            LockedReads.Selection(
                range: range, table: table, version: try fix(view),
                query: hasDefined(table) ? nil : query, equalities: equalities))
    }
}
