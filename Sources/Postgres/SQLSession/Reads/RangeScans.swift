/// The stored keys of a view in key order, merged with the writes of the transaction's earlier
/// commands.
internal import Base
internal import JSONBytes

/// The first stored keys of a range.
typealias StoredPage = (rows: [StoredRow], hasMore: Bool)

/// Reads one range page by page.
struct RangeScan {
    private let transaction: SQLTransaction
    private let table: Table?
    private let view: ReadView
    private let command: UInt32
    private let isReverse: Bool
    private let isCleared: Bool
    fileprivate var rest: KeyRange?
    private var limit: Int
    /// Lets the nodes leave out rows and columns, until they refuse it once.
    var query: RowQuery?
    var equalities: [LockedReads.Equality] = []
    /// The next page, if it was read together with those of other ranges.
    var known: StoredPage?
    /// Whether the last page came from the query, and so lacks columns.
    private(set) var isPageFiltered = false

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
        guard var covered = rest.take(), !covered.isEmpty else { return nil }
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
                    covered, of: table, in: view, query: isPageFiltered ? query : nil,
                    equalities: equalities)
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

    private mutating func storedPage(of range: KeyRange) throws(SQLError) -> StoredPage {
        isPageFiltered = false
        if let page = known.take() { return page }
        if let page = try query?.page(of: range, limit: limit, in: transaction, view: view) {
            isPageFiltered = true
            return page
        }
        query = nil
        return try SQLTransaction.page(
            in: transaction.read(
                .scan(range, limit: limit, isReverse: isReverse), of: table, in: view))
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

/// Reads disjoint ranges like one. One request brings the first pages of many of them.
struct RangeSetScan {
    private let source: ScanSource
    private let isReverse: Bool
    private let firstPage: Int
    /// The ranges that have not been opened, and the open ones, in the order of reading.
    private var waiting: ArraySlice<KeyRange>
    private var window: ArraySlice<RangeScan> = []
    /// The entries that a shared request asks of each range. Grows with the longest range so far.
    private var share: Int
    /// The value of `share` with which the pages in the window were read.
    private var usedShare = 0
    /// The entries that the first range of the window has returned.
    private var returned = 0
    var query: RowQuery?
    private(set) var isPageFiltered = false

    /// - Parameter ranges: in ascending order.
    init(_ ranges: [KeyRange], from source: ScanSource, isReverse: Bool, firstPage: Int) {
        (self.source, self.isReverse, self.firstPage) = (source, isReverse, firstPage)
        waiting = (isReverse ? ranges.reversed() : ranges)[...]
        let part = min(firstPage, Limits.sqlFirstPageEntries) / max(ranges.count, 1)
        share = max(part, min(firstPage, Limits.sqlSharedPageEntries))
    }

    var hasEnded: Bool { window.isEmpty && waiting.isEmpty }

    /// nil at the end. A page before it may be empty.
    mutating func nextPage() throws(SQLError) -> [StoredRow]? {
        guard !hasEnded else { return nil }
        try fillWindow()
        var page: [StoredRow] = []
        repeat {
            let rows = try window[window.startIndex].nextPage() ?? []
            page += rows
            returned += rows.count
            isPageFiltered = window[window.startIndex].isPageFiltered
            guard window[window.startIndex].hasEnded else { break }
            window.removeFirst()
            if returned > share { share = min(2 * returned, Limits.sqlFirstPageEntries) }
            returned = 0
        } while !isPageFiltered && window.first?.known?.hasMore == false
        return page
    }

    /// The ranges that may have a key, in the order of reading. This ends the scan.
    mutating func occupiedRanges() throws(SQLError) -> [KeyRange] {
        var ranges: [KeyRange] = []
        while !hasEnded {
            try fillWindow()
            while var scan = window.popFirst(), let range = scan.rest {
                if try scan.nextPage()?.isEmpty == false || !scan.hasEnded { ranges.append(range) }
            }
        }
        return ranges
    }

    private mutating func fillWindow() throws(SQLError) {
        if window.isEmpty {
            for range in waiting.prefix(Limits.sqlLookupsAtOnce) {
                window.append(source.open(range, isReverse: isReverse, firstPage: firstPage))
                window[window.endIndex - 1].query = query
            }
            (waiting, usedShare) = (waiting.dropFirst(window.count), 0)
        }
        guard share > usedShare, window.count > 1 else { return }
        let open = window.indices.filter {
            window[$0].known.map { $0.hasMore && $0.rows.count < share } ?? true
        }
        usedShare = share
        let pages = try source.pages(
            of: open.compactMap { window[$0].rest }, limit: share, isReverse: isReverse)
        for (position, page) in zip(open, pages) { window[position].known = page }
    }
}

/// The keys of one path as one command sees them.
struct ScanSource {
    let table: Table
    let path: Table.Path
    let transaction: SQLTransaction
    let view: ReadView
    let command: UInt32
    var equalities: [LockedReads.Equality] = []
    var ahead: ReadAhead?

    var isCleared: Bool { transaction.buffer.isCleared(path.prefix, before: command) }

    func open(_ range: KeyRange, isReverse: Bool, firstPage: Int) -> RangeScan {
        var scan = RangeScan(
            range, under: path.prefix, of: table, in: transaction, view: view, before: command,
            isReverse: isReverse, firstPage: firstPage)
        scan.equalities = equalities
        if ahead?.isReverse == isReverse { scan.known = ahead?.pages[range] }
        return scan
    }

    /// The first page of each range, or nil where the caller has to read it alone.
    func pages(of ranges: [KeyRange], limit: Int, isReverse: Bool) throws(SQLError) -> [StoredPage?]
    {
        guard !isCleared else { return ranges.map { _ in nil } }
        let reads = ranges.map { Read.scan($0, limit: limit, isReverse: isReverse) }
        return try transaction.batch(reads, of: table, in: view).map { result throws(SQLError) in
            try result.map(SQLTransaction.page)
        }
    }

    func get(_ keys: [Key]) throws(SQLError) -> [StoredRow?] {
        try transaction.get(keys, of: table, in: view, before: command, known: ahead?.rows ?? [:])
    }
}

extension Key {
    /// A bound that splits the storable keys where `bytes` would, even if `bytes` is too long.
    init(bound bytes: Bytes) {
        self =
            bytes.count > Limits.keyBytes
            ? Key(Bytes(bytes.prefix(Limits.keyBytes))).nextStorable : Key(bytes)
    }

    /// The next key that is not too long to be stored, and so to be the bound of a request.
    var nextStorable: Key { bytes.count < Limits.keyBytes ? successor : prefixSuccessor ?? self }
}

extension SQLTransaction {
    fileprivate static func page(in result: JSONMembers) throws(SQLError) -> StoredPage {
        guard let entries = result["entries"]?.array else {
            throw .unexpectedResponse("a page without entries")
        }
        var rows: [StoredRow] = []
        for entry in entries { rows.append(try StoredRow(entry: entry.object)) }
        return (rows, result["next_cursor"] != nil)
    }
}
