/// Locks the next rows of a `FOR` clause with one request for each table.
///
/// Each row is still judged in its turn, by `TableWriter.refresh`. That finds the outcome of its
/// lock here, and sends a request of its own only for a row that has none.
internal import Base

package struct SelectedRows {
    private let writer: TableWriter
    private let mode: RowLocks.Mode
    private let skipsBusyRows: Bool
    private var rows: [StoredRow] = []

    /// Takes as many of the rows as one response has room for.
    package init(
        count: Int, of writer: TableWriter, for mode: RowLocks.Mode, skipsBusyRows: Bool,
        rowAt: (Int) throws(SQLError) -> StoredRow
    ) throws(SQLError) {
        (self.writer, self.mode, self.skipsBusyRows) = (writer, mode, skipsBusyRows)
        var bytes = 0
        for position in 0..<count where bytes < Limits.valueBytes {
            rows.append(try rowAt(position))
            bytes += rows[position].value.count
        }
    }

    /// Locks the first results of a join, or of one table, and returns their number.
    ///
    /// History: (1) A locks all rows of its first table; (2) its first result waits for B in the
    /// second; (3) B locks a later row of the first. So A keeps only the rows of whole results.
    package static func lock(_ tables: [SelectedRows]) throws(SQLError) -> Int {
        for table in tables { table.writer.foreseenLocks = [:] }
        var covered = tables.map(\.rows.count).min() ?? 0
        guard covered > 1, let locks = tables[0].writer.transaction.locks else { return covered }
        let start = locks.mark()
        for table in tables { covered = try table.lock(first: covered, isAlone: tables.count == 1) }
        guard tables.count > 1 else { return covered }
        let kept = tables.flatMap { $0.rows.prefix(covered).map(\.key) }
        try locks.release(
            Set(tables.flatMap { $0.rows.map(\.key) }).subtracting(kept), since: start)
        return covered
    }

    /// Returns how many rows come before the first that may have to wait.
    /// - Parameter isAlone: no other table has to leave out the results that this one skips.
    private func lock(first count: Int, isAlone: Bool) throws(SQLError) -> Int {
        guard let locks = writer.transaction.locks(of: writer.table) else { return count }
        let (start, table) = (locks.mark(), writer.transaction.stored(writer.table))
        let (keys, positions) = keysToLock(among: count, with: locks)
        guard !keys.isEmpty else { return count }
        var grants: [ClusterTransaction.Grant]
        if isAlone, skipsBusyRows {
            grants = try locks.lockFree(keys, of: table, for: mode)
        } else {
            let found = try locks.lockAhead(keys, of: table, for: mode) { isAlone || $1 != nil }
            grants = (found ?? []).map { .locked($0) }
        }
        if try !locks.remote.hasSurvived() {
            try locks.release(since: start)
            grants = []
        }
        var deleted = Set<Key>()
        for (key, grant) in zip(keys, grants) {
            writer.foreseenLocks[key] = grant
            if grant == .locked(nil) { deleted.insert(key) }
        }
        if !deleted.isEmpty { try locks.release(deleted, since: start) }
        return grants.count < keys.count ? positions[grants.count] : count
    }

    /// The keys for which `refresh` would send a request, and the first position of each.
    private func keysToLock(among count: Int, with locks: RowLocks) -> ([Key], [Int]) {
        var (keys, positions, seen) = ([Key](), [Int](), Set<Key>())
        var room = locks.remote.isAvailable ? locks.room(for: mode) : 0
        let held = locks.remote.held
        for (position, row) in rows.prefix(count).enumerated() where seen.insert(row.key).inserted {
            let isStrong = held.contains(row.key, mode.strength)
            if writer.transaction.buffer.change(of: row.key) != nil {
                // A written row only has to exclude the sharers of its key.
                guard mode.strength == .exclusive, !isStrong, held.versions[row.key] ?? 0 != 0
                else { continue }
            } else if row.version == nil || (isStrong && held.versions[row.key] == row.version) {
                continue
            } else if !held.contains(row.key) {
                guard room > 0 else { break }
                room -= 1
            }
            keys.append(row.key)
            positions.append(position)
        }
        return (keys, positions)
    }
}

extension RowLocks {
    /// Locks all keys that are free, for `SKIP LOCKED`. Returns no grants if the cluster gives no
    /// such locks.
    fileprivate func lockFree(_ keys: [Key], of table: Table?, for mode: Mode) throws(SQLError)
        -> [ClusterTransaction.Grant]
    {
        func name(_ key: Key) -> LockName { LockName(key: key, strength: mode.strength) }
        // A session of this server may have lost its lock in the cluster, and keeps the row.
        let free = keys.filter {
            mirrors.holds(name($0)) || !mirrors.table.hasHolder(against: name($0))
        }
        var grants: [Key: ClusterTransaction.Grant] = [:]
        if !free.isEmpty {
            guard let found = try remote.tryToLock(free, as: mode.strength, of: table) else {
                return []
            }
            for (key, grant) in zip(free, found) where grant != .busy {
                _ = try mirrors.take(name(key), isExplicit: true, milliseconds: 0)
                grants[key] = grant
            }
        }
        return keys.map { grants[$0] ?? .busy }
    }
}

extension TableWriter {
    /// The outcome that `SelectedRows` has found for a row, unless its lock has ended since.
    func foreseenLock(of key: Key, for mode: RowLocks.Mode) -> RowLocks.Outcome? {
        switch foreseenLocks[key] {
        case nil: nil
        case .busy: .busy
        case .locked(nil): .read(nil)
        case .locked(let row):
            transaction.locks?.remote.held.contains(key, mode.strength) == true ? .read(row) : nil
        }
    }
}
