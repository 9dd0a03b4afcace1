/// Scans: the stored keys of a view, merged with the writes of the transaction's earlier commands.
internal import Base

/// Reads one range page by page.
struct RangeScan {
    private let transaction: SQLTransaction
    private let table: Table?
    private let view: ReadView
    private let command: UInt32
    private let isReverse: Bool
    private let isCleared: Bool
    private var rest: KeyRange?
    private var limit: Int
    /// Lets the nodes leave out rows and columns, until they refuse it once.
    var query: RowQuery?
    var equalities: [LockedReads.Equality] = []

    /// - Parameter prefix: the rows or the index that contain the range.
    init(
        _ range: KeyRange? = nil, under prefix: Key, of table: Table?,
        in transaction: SQLTransaction, view: ReadView, before command: UInt32 = .max,
        isReverse: Bool = false, firstPage: Int = Limits.sqlFirstPageEntries
    ) {
        self.transaction = transaction
        self.table = table
        self.view = view
        self.command = command
        self.isReverse = isReverse
        isCleared = transaction.buffer.isCleared(prefix, before: command)
        rest = range ?? KeyRange(prefix: prefix)
        limit = max(1, min(firstPage, Limits.entriesPerPage))
    }

    var hasEnded: Bool { rest == nil }

    /// nil at the end. A page before it may be empty.
    mutating func nextPage() throws(SQLError) -> [StoredRow]? {
        guard var covered = rest, !covered.isEmpty else { return nil }
        rest = nil
        var stored: [StoredRow] = []
        if !isCleared {
            let page = try storedPage(of: covered)
            stored = page.rows
            if page.hasMore {
                guard let last = stored.last?.key, covered.contains(last) else {
                    throw .unexpectedResponse("a page that does not advance")
                }
                (covered, rest) = Self.split(covered, after: last, isReverse: isReverse)
            }
            if let table {
                try transaction.noteRead(
                    covered, of: table, in: view, query: query, equalities: equalities)
            }
            limit = min(limit * 4, Limits.entriesPerPage)
        }
        let own = transaction.buffer.changes(in: covered, before: command)
        guard !own.isEmpty else { return stored }
        let changed = Set(own.map(\.key))
        stored.removeAll { changed.contains($0.key) }
        stored += own.compactMap { key, value in
            value.map { StoredRow(key: key, value: $0, version: nil) }
        }
        return stored.sorted { isReverse ? $1.key < $0.key : $0.key < $1.key }
    }

    private mutating func storedPage(
        of range: KeyRange
    ) throws(SQLError) -> (rows: [StoredRow], hasMore: Bool) {
        if let page = try query?.page(of: range, limit: limit, in: transaction, view: view) {
            return page
        }
        query = nil
        let page = try transaction.read(
            .scan(range, limit: limit, isReverse: isReverse), of: table, in: view)
        guard let entries = page["entries"]?.array else {
            throw .unexpectedResponse("a page without entries")
        }
        var rows: [StoredRow] = []
        for entry in entries { rows.append(try StoredRow(entry: entry.object)) }
        return (rows, page["next_cursor"] != nil)
    }

    private static func split(
        _ range: KeyRange, after last: Key, isReverse: Bool
    ) -> (covered: KeyRange, rest: KeyRange) {
        let border = isReverse ? last : last.nextStorable
        let low = KeyRange(start: range.start, end: border)
        let high = KeyRange(start: border, end: range.end)
        return isReverse ? (high, low) : (low, high)
    }
}

extension Key {
    /// The next key that is not too long to be stored, and so to be the bound of a request.
    var nextStorable: Key { bytes.count < Limits.keyBytes ? successor : prefixSuccessor ?? self }
}

/// The rows that conditions on the first columns of a path select.
package final class RowScan {
    package struct Bound: Sendable {
        var value: SQLCell
        var isInclusive: Bool

        package init(_ value: SQLCell, isInclusive: Bool) {
            self.value = value
            self.isInclusive = isInclusive
        }
    }

    /// What the statement does beside this scan.
    package enum Company: Equatable, Sendable {
        case otherReads, nothing
        case writeOfItsRows(RowLocks.Mode)
    }

    package let table: Table
    package var company = Company.otherReads
    /// Whether the rows are ordered by the text column that follows the selected values.
    package var sortsText = false
    private let transaction: SQLTransaction
    private let path: Table.Path
    private let view: ReadView
    private let command: UInt32
    private let isReverse: Bool
    private let firstPage: Int
    private let record: UnlockedReads.Scan?
    /// What remains to be read. After `start`, the next one is last.
    private var keys: [Key] = []
    private var ranges: [KeyRange] = []
    private var isStarted = false
    private var query: RowQuery
    private var equalities: [LockedReads.Equality] = []
    private var current: RangeScan?
    private var sorted: TextOrderScan?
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
        self.table = table
        self.path = table.paths[path]
        self.transaction = transaction
        self.view = view
        self.command = command
        self.isReverse = isReverse
        firstPage = limit ?? Limits.sqlFirstPageEntries
        query = RowQuery(table: table)
    }

    /// Adds the rows whose first columns have these values, and whose next one is within bounds.
    package func select(_ values: [SQLCell], lower: Bound? = nil, upper: Bound? = nil) {
        guard !(values + [lower?.value, upper?.value].compactMap { $0 }).contains(.null) else {
            return
        }
        let key = table.key(path, leading: values)
        guard key.bytes.count <= Limits.keyBytes else { return }
        if path.isUnique, values.count == path.width { return keys.append(key) }
        var range = KeyRange(prefix: values.isEmpty ? key : Key(key.bytes + "/".utf8))
        func border(_ bound: Bound, isAfter: Bool) -> Key {
            let key = table.key(path, leading: values + [bound.value])
            return isAfter ? key.prefixSuccessor ?? key : key
        }
        if let lower { range.start = border(lower, isAfter: !lower.isInclusive) }
        if let upper { range.end = border(upper, isAfter: upper.isInclusive) }
        // A bound is only that long if every key with these values would be too long to store.
        let length = max(range.start.bytes.count, range.end?.bytes.count ?? 0)
        if !range.isEmpty, length <= Limits.keyBytes { ranges.append(range) }
    }

    func select(ranges more: Set<KeyRange>) { ranges += more }

    /// Names columns on which the result of the statement depends.
    package func noteUse(of columns: [Int]) { record?.columns.formUnion(columns) }

    /// Notes that the caller ignores the rows with another value in a column.
    package func noteEquality(of column: Int, to value: SQLCell) {
        if !isIndex { equalities.append((column, value)) }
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
        guard !isIndex, keys.isEmpty, ranges.count == 1,
            !transaction.buffer.isCleared(path.prefix, before: command),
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
                if case .writeOfItsRows(let mode) = company {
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

    /// The number of selected rows. The cluster counts a range that the transaction has
    /// not changed.
    package func count() throws(SQLError) -> Int64 {
        start()
        let buffer = transaction.buffer
        var total: Int64 = 0
        if !isIndex, !buffer.isCleared(path.prefix, before: command) {
            let stored = Set(ranges.filter { buffer.changes(in: $0, before: command).isEmpty })
            for range in ranges where stored.contains(range) {
                total &+= try transaction.count(range, of: table, in: view)
                try transaction.noteRead(range, of: table, in: view, query: RowQuery(table: table))
            }
            ranges.removeAll(where: stored.contains)
        }
        while try next() != nil { total &+= 1 }
        return total
    }

    private var isIndex: Bool { path.prefix != table.rowPrefix }

    private func start() {
        guard !isStarted else { return }
        isStarted = true
        record?.add(selectedRanges)
        if keys.count > 1 { keys = Set(keys).sorted { isReverse ? $0 < $1 : $1 < $0 } }
        ranges = Set(ranges).sorted { isReverse ? $0.start < $1.start : $1.start < $0.start }
    }

    private func nextPage() throws(SQLError) -> [StoredRow]? {
        if !keys.isEmpty {
            let part = Array(keys.suffix(Limits.sqlLookupsAtOnce).reversed())
            keys.removeLast(part.count)
            return try transaction.get(part, of: table, in: view, before: command).compactMap { $0 }
        }
        if let page = try current?.nextPage() {
            guard current?.query != nil, query.columns == nil else { return page }
            keys = page.reversed().map(\.key)
            return []
        }
        if let page = try sorted?.nextPage(opening: open) { return page }
        guard let range = ranges.popLast() else { return nil }
        if sortsText {
            sorted = TextOrderScan(range, isReverse: isReverse)
            return []
        }
        current = open(range, isReverse: isReverse, firstPage: firstPage)
        if !query.filters.isEmpty, !isIndex, !isReverse { current?.query = query }
        return []
    }

    private func open(_ range: KeyRange, isReverse: Bool, firstPage: Int) -> RangeScan {
        var scan = RangeScan(
            range, under: path.prefix, of: table, in: transaction, view: view, before: command,
            isReverse: isReverse, firstPage: firstPage)
        scan.equalities = equalities
        return scan
    }

    /// An entry that a write through HTTP has made obsolete is skipped.
    private func readRowsOfEntries() throws(SQLError) {
        let part = entries.prefix(Limits.sqlLookupsAtOnce)
            .filter { $0.value.starts(with: table.rowPrefix.bytes) }
        entries = entries.dropFirst(Limits.sqlLookupsAtOnce)
        let found = try transaction.get(
            part.map { Key($0.value) }, of: table, in: view, before: command)
        for case (let entry, let row?) in zip(part, found) {
            if try table.entry(in: path, of: row) == entry.key { rows.append(row) }
        }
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
