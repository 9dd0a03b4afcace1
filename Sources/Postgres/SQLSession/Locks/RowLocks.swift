/// The locks of a SQL transaction on rows, unique keys and referenced values.
///
/// Each is taken in the cluster, and then mirrored in PostgreSQL. Locks only make transactions wait
/// instead of fail; the commit checks its expectations anyway. See docs/dev/row-locks.md.
package import Base

package final class RowLocks {
    package enum Mode: Sendable {
        /// An update that keeps the unique keys of its row, and any other change.
        case write, removal
        case forUpdate, forNoKeyUpdate, forShare, forKeyShare

        var isExplicit: Bool { self != .write && self != .removal }
        var isShared: Bool { self == .forShare || self == .forKeyShare }
        var excludesKeySharers: Bool { self == .removal || self == .forUpdate }
    }

    enum Outcome {
        case busy
        /// The transaction has used up its locks.
        case unlocked
        /// The row has to be read again.
        case locked
        /// The cluster has returned the newest row, and after it the further reads.
        case read(StoredRow?, [Reply])
    }

    /// A moment between two locks.
    typealias Mark = (remote: Int, mirrors: Int)

    let remote: ClusterTransaction
    let mirrors: MirrorLocks
    /// Rows that were locked for an update while others had them `FOR KEY SHARE`.
    var keyShared: Set<Key> = []
    /// The first lock after each change of the subtransaction.
    private var savepoints: [(subtransaction: UInt32, mark: Mark)] = []

    init(on cluster: Cluster, mirroredIn table: any MirrorTable) {
        (remote, mirrors) = (ClusterTransaction(on: cluster), MirrorLocks(table))
    }

    var cluster: Cluster { remote.cluster }

    func mark() -> Mark {
        let (mark, current) = ((remote.lastNumber, mirrors.count), mirrors.table.subtransaction)
        if savepoints.last?.subtransaction != current { savepoints.append((current, mark)) }
        return mark
    }

    func lock(
        row key: Key, of table: Table, _ wanted: Mode, waits: Bool, then reads: [HTTPCall]
    ) throws(SQLError) -> Outcome {
        // Without the cluster, only the mirror of the row lets a sharer wait for its deletion.
        let mode = wanted == .forKeyShare && !remote.isAvailable ? .forShare : wanted
        let name = LockName(key: mode == .forKeyShare ? key.keyShare : key, isShared: mode.isShared)
        let limit = mode.isExplicit ? Limits.sqlLocksForClauses : Limits.sqlLocksForWrites
        let start = mark()
        var outcome = Outcome.unlocked
        let isTaken = try take(name, isExplicit: mode.isExplicit, waits: waits, below: limit) {
            wait throws(SQLError) in
            outcome =
                mode.isShared
                ? try share(row: key, of: table, mode, wait, then: reads)
                : try exclude(row: key, of: table, mode, wait, then: reads)
            if case .busy = outcome { return false } else { return true }
        }
        guard isTaken else { return .busy }
        if !mode.isShared, try !passLocalKeySharers(of: key, mode, waits: waits) {
            try release(since: start)
            return .busy
        }
        guard case .unlocked = outcome else { return outcome }
        return mirrors.holds(name) ? .locked : .unlocked
    }

    /// Locks rows with one request, up to the first that needs a wait or is gone. So a statement
    /// never waits while it has a row that it has not reached.
    /// - Returns: the further reads.
    func lockAhead(_ rows: [Key], of table: Table, then reads: [HTTPCall]) throws(SQLError)
        -> [Reply]
    {
        let keys = Array(rows.prefix(max(0, Limits.sqlLocksForWrites - remote.count)))
        _ = mark()
        guard !keys.isEmpty,
            let (grants, replies) = try remote.tryToLock(
                keys, then: [.entry(table.sharingKey)] + reads)
        else { return [] }
        var kept = 0
        if try SQLTransaction.row(in: replies[0]) == nil {
            for (key, grant) in zip(keys, grants) {
                guard case .locked(let row?) = grant,
                    try mirrors.take(LockName(key: key), isExplicit: false, milliseconds: 0)
                else { break }
                remote.rowVersions[key] = row.version
                _ = try passLocalKeySharers(of: key, .write, waits: false)
                kept += 1
            }
        }
        try remote.unlock(Array(keys[kept...]))
        return Array(replies.dropFirst())
    }

    /// Locks unique keys that a command takes or frees, in one request if all are free.
    /// - Returns: their values and the further reads, or nil if the caller has to read them.
    package func lock(
        keys: [Key], then reads: [HTTPCall]
    ) throws(SQLError) -> (rows: [StoredRow?], replies: [Reply])? {
        let start = mark()
        if remote.count < Limits.sqlLocksForKeys,
            let (grants, replies) = try remote.tryToLock(keys, then: reads)
        {
            var rows: [StoredRow?] = []
            for (key, grant) in zip(keys, grants) {
                guard case .locked(let row) = grant,
                    try mirrors.take(LockName(key: key), isExplicit: false, milliseconds: 0)
                else { break }
                rows.append(row)
            }
            if rows.count == keys.count { return (rows, replies) }
            // Two commands with the same keys in the same order must not deadlock.
            try release(since: start)
        }
        for key in keys {
            try take(LockName(key: key)) { wait throws(SQLError) in try remote.lock(key, wait) }
        }
        return nil
    }

    func release(since mark: Mark) throws(SQLError) {
        mirrors.keep(first: mark.mirrors)
        try remote.unlock(after: mark.remote)
    }

    /// Releases the locks of a subtransaction and of those inside it, or after a failure all locks.
    package func rollBack(subtransaction: UInt32) throws(SQLError) {
        var first: Mark?
        while let last = savepoints.last, last.subtransaction >= subtransaction {
            first = savepoints.removeLast().mark
        }
        guard let first else { return }
        do { try release(since: first) } catch  where error.state != .serializationFailure {
            // After the rollback by an operator the id stays, so that the commit fails too.
            remote.abandon()
            throw error
        }
    }

    package func end() { remote.rollBack() }

    /// Waits for the lock of a unique key or a referenced value.
    func take(_ name: LockName, inCluster: (LockWait) throws(SQLError) -> Void) throws(SQLError) {
        _ = try take(name, isExplicit: false, waits: true, below: Limits.sqlLocksForKeys) {
            wait throws(SQLError) in
            if let wait { try inCluster(wait) }
            return true
        }
    }

    /// History: (1) A loses its lock in the cluster, and keeps the mirror; (2) B gets that lock and
    /// waits for the mirror; (3) A's commit waits for B. So B gives its lock back.
    private func take(
        _ name: LockName, isExplicit: Bool, waits: Bool, below budget: Int,
        inCluster: (LockWait?) throws(SQLError) -> Bool
    ) throws(SQLError) -> Bool {
        func mirror(within milliseconds: Int?) throws(SQLError) -> Bool {
            try mirrors.take(name, isExplicit: isExplicit, milliseconds: milliseconds)
        }
        var limit = budget
        var usesCluster: Bool { remote.isAvailable && remote.count < limit }
        let start = mark()
        guard waits else {
            guard try mirror(within: 0) else { return false }
            guard usesCluster, try !inCluster(nil) else { return true }
            try release(since: start)
            return false
        }
        let wait = LockWait(for: name, on: cluster, mirrors: mirrors)
        if !usesCluster {
            if try mirror(within: 0) { return true }
            // The cluster has to see this wait, even beyond the budget.
            limit = Limits.sqlLocksForClauses
        }
        var pause = Limits.sqlLostMirrorMilliseconds
        while usesCluster {
            _ = try inCluster(wait)
            if try mirror(within: 0) { return true }
            // As with a local row, a sharer passes a writer that only waits.
            if name.isShared, usesCluster, !mirrors.table.hasExclusiveHolder(name) { return true }
            if try mirror(within: Limits.sqlMirrorWaitMilliseconds) { return true }
            try release(since: start)
            // A may get its lock back, and then the cluster has to see that B waits.
            try wait.proceed(within: pause)
            pause = min(2 * pause, Limits.sqlLockSeconds * 1000)
        }
        // PostgreSQL applies `lock_timeout` to this wait.
        return try mirror(within: nil)
    }
}

extension SQLTransaction {
    /// Locks a stored row. A row that the cluster returns belongs to the description in use.
    func lock(
        row key: Key, of table: Table, _ mode: RowLocks.Mode, waits: Bool
    ) throws(SQLError) -> RowLocks.Outcome {
        guard let locks = locks(of: table) else { return .unlocked }
        let outcome = try locks.lock(
            row: key, of: table, mode, waits: waits, then: descriptionReads(of: table))
        if case .read(_, let replies) = outcome { try check(replies, describe: table) }
        return outcome
    }

    func lockAhead(_ rows: [Key], of table: Table) throws(SQLError) {
        guard let locks = locks(of: table) else { return }
        // A join may offer a row twice.
        var seen = Set<Key>()
        let keys = rows.filter {
            !locks.remote.holds($0) && buffer.change(of: $0) == nil && seen.insert($0).inserted
        }
        try check(
            locks.lockAhead(keys, of: table, then: descriptionReads(of: table)), describe: table)
    }

    /// Strengthens the lock of an updated row. Returns false if that needs a wait and may not.
    @discardableResult
    func excludeKeySharers(of key: Key, in table: Table, waits: Bool) throws(SQLError) -> Bool {
        guard locks?.keyShared.contains(key) == true,
            case .busy = try lock(row: key, of: table, .removal, waits: waits)
        else { return true }
        return false
    }

    /// Returns the newest stored values of the keys, if locking them has read them.
    func lock(keys: [Key], of table: Table) throws(SQLError) -> [StoredRow?]? {
        guard !keys.isEmpty, let locks = locks(of: table) else { return nil }
        if isolation != .readCommitted { try fix(view()) }
        guard let found = try locks.lock(keys: keys, then: descriptionReads(of: table)) else {
            return nil
        }
        try check(found.replies, describe: table)
        return found.rows
    }

    /// Reads a row that the statement will write, and locks it with the same request if it is free.
    /// It does not wait, because the holder may be inserting the row.
    func latestForWrite(_ key: Key, of table: Table) throws(SQLError) -> StoredRow? {
        guard let locks, locks.remote.isAvailable, !locks.remote.holds(key) else {
            return try latest(key, of: table, isWritten: true)
        }
        let start = locks.mark()
        guard case .read(let row, _) = try lock(row: key, of: table, .removal, waits: false) else {
            try locks.release(since: start)
            return try latest(key, of: table, isWritten: true)
        }
        if row == nil { try locks.release(since: start) }
        return row
    }

    /// Locks a referenced value. Its children share the lock, and its removal does not.
    package func lockReference(
        _ values: [SQLCell], in link: TableLink, isShared: Bool
    ) throws(SQLError) {
        let key = link.parentKey(values)
        guard let locks = locks(of: link.parent) else { return }
        // A removal needs the key itself too.
        let isSafe =
            buffer.parents.contains(key) || buffer.change(of: key) != nil || locks.remote.holds(key)
        if !isShared || !isSafe { try locks.lock(reference: key, isShared: isShared) }
    }

    /// nil for rows that no other transaction can see.
    func locks(of table: Table) -> RowLocks? { original(of: table) == nil ? nil : locks }

    private func descriptionReads(of table: Table) -> [HTTPCall] {
        hasDefined(table) ? [] : [.entry(table.descriptionKey)]
    }

    private func check(_ replies: [Reply], describe table: Table) throws(SQLError) {
        for reply in replies { _ = try version(of: table, in: reply) }
    }
}
