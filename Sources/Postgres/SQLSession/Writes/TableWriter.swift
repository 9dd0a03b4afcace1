/// The writes of one command to one table: rows, their index entries, and the checks for
/// duplicates.
///
/// A change has two steps, because `ON CONFLICT` looks for a conflict between them. Locks only
/// spare a transaction a failure. Correctness rests on the expectations, which the commit checks.
internal import Base

package final class TableWriter {
    /// A row that is about to be changed or locked, compared with what the command has read.
    package enum Freshness: Equatable, Sendable {
        case unchanged
        /// Another transaction has changed it: the command evaluates its conditions again.
        case changed
        case deleted
        case changedByThisCommand
        /// A trigger or function that this command has called has changed it.
        case changedByLaterCommand
        /// Another transaction has its lock, and the command does not wait.
        case busy
    }

    /// A change of the key that a row has in one path.
    private struct Move {
        var path: Table.Path
        var from: Key?
        var to: Key?
    }

    private struct Change {
        var old: StoredRow?
        var cells: [SQLCell]
        /// The new row; nil for a deletion.
        var new: (key: Key, value: Bytes)?
        var moves: [Move]
    }

    package let table: Table
    /// Whether the commit follows the command at once, and can report its duplicates.
    package var postponesChecks = false
    package private(set) var conflicts: ConflictFinder?
    let transaction: SQLTransaction
    /// The locks that `SelectedRows` has asked for together.
    var foreseenLocks: [Key: ClusterTransaction.Grant] = [:]
    private let command: UInt32
    private var prepared: Change?
    /// New unique keys that the cluster has not been asked about.
    private var unchecked: [NewKey] = []
    /// The keys of the prepared change that `findConflict` has found free.
    private var free: Set<Key> = []
    /// The unique keys that the command has taken or freed since its last check.
    private var unlocked: [Key] = []
    /// The rows whose unique keys it has changed since then.
    private var rekeyed: [Key] = []
    /// A part is committed at once, so locks on its new keys would only cost time.
    private var commitsParts = false
    /// Whether a part has depended on earlier statements, so that all rows wait for the commit.
    private var keepsParts = false
    private var reliesOnDescription = false
    /// The position in the buffer at which the writes of this command begin.
    private var start: Int
    private lazy var generatedKeys = GeneratedKeys(stem: transaction.cluster.transport.uniqueName())

    package init(_ table: Table, in transaction: SQLTransaction, command: UInt32) throws(SQLError) {
        try table.checkIsUsable()
        self.table = table
        self.transaction = transaction
        self.command = command
        start = transaction.buffer.count
    }

    /// Prepares an insertion, an update, or without cells a deletion.
    package func prepare(_ cells: [SQLCell]?, replacing old: StoredRow?) throws(SQLError) {
        var change = Change(old: old, cells: cells ?? [], moves: [])
        if let cells {
            let key =
                table.paths[0].isUnique
                ? table.key(table.paths[0], of: cells) : old?.key ?? generateKey()
            change.new = (key, try table.encode(cells, replacing: old))
        }
        change.moves = [Move(path: table.paths[0], from: old?.key, to: change.new?.key)]
        let oldCells = try old.map { row throws(SQLError) in
            table.indexes.isEmpty
                ? [] : try table.decode(row, columns: table.indexes.flatMap(\.inputs))
        }
        for index in table.indexes {
            var move = Move(path: index)
            if let old, let oldCells {
                move.from = try table.entry(in: index, of: oldCells, rowKey: old.key)
            }
            if let new = change.new {
                move.to = try table.entry(in: index, of: change.cells, rowKey: new.key)
            }
            // An entry contains the row key, so it is written again when that changes.
            if move.from != move.to || old?.key != change.new?.key { change.moves.append(move) }
        }
        for move in change.moves { if let key = move.to { try WriteBuffer.checkSize(key, nil) } }
        (prepared, free) = (change, [])
    }

    /// Makes the command an upsert, for which a duplicate in one of these paths is a conflict.
    package func expectConflicts(in arbiters: [Int], updates: Bool) {
        conflicts = ConflictFinder(table, in: transaction, arbiters: arbiters, updates: updates)
    }

    /// The existing row with which the prepared insertion conflicts.
    package func findConflict() throws(SQLError) -> StoredRow? {
        let keys = (prepared?.moves ?? []).compactMap { move in
            move.to.flatMap { move.path.isUnique(at: $0) ? (move.path, $0) : nil }
        }
        guard let result = try conflicts?.conflict(of: keys) else { return nil }
        free = result.free
        return result.row
    }

    /// Writes the prepared change into the buffer.
    package func apply(subtransaction: UInt32) throws(SQLError) {
        guard let change = prepared else { return }
        prepared = nil
        if let old = change.old, change.new != nil,
            change.moves.contains(where: { $0.path.isKey && $0.from != $0.to })
        {
            rekeyed.append(old.key)
        }
        let stamp = try stamp(subtransaction)
        if let old = change.old, let version = old.version {
            try transaction.buffer.append(.expect(old.key, .version(version)), at: stamp)
        }
        for (number, move) in change.moves.enumerated() {
            // An index that is not ready may lack a row whose entry would be too long.
            if let from = move.from, from != move.to, from.bytes.count <= Limits.keyBytes,
                try isOwned(from, in: move.path, change, stamp)
            {
                if number > 0, move.path.isUnique(at: from) { unlocked.append(from) }
                try transaction.buffer.append(.write(from, nil), at: stamp)
            }
            guard let to = move.to, let new = change.new else { continue }
            let isKept = move.from == to ? try isOwned(to, in: move.path, change, stamp) : false
            if move.path.isUnique(at: to), !isKept {
                try claim(to, in: move.path, for: change.cells, at: stamp)
            }
            try transaction.buffer.append(
                .write(to, number == 0 ? new.value : new.key.bytes), at: stamp)
        }
        if max(unlocked.count, rekeyed.count) >= Limits.sqlUniqueChecksAtOnce {
            try checkUniqueness()
        }
    }

    /// Locks unique keys, and asks the cluster about the new ones. Every command ends with this.
    package func checkUniqueness() throws(SQLError) {
        let keys = exchange(&unlocked, with: [])
        try transaction.locks(of: table)?.excludeKeySharers(
            of: exchange(&rekeyed, with: []), waits: true)
        guard !postponesChecks else {
            return transaction.unchecked += exchange(&unchecked, with: [])
        }
        // The commit of a part finds duplicates too, but only after a missing parent.
        if commitsParts, table.description.foreignKeys.isEmpty { return }
        if !commitsParts, let stored = try transaction.lock(keys: keys, of: table) {
            let absent = Set(zip(keys, stored).filter { $1 == nil }.map(\.0))
            unchecked.removeAll { absent.contains($0.key) }
        }
        guard !unchecked.isEmpty else { return }
        let comparisons = unchecked.map { Comparison(key: $0.key, expectation: .absent) }
        guard let failure = try transaction.askNewest(comparisons, [], of: table).failure else {
            unchecked = []
            return
        }
        let key = unchecked[failure].key
        // History: (1) A loses its lock on a counter, and B reads the same number; (2) B commits a
        // row with that key; (3) A reports a duplicate, which its client does not repeat.
        try transaction.confirm(
            transaction.buffer.comparisons.filter {
                $0.expectation != .absent && transaction.tables[$0.key] == nil
            })
        if transaction.isolation == .serializable {
            // No serial order explains a duplicate that the snapshot does not contain.
            let result = try transaction.askNewest([], [.get(key)], of: table).results[0]
            guard let row = try StoredRow(result: result), !transaction.isHidden(row) else {
                throw .conflict(on: key)
            }
            transaction.noteRead(.get(key), of: table)
        }
        transaction.lockedReads(of: table)?.note(key, is: .present)
        throw unchecked[failure].duplicate
    }

    /// Locks the rows that the command changes next, as far as they are free.
    package func lockAhead(
        count: Int, for mode: RowLocks.Mode, rowAt: (Int) throws(SQLError) -> StoredRow
    ) throws(SQLError) {
        var (keys, bytes) = ([Key](), 0)
        // The response contains the rows.
        for position in 0..<count where bytes < Limits.valueBytes {
            let row = try rowAt(position)
            keys.append(row.key)
            bytes += row.value.count
        }
        try transaction.lockAhead(keys, of: table, for: mode)
    }

    /// Finds out what has happened to a row since it was read, and updates its version.
    /// Without a lock, a change by another transaction is left to the commit.
    package func refresh(
        _ row: inout StoredRow, locking mode: RowLocks.Mode?, waits: Bool
    ) throws(SQLError) -> Freshness {
        if let change = transaction.buffer.change(of: row.key) {
            if change.command == command { return .changedByThisCommand }
            if change.command > command { return .changedByLaterCommand }
            guard mode?.strength == .exclusive, let locks = transaction.locks(of: table) else {
                return .unchanged
            }
            return try locks.excludeKeySharers(of: [row.key], waits: waits) ? .unchanged : .busy
        }
        guard let mode, row.version != nil else { return .unchanged }
        if let remote = transaction.locks?.remote, remote.held.contains(row.key, mode.strength),
            remote.held.versions[row.key] == row.version
        {
            return .unchanged
        }
        let start = transaction.locks?.mark()
        let newest: StoredRow?
        var outcome = foreseenLock(of: row.key, for: mode)
        if outcome == nil {
            outcome = try transaction.lock(row: row.key, of: table, mode, waits: waits)
        }
        switch outcome {
        case .busy: return .busy
        case .unlocked, nil: return .unchanged
        case .read(let found): newest = found
        case .locked where transaction.canReadLatest(row.key, of: table):
            newest = try transaction.latest(row.key, of: table, isWritten: true)
        case .locked: newest = try transaction.newest([row.key], of: table)[0]
        }
        if newest == row { return .unchanged }
        conflicts?.forget()
        if mode == .forKeyShare, let newest, try uniqueKeys(of: newest) == uniqueKeys(of: row) {
            return .unchanged
        }
        guard transaction.isolation == .readCommitted else { throw .conflict(on: row.key) }
        guard let newest else {
            if let start { try transaction.locks?.release(since: start) }
            return .deleted
        }
        let isEqual = newest.value == row.value
        row = newest
        return isEqual ? .unchanged : .changed
    }

    /// Records a `FOR` clause. Sharers without a lock in the cluster write the row again, and
    /// compare values instead of versions, so that they do not conflict with each other.
    package func hold(_ row: StoredRow, as mode: RowLocks.Mode, subtransaction: UInt32)
        throws(SQLError)
    {
        let isStrict =
            mode.isExplicit ? try transaction.locks?.insist(on: row.key, for: mode) == true : false
        guard let version = row.version else { return }
        let stamp = try stamp(subtransaction)
        guard mode != .forKeyShare else {
            for key in try uniqueKeys(of: row) {
                try transaction.buffer.append(.expect(key, .present), at: stamp)
                transaction.lockedReads(of: table)?.note(key, is: .present)
            }
            return
        }
        transaction.lockedReads(of: table)?.note(row, at: row.key)
        try transaction.buffer.append(
            .expect(row.key, mode == .forShare ? .value(row.value) : .version(version)), at: stamp)
        if mode == .forShare, isStrict { return }
        try transaction.buffer.append(.hold(row.key, row.value), at: stamp)
    }

    /// Announces a `COPY` in parts. Its first part locks new keys only if there are foreign keys.
    package func expectParts() { commitsParts = table.description.foreignKeys.isEmpty }

    /// Leaves the rows since the last part to the transaction, which needs their checks and locks.
    package func keepRows() throws(SQLError) {
        try checkUniqueness()
        commitsParts = false
        var rest = exchange(&unchecked, with: [])[...]
        while !rest.isEmpty {
            unchecked = Array(rest.prefix(Limits.sqlUniqueChecksAtOnce))
            (unlocked, rest) = (unchecked.map(\.key), rest.dropFirst(unchecked.count))
            try checkUniqueness()
        }
    }

    /// Commits what this command and its triggers have written, for a `COPY` in parts.
    package func commitPart() throws(SQLError) {
        try checkUniqueness()
        guard !keepsParts else { return }
        do { keepsParts = try !transaction.commitEntries(from: start) } catch
            where error.state == .serializationFailure
        {
            throw unchecked.first { $0.key == error.shownKey }?.duplicate ?? error
        }
        guard !keepsParts else { return try keepRows() }
        commitsParts = true
        (start, unchecked, reliesOnDescription) = (transaction.buffer.count, [], false)
    }

    /// The keys that `FOR KEY SHARE` protects. The cluster lacks an index of this transaction.
    private func uniqueKeys(of row: StoredRow) throws(SQLError) -> [Key] {
        var keys = [row.key]
        for index in table.indexes where index.isKey && index.isReady {
            if let key = try table.entry(in: index, of: row),
                transaction.buffer.change(of: key) == nil
            {
                keys.append(key)
            }
        }
        return keys
    }

    private func stamp(_ subtransaction: UInt32) throws(SQLError) -> Stamp {
        let stamp = Stamp(command: command, subtransaction: subtransaction)
        if !reliesOnDescription { try transaction.rely(on: table, at: stamp) }
        reliesOnDescription = true
        return stamp
    }

    private func claim(
        _ key: Key, in path: Table.Path, for cells: [SQLCell], at stamp: Stamp
    ) throws(SQLError) {
        if let change = transaction.buffer.change(of: key) {
            guard change.value == nil else { throw table.duplicate(in: path, cells) }
            return
        }
        try transaction.buffer.append(.expect(key, .absent), at: stamp)
        guard !free.contains(key) else { return }
        unchecked.append(NewKey(key: key, table: table, path: path, cells: cells))
        unlocked.append(key)
    }

    /// Whether the old row may remove or replace its key in a path.
    ///
    /// History: (1) a unique index is being filled, and has reached row A but not its duplicate B;
    /// (2) a client deletes B, and with it the entry of A; (3) the index becomes ready without A.
    private func isOwned(
        _ key: Key, in path: Table.Path, _ change: Change, _ stamp: Stamp
    ) throws(SQLError) -> Bool {
        guard !path.isReady, path.isUnique(at: key) else { return true }
        let entry = try transaction.newest([key], of: table)[0]
        if transaction.buffer.change(of: key) == nil {
            let expectation = entry?.version.map(KeyDemand.version) ?? .absent
            try transaction.buffer.append(.expect(key, expectation), at: stamp)
        }
        return entry?.value == change.old?.key.bytes
    }

    private func generateKey() -> Key { Key(table.rowPrefix.bytes + generatedKeys.next()) }
}

/// A unique key that may be taken already.
struct NewKey {
    let key: Key
    let table: Table
    let path: Table.Path
    let cells: [SQLCell]

    var duplicate: SQLError { table.duplicate(in: path, cells) }
}

/// The keys of rows without a primary key: a unique name and a number, in the order of insertion.
struct GeneratedKeys {
    let stem: Bytes
    var count: UInt64 = 0

    mutating func next() -> Bytes {
        var suffix = stem
        suffix.append(count, digits: 10)
        count += 1
        return suffix
    }
}
