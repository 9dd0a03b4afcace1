/// Finds the rows of a condition with the steps of a query, and passes their keys to the rules for
/// one key.
///
/// Finding and writing are one decision over one state. History that this prevents: (1) a query
/// finds a cancelled order, (2) another client pays it, (3) the order is deleted by its key.
internal import Base
internal import JSONPatches
internal import QueryEngine
internal import Storage

extension Evaluation {
    /// The value of the first matching row; nil if no row matches.
    mutating func firstValue(of rows: MatchingRows) throws(Interruption) -> VersionedValue? {
        guard let key = try keys(of: rows, limit: 1, toTheEnd: true).found.first else { return nil }
        return try value(of: key)
    }

    /// All keys are collected before the first write, so no row is met twice, wherever its new
    /// value belongs in an index.
    mutating func change(_ change: MatchingWrite) throws(Interruption) -> ChangedRows {
        var (keys, next) = try keys(
            of: change.rows, limit: change.limit, toTheEnd: change.limit == nil)
        var result = ChangedRows()
        for key in keys {
            try look()
            guard try write(key, by: change, into: &result) else {
                next = key
                break
            }
        }
        if change.limit != nil, let start = (next ?? change.rows.range.end)?.asBound {
            let rest = KeyRange(start: start, end: change.rows.bounds.end)
            result.page.rest = rest.isEmpty ? nil : rest
        }
        return result
    }

    /// Returns false if an operation with a limit has to end before this row.
    private mutating func write(
        _ key: Key, by change: MatchingWrite, into result: inout ChangedRows
    ) throws(Interruption) -> Bool {
        let mayEnd = change.limit != nil && result.count > 0
        if mayEnd, writes.storedBytes >= reader.limits.bytesPerPage { return false }
        // This read notes the expiry. History otherwise: (1) a row matches, (2) it expires before
        // the commit, (3) the patch revives it, or a worker gets a job that has ended.
        guard var entry = try value(of: key) else { return true }
        var write = PendingWrites.Write.delete
        if let patch = change.patch {
            let new = try newValue(by: PatchWrite(key, patch), over: entry)
            (write, entry.value, entry.version) = (.put(new.value, new.expiry), new.value, .newest)
        }
        if let room = change.entryBytes {
            let size = key.bytes.count + entry.value.count + Limits.bytesPerPageEntry
            if mayEnd, result.page.byteCount + size > room { return false }
            result.page.append(key, entry)
        }
        guard weigh(keyBytes: key.bytes.count) else { throw .ruling(.failed(.tooManyRows)) }
        writes.write(key, write)
        result.count += 1
        if change.patch != nil { result.valueBytes += entry.value.count }
        return true
    }

    /// The matching keys in their order, and the first key that was not examined.
    ///
    /// - Parameter toTheEnd: whether further steps follow the first. History without them: (1) a
    ///   step ends before the booking that overlaps, (2) the comparison holds.
    private mutating func keys(
        of rows: MatchingRows, limit: Int?, toTheEnd: Bool
    ) throws(Interruption) -> (found: [Key], next: Key?) {
        guard let query = rows.query else { return (try firstKey(in: rows.range), nil) }
        var (found, rest) = ([Key](), rows.range.intersection(query.keyBounds))
        while !rest.isEmpty {
            let work = QueryStep.Work.evaluate(query, .keys, limit: limit.map { $0 - found.count })
            let step = try reader.result(of: QueryStep(work, over: rest))
            if case .mismatch(let key, _, _)? = step.failure, let failure = step.failure {
                throw .ruling(.failed(.notMatchable(key, fact: failure.fact(in: query))))
            }
            invariant(step.failure == nil && step.paused == nil, "a search of keys has a result")
            examinedRows += step.scannedCount
            guard !toTheEnd || examinedRows <= reader.limits.rowsPerConditions else {
                throw .ruling(.failed(.tooManyRows))
            }
            found += step.page.keys
            guard let next = step.next else { break }
            guard toTheEnd, found.count != limit else { return (found, next) }
            rest.start = next
        }
        return (found, nil)
    }

    private mutating func firstKey(in range: KeyRange) throws(Interruption) -> [Key] {
        var found: [Key] = []
        _ = try visit(range, reverse: false) { key, _ in
            found.append(Key(Bytes(key)))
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
