/// Scans of rows, by their keys or through an index.
internal import Base
internal import JSONBytes

/// Stored keys that one request has read for many scans of a nested loop. They have the version of
/// the view, so a scan gets the same result with or without them.
package struct ReadAhead {
    let isReverse: Bool
    var rows: [Key: StoredRow?] = [:]
    var pages: [KeyRange: StoredPage] = [:]
    fileprivate var bytes = 0
}

/// The rows that conditions on the first columns of a path select.
package final class RowScan {
    /// What the statement does beside this scan.
    package enum Company: Equatable, Sendable {
        case otherReads, nothing
        case lockOfItsRows(RowLocks.Mode)
    }

    package var company = Company.otherReads
    /// The order of the rows, if it is not that of their keys.
    package var order: KeyOrder?
    private var source: ScanSource
    private let isReverse: Bool
    private let firstPage: Int
    private let record: UnlockedReads.Scan?
    /// What remains to be read. After `start`, the next key is last.
    private var keys: [Key] = []
    private var ranges: [KeyRange] = []
    /// The segments that all keys of the last selection begin with.
    private var stem: Bytes
    private var isStarted = false
    private var query: RowQuery
    private var current: RangeSetScan?
    private var sorted: OrderedScan?
    /// Entries whose rows have not been read, and rows that have not been returned.
    private var entries: ArraySlice<StoredRow> = []
    private var rows: ArraySlice<StoredRow> = []

    /// - Parameter limit: how many rows the query probably needs.
    package init(
        _ table: Table, path: Int, in transaction: SQLTransaction, view: ReadView,
        before command: UInt32, isReverse: Bool = false, limit: Int? = nil
    ) throws(SQLError) {
        try table.checkIsUsable()
        guard table.paths.indices.contains(path) else { throw .stale(table) }
        record = try transaction.noteScan(of: table, path: path, in: view, before: command)
        source = ScanSource(
            table: table, path: table.paths[path], transaction: transaction, view: view,
            command: command)
        self.isReverse = isReverse
        firstPage = limit ?? Limits.sqlFirstPageEntries
        query = RowQuery(table: table)
        stem = source.path.prefix.bytes
    }

    package var table: Table { source.table }
    private var path: Table.Path { source.path }
    private var transaction: SQLTransaction { source.transaction }
    private var view: ReadView { source.view }
    private var command: UInt32 { source.command }

    /// Adds the rows whose first columns have these values.
    package func select(_ values: [SQLCell]) {
        select(where: values.enumerated().map { KeyCondition($0, .equal, [[$1]]) })
    }

    /// Adds the rows of a `KeySelection`.
    package func select(where conditions: [KeyCondition], unordered: UInt32 = 0) {
        let selection = KeySelection(conditions, on: path, of: table, unordered: unordered)
        keys += selection.keys
        ranges += selection.ranges
        stem = selection.stem
    }

    func select(ranges more: Set<KeyRange>) { ranges += more }

    /// Names columns on which the result of the statement depends.
    package func noteUse(of columns: [Int]) { record?.columns.formUnion(columns) }

    /// Notes that the caller ignores the rows with another value in a column.
    package func noteEquality(of column: Int, to value: SQLCell) {
        if !isIndex { source.equalities.append((column, value)) }
    }

    /// Lets the nodes skip rows. Others that fail the filter may still be returned. Call it after
    /// `select`.
    /// - Parameter columns: all that is needed of a row, or nil for its whole value and version.
    package func add(_ filter: Filter, needing columns: [Int]?) {
        if filter.selectsNothing { (keys, ranges) = ([], []) }
        noteUse(of: [filter.column])
        query.filters.append(filter)
        query.columns = columns
    }

    /// Aggregates the selected rows that pass the filters; nil if the caller has to do that.
    package func groups(_ outputs: [Aggregate]) throws(SQLError) -> [[SQLCell]]? {
        guard !isIndex, keys.isEmpty, ranges.count == 1, !source.isCleared,
            transaction.buffer.changes(in: ranges[0], before: command).isEmpty
        else { return nil }
        let inputs = RowQuery(
            table: table, filters: query.filters, columns: outputs.compactMap(\.column))
        try transaction.noteRead(ranges[0], of: table, in: view, query: inputs)
        noteUse(of: outputs.compactMap(\.column))
        record?.add(selectedRanges)
        return try query.groups(outputs, of: ranges[0], in: transaction, view: view)
    }

    /// The keys of the path that `select` has chosen, until the first row is read.
    var selectedRanges: Set<KeyRange> {
        Set(ranges + keys.map { KeyRange(start: $0, end: $0.nextStorable) })
    }

    /// The key, if the scan is a lookup of one row by its key.
    private var onlyRowKey: Key? { !isIndex && ranges.isEmpty && keys.count == 1 ? keys[0] : nil }

    package func next() throws(SQLError) -> StoredRow? {
        if !isStarted, company != .otherReads, !view.hasVersion, let key = onlyRowKey,
            transaction.canReadLatest(key, of: table)
        {
            (keys, isStarted) = ([], true)
            let row =
                if case .lockOfItsRows(let mode) = company {
                    try transaction.latest(key, of: table, for: mode)
                } else {
                    try transaction.latest(key, of: table, isWritten: false)
                }
            transaction.lockedReads(of: table)?.note(row, at: key)
            return row
        }
        start()
        while rows.isEmpty {
            if entries.isEmpty {
                guard let page = try nextPage() else { return nil }
                if isIndex { entries = page[...] } else { rows = page[...] }
            } else {
                try readRowsOfEntries()
            }
        }
        return rows.popFirst()
    }

    /// The number of selected rows. The cluster counts the ranges that the transaction has
    /// not changed.
    package func count() throws(SQLError) -> Int64 {
        start()
        var total: Int64 = 0
        if !isIndex, !source.isCleared {
            let stored = ranges.filter {
                source.ahead?.pages[$0]?.hasMore != false
                    && transaction.buffer.changes(in: $0, before: command).isEmpty
            }
            for part in stored.inParts {
                let results = try transaction.batch(part.map(Read.count), of: table, in: view)
                for (range, result) in zip(part, results) {
                    if let count = result?["count"].flatMap({ $0.integer }) {
                        total &+= count
                    } else {
                        total &+= try transaction.count(range, of: table, in: view)
                    }
                    try transaction.noteRead(
                        range, of: table, in: view, query: RowQuery(table: table))
                }
            }
            ranges.removeAll(where: Set(stored).contains)
        }
        while try next() != nil { total &+= 1 }
        return total
    }

    /// Reads the beginning of everything that was selected, for later scans with one selection.
    package func readAhead() throws(SQLError) {
        var ahead = ReadAhead(isReverse: isReverse)
        var found: [StoredRow] = []
        func keep(_ rows: [StoredRow]) {
            if isIndex { found += rows }
            for row in rows { ahead.bytes += row.key.bytes.count + row.value.count }
            ahead.bytes += rows.count * Limits.sqlBytesPerEntry
        }
        func read(_ keys: [Key]) throws(SQLError) {
            for part in keys.distinct.inParts where ahead.bytes < Limits.sqlReadAheadBytes {
                let stored = try transaction.stored(part, of: table, in: view)
                for (key, row) in zip(part, stored) { ahead.rows[key] = .some(row) }
                ahead.bytes += part.reduce(0) { $0 + $1.bytes.count }
                keep(stored.compactMap { $0 })
            }
        }
        guard !source.isCleared else { return }
        // Half of the room remains for the rows of the entries.
        for part in ranges.distinct.inParts where ahead.bytes < Limits.sqlReadAheadBytes / 2 {
            let pages = try source.pages(of: part, limit: firstPage, isReverse: isReverse)
            for case (let range, let page?) in zip(part, pages) {
                ahead.pages[range] = page
                keep(page.rows)
            }
        }
        try read(keys)
        try read(found.filter(refersToRow).map { Key($0.value) })
        (keys, ranges, source.ahead) = ([], [], ahead)
    }

    /// Takes over what another scan of the same path and view has read ahead.
    package func follow(_ leader: RowScan) { source.ahead = leader.source.ahead }

    private var isIndex: Bool { path.prefix != table.rowPrefix }

    private func refersToRow(_ entry: StoredRow) -> Bool {
        entry.value.starts(with: table.rowPrefix.bytes) && entry.value.count <= Limits.keyBytes
    }

    private func start() {
        guard !isStarted else { return }
        isStarted = true
        record?.add(selectedRanges)
        if keys.count > 1 {
            keys = Set(keys).sorted { isReverse ? $0 < $1 : $1 < $0 }
            if let order { keys = order.sorted(keys, under: path.prefix).reversed() }
        }
        ranges = ranges.merged
    }

    private func nextPage() throws(SQLError) -> [StoredRow]? {
        if !keys.isEmpty {
            let part = Array(keys.suffix(Limits.sqlLookupsAtOnce).reversed())
            keys.removeLast(part.count)
            return try source.get(part).compactMap { $0 }
        }
        if let page = try current?.nextPage() {
            guard current?.isPageFiltered == true, query.columns == nil else { return page }
            keys = page.reversed().map(\.key)
            return []
        }
        if let page = try sorted?.nextPage() { return page }
        guard !ranges.isEmpty else { return nil }
        if let order {
            sorted = OrderedScan(ranges, stem: stem, from: source, in: order, firstPage: firstPage)
        } else {
            current = RangeSetScan(ranges, from: source, isReverse: isReverse, firstPage: firstPage)
            if !query.filters.isEmpty, !isIndex, !isReverse { current?.query = query }
        }
        ranges = []
        return []
    }

    /// An entry that a write through HTTP has made obsolete is skipped.
    private func readRowsOfEntries() throws(SQLError) {
        let part = entries.prefix(Limits.sqlLookupsAtOnce).filter(refersToRow)
        entries = entries.dropFirst(Limits.sqlLookupsAtOnce)
        let found = try source.get(part.map { Key($0.value) })
        for case (let entry, let row?) in zip(part, found) {
            if try table.entry(in: path, of: row) == entry.key { rows.append(row) }
        }
    }
}

extension Array {
    /// The elements in groups that one request reads.
    var inParts: [[Element]] {
        stride(from: 0, to: count, by: Limits.sqlLookupsAtOnce).map {
            Array(self[$0...].prefix(Limits.sqlLookupsAtOnce))
        }
    }
}

extension Array where Element: Hashable {
    fileprivate var distinct: [Element] {
        var seen: Set<Element> = []
        return filter { seen.insert($0).inserted }
    }
}

extension SQLTransaction {
    /// The number of stored keys in a range.
    func count(_ range: KeyRange, of table: Table?, in view: ReadView) throws(SQLError) -> Int64 {
        let result = try read(.count(range), of: table, in: view)
        guard let count = result["count"].flatMap({ $0.integer }) else {
            throw .unexpectedResponse("no count")
        }
        return count
    }

    /// Visits all keys with a prefix as they are after the last write.
    func forEach(
        under prefix: Key, of table: Table?, in view: ReadView,
        _ visit: ([StoredRow]) throws(SQLError) -> Void
    ) throws(SQLError) {
        var scan = RangeScan(under: prefix, of: table, in: self, view: view)
        while let page = try scan.nextPage() { try visit(page) }
    }
}

extension Table {
    func checkIsUsable() throws(SQLError) {
        guard description.isClearing else { return }
        var error = SQLError(
            .objectNotInPrerequisiteState, "table \(quoted(description.name)) is being emptied",
            hint: "Run CALL martlet.refresh() after the DROP or TRUNCATE has ended. "
                + "If that statement was interrupted, repeat it.")
        error.staleTable = self
        throw error
    }
}
