/// Finds the rows of a condition with the steps of a query, and passes them to the rules for one
/// key.
///
/// Finding and writing are one decision over one state. History that this prevents: (1) a query
/// finds a cancelled order, (2) another client pays it, (3) the order is deleted by its key.
internal import Base
internal import JSONPatches
internal import QueryEngine
internal import Storage

extension Evaluation {
    /// The first matching row, without its value; nil if no row matches.
    mutating func firstMatch(of rows: MatchingRows) throws(Interruption) -> VersionedValue? {
        guard let query = rows.query else { return try firstRow(in: rows.range) }
        var rest = rows.range.intersection(query.keyBounds)
        // History without the loop: (1) a step ends before the booking that overlaps, (2) the
        // comparison holds.
        while !rest.isEmpty {
            let step = try step(of: query, as: .keys, limit: 1, over: &rest)
            if let row = step.first { return read(row) }
            try checkExaminedRows()
        }
        return nil
    }

    /// The steps read the stored state, and `next` is a key. So no row is met twice, wherever its
    /// new value belongs in an index.
    mutating func change(_ change: RowsWrite) throws(Interruption) -> ChangedRows {
        var result = ChangedRows()
        guard let query = change.rows.query else { throw .ruling(.unwanted) }
        let format: RowFormat = change.patch == nil && change.entryBytes == nil ? .keys : .entries
        var rest = change.rows.range.intersection(query.keyBounds)
        while !rest.isEmpty {
            let rows = try step(of: query, as: format, limit: change.limit, over: &rest)
            if change.limit == nil { try checkExaminedRows() }
            for row in rows where try !write(row, by: change, into: &result) {
                rest = KeyRange(start: row.key, end: change.rows.range.end)
                break
            }
            if change.limit != nil { break }
        }
        let next = rest.isEmpty ? change.rows.range.end : rest.start
        if change.limit != nil, let start = next?.asBound, change.rows.bounds.contains(start) {
            result.page.rest = KeyRange(start: start, end: change.rows.bounds.end)
        }
        return result
    }

    /// Returns false if an operation with a limit has to end before this row.
    private mutating func write(
        _ row: MatchedRow, by change: RowsWrite, into result: inout ChangedRows
    ) throws(Interruption) -> Bool {
        try look()
        let mayEnd = change.limit != nil && result.count > 0
        if mayEnd, writes.storedBytes >= reader.limits.bytesPerPage { return false }
        var entry = read(row)
        var write = PendingWrites.Write.delete
        if let patch = change.patch {
            let new = try newValue(by: PatchWrite(row.key, patch), over: entry)
            (write, entry.value, entry.version) = (.put(new.value, new.expiry), new.value, .newest)
        }
        if let room = change.entryBytes {
            let size = row.key.bytes.count + entry.value.count + Limits.bytesPerPageEntry
            if mayEnd, result.page.byteCount + size > room { return false }
            result.page.append(row.key, entry)
        }
        guard weigh(keyBytes: row.key.bytes.count) else { throw .ruling(.failed(.tooManyRows)) }
        writes.write(row.key, write)
        result.count += 1
        if change.patch != nil { result.valueBytes += entry.value.count }
        return true
    }

    /// Lets the decision depend on a row. History without its expiry: (1) a row matches, (2) it
    /// expires before the commit, (3) a worker gets a job that has ended.
    private mutating func read(_ row: MatchedRow) -> VersionedValue {
        note(row.expiresAt)
        return .init(
            value: row.value, version: .init(rawValue: row.version), expiresAt: row.expiresAt)
    }

    /// Returns the matches of one step in the order of their keys, and shortens `rest`.
    private mutating func step(
        of query: Query, as format: RowFormat, limit: Int?, over rest: inout KeyRange
    ) throws(Interruption) -> [MatchedRow] {
        let step = try reader.result(
            of: QueryStep(.evaluate(query, format, limit: limit), over: rest))
        if let failure = step.failure, case .mismatch(let key, _, _) = failure {
            throw .ruling(.failed(.notMatchable(key, fact: failure.fact(in: query))))
        }
        invariant(step.failure == nil && step.paused == nil, "the step of a condition has a result")
        examinedRows += step.scannedCount
        rest = step.next.map { KeyRange(start: $0, end: rest.end) } ?? .empty
        return step.page.matches
    }

    private func checkExaminedRows() throws(Interruption) {
        guard examinedRows > reader.limits.rowsPerConditions else { return }
        throw .ruling(.failed(.tooManyRows))
    }

    private mutating func firstRow(in range: KeyRange) throws(Interruption) -> VersionedValue? {
        var found: VersionedValue?
        _ = try visit(range, reverse: false) { _, entry in
            found = VersionedValue(value: [], version: entry.version, expiresAt: entry.expiresAt)
            return .stop
        }
        return found
    }
}

extension Transaction {
    /// The same write with a lower limit, if fewer rows may avoid this ruling. The work of a patch
    /// and the index entries of a row show only after the row is written.
    func withFewerRows(after ruling: TransactionRuling, written count: Int) -> Transaction? {
        guard var change = limitedWrite, count > 0, change.limit != 1,
            case .failed(let failure) = ruling
        else { return nil }
        switch failure {
        case .entriesTooLarge, .tooManyRows: break
        case .notPatched(let cause, _) where cause.reason == .tooMuchWork: break
        default: return nil
        }
        change.limit = max(1, count / 2)
        return Transaction(then: [.changeRows(change)])
    }
}

extension PendingWrites {
    /// The versions, expiry records and index entries of a decision that is not encoded yet.
    var recordCount: Int {
        let expiring = values.count {
            if case .put(_, let end) = $0 { end != .never } else { false }
        }
        return count + expiring + (entries.map { $0.plain.count + $0.unique.count } ?? 0)
    }
}

extension Key {
    /// The same position among all legal keys, short enough for the bounds of a request.
    fileprivate var asBound: Key? {
        bytes.count > Limits.keyBytes
            ? Key(Bytes(bytes.prefix(Limits.keyBytes))).prefixSuccessor : self
    }
}

extension VersionedPage {
    fileprivate mutating func append(_ key: Key, _ entry: VersionedValue) {
        key.bytes.withUnsafeBytes { key in
            entry.value.withUnsafeBytes {
                append(key: key, value: $0, version: entry.version, expiresAt: entry.expiresAt)
            }
        }
    }
}
