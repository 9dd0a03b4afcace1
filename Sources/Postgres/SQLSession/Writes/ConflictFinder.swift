/// Finds the rows with which the insertions of an `ON CONFLICT` command conflict.
///
/// A row alone takes two requests, so a command announces its next rows, whose keys are then read
/// and locked together. That is only a forecast: each row is still decided in its turn, and sends
/// its own requests if it needs other keys.
internal import Base

package final class ConflictFinder {
    typealias UniqueKey = (path: Table.Path, key: Key)

    private let table: Table
    private let transaction: SQLTransaction
    /// The prefixes of the paths in which a duplicate is a conflict.
    private let arbiters: [Key]
    /// Whether the command locks a conflicting row, and so waits for its writer anyway.
    private let updates: Bool
    /// The stored values of the keys of the announced rows.
    private var foreseen: [Key: StoredRow?] = [:]
    /// The keys that were locked for announced rows, and that no row has needed yet.
    private var spare: (keys: Set<Key>, since: RowLocks.Mark)?

    init(_ table: Table, in transaction: SQLTransaction, arbiters: [Int], updates: Bool) {
        self.table = table
        self.transaction = transaction
        self.arbiters = table.paths.indices.filter(arbiters.contains).map { table.paths[$0].prefix }
        self.updates = updates
    }

    // MARK: One row

    /// Returns the conflicting row, or else the unique keys that are free. The keys stay locked
    /// only if there is no conflict.
    func conflict(of unique: [UniqueKey]) throws(SQLError) -> (row: StoredRow?, free: Set<Key>) {
        let keys = unique.map(\.key)
        if updates || keys.allSatisfy(isKnown),
            let row = try owner(of: unique, found: try newest(keys))
        {
            return (try accept(row), [])
        }
        let locks = transaction.locks
        let open = keys.filter { key in
            !isBuffered(key) && !(isKnown(key) && locks?.remote.holds(key) == true)
        }
        let start = locks?.mark()
        let stored = try transaction.lock(keys: open, of: table)
        let found = if let stored, open.count == keys.count { stored } else { try newest(keys) }
        guard let row = try owner(of: unique, found: found) else {
            return (nil, Set(zip(keys, found).filter { $1 == nil }.map(\.0)))
        }
        if let start { try locks?.release(since: start) }
        return (try accept(row), [])
    }

    private func owner(of unique: [UniqueKey], found: [StoredRow?]) throws(SQLError) -> StoredRow? {
        for case (let (path, _), let entry?) in zip(unique, found)
        where arbiters.contains(path.prefix) {
            if path.prefix == table.rowPrefix { return entry }
            if let key = rowKey(in: entry), let row = try newest([key])[0],
                try table.entry(in: path, of: row) == entry.key
            {
                return row
            }
        }
        return nil
    }

    private func rowKey(in entry: StoredRow) -> Key? {
        entry.value.starts(with: table.rowPrefix.bytes) ? Key(entry.value) : nil
    }

    private func accept(_ row: StoredRow) throws(SQLError) -> StoredRow {
        guard !transaction.isHidden(row) else { throw .conflict(on: row.key) }
        transaction.noteRead(.get(row.key), of: table)
        transaction.lockedReads(of: table)?.note(row, at: row.key)
        if updates { spare?.keys.remove(row.key) }
        return row
    }

    private func isBuffered(_ key: Key) -> Bool { transaction.buffer.change(of: key) != nil }

    /// Whether the value of a key needs no request. A later lock may have seen another version.
    private func isKnown(_ key: Key) -> Bool {
        guard let row = foreseen[key] else { return isBuffered(key) }
        let locked = transaction.locks?.remote.held.versions[key]
        return locked == nil || locked == row?.version ?? 0
    }

    private func newest(_ keys: [Key]) throws(SQLError) -> [StoredRow?] {
        let isCached = keys.map { !isBuffered($0) && isKnown($0) }
        let rest = zip(keys, isCached).filter { !$1 }.map(\.0)
        var read = try transaction.newest(rest, of: table)[...]
        return zip(keys, isCached).map { $1 ? foreseen[$0] ?? nil : read.removeFirst() }
    }

    // MARK: The next rows

    /// What a row is expected to need.
    private struct Forecast {
        var reads: [Key]
        var locks: [Key]
        /// False for a skipped row, whose locks only show that no other transaction changes it.
        var keepsLocks: Bool
    }

    /// Ends the last forecast, and makes one for the next rows.
    /// - Returns: how many rows the forecast covers. It stops at a row that needs a wait.
    package func foresee(_ rows: [[SQLCell]]) throws(SQLError) -> Int {
        forget()
        if let spare = spare.take() {
            try transaction.locks?.release(
                spare.keys.filter { !isBuffered($0) }, since: spare.since)
        }
        let locks = transaction.locks(of: table)
        guard !rows.isEmpty, locks?.remote.isAvailable != false else { return 0 }
        var forecasts = try forecasts(for: try uniqueKeys(of: rows))[...]
        if let locks { forecasts = forecasts.prefix(try lock(forecasts, with: locks)) }
        let covered = Set(forecasts.flatMap(\.reads))
        foreseen = foreseen.filter { covered.contains($0.key) }
        return forecasts.count
    }

    /// Drops the values that were read ahead, because another transaction has changed one.
    func forget() { foreseen = [:] }

    /// The keys of as many rows as one request takes.
    private func uniqueKeys(of rows: [[SQLCell]]) throws(SQLError) -> ArraySlice<[UniqueKey]> {
        var (result, count) = ([[UniqueKey]](), 0)
        for cells in rows where count < Limits.sqlUniqueChecksAtOnce {
            let own = table.key(table.paths[0], of: cells)
            var unique: [UniqueKey] = table.paths[0].isUnique ? [(table.paths[0], own)] : []
            for index in table.indexes where index.isUnique {
                if let key = try table.entry(in: index, of: cells, rowKey: own),
                    index.isUnique(at: key)
                {
                    unique.append((index, key))
                }
            }
            guard unique.allSatisfy({ $0.key.bytes.count <= Limits.keyBytes }) else { break }
            result.append(unique)
            count += unique.count
        }
        return result[...]
    }

    private func forecasts(for rows: ArraySlice<[UniqueKey]>) throws(SQLError) -> [Forecast] {
        do throws(SQLError) {
            try read(rows.joined().map(\.key))
            let entries = rows.joined().filter {
                $0.path.prefix != table.rowPrefix && arbiters.contains($0.path.prefix)
            }
            try read(try newest(entries.map(\.key)).compactMap { $0.flatMap(rowKey) })
        } catch  where error.state == .programLimitExceeded && rows.count > 1 {
            // The stored rows exceed the size of a response.
            forget()
            return try forecasts(for: rows.prefix(rows.count / 2))
        }
        return try rows.map { unique throws(SQLError) in
            let keys = unique.map(\.key)
            guard let row = try owner(of: unique, found: try newest(keys)) else {
                return Forecast(reads: keys, locks: keys, keepsLocks: true)
            }
            return Forecast(
                reads: keys + [row.key], locks: updates ? [row.key] : keys, keepsLocks: updates)
        }
    }

    private func read(_ keys: [Key]) throws(SQLError) {
        let open = keys.filter { !isKnown($0) }
        for (key, row) in zip(open, try transaction.newest(open, of: table)) {
            foreseen.updateValue(row, forKey: key)
        }
    }

    /// Returns the number of leading rows whose keys were locked and still have the values read.
    /// Beyond the limit of locks, only holders on this server block a row, as for a single row.
    private func lock(_ forecasts: ArraySlice<Forecast>, with locks: RowLocks) throws(SQLError)
        -> Int
    {
        var (wanted, seen, blocked) = ([Key](), Set<Key>(), Set<Key>())
        for forecast in forecasts {
            for key in forecast.locks where !isBuffered(key) && seen.insert(key).inserted {
                let isRow = updates && foreseen[key] != .some(nil)
                if wanted.count < locks.room(for: isRow ? .write : .uniqueKey) {
                    wanted.append(key)
                } else if locks.mirrors.table.hasHolder(against: .init(key: key, strength: .update))
                {
                    blocked.insert(key)
                }
            }
        }
        let start = locks.mark()
        let granted = try locks.lockAhead(wanted, of: transaction.stored(table), for: .write) {
            foreseen[wanted[$0]] == .some($1)
        }
        let locked = wanted.prefix(granted?.count ?? 0)
        blocked.formUnion(wanted[locked.count...])
        let covered = forecasts.prefix { blocked.isDisjoint(with: $0.locks) }
        let kept = Set(covered.filter(\.keepsLocks).flatMap(\.locks))
        try locks.release(Set(locked).subtracting(kept), since: start)
        spare = (kept.intersection(locked), start)
        return covered.count
    }
}
