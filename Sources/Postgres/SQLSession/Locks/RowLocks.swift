/// The locks of a SQL transaction on rows and unique keys.
///
/// Each is taken in the cluster, and then mirrored in PostgreSQL. Those of writes only make
/// transactions wait instead of fail, because the commit checks its expectations anyway. The lock
/// of a `FOR` clause is *strict*: its loss fails the commit. See docs/dev/row-locks.md.
package import Base

package final class RowLocks {
    package enum Mode: Sendable {
        /// An update that keeps the unique keys of its row, and any other change.
        case write, removal
        case forUpdate, forNoKeyUpdate, forShare, forKeyShare
        /// The row to which a child refers, and a unique key that a command takes or frees.
        case parent, uniqueKey

        var isExplicit: Bool {
            switch self {
            case .forUpdate, .forNoKeyUpdate, .forShare, .forKeyShare: true
            case .write, .removal, .parent, .uniqueKey: false
            }
        }

        var strength: LockStrength {
            switch self {
            case .forKeyShare, .parent: .exists
            case .forShare: .shared
            case .write, .forNoKeyUpdate, .uniqueKey: .update
            case .removal, .forUpdate: .exclusive
            }
        }
    }

    enum Outcome {
        case busy
        /// The transaction has used up its locks.
        case unlocked
        /// The row has to be read again.
        case locked
        /// The cluster has returned the newest row.
        case read(StoredRow?)
    }

    /// A moment between two locks.
    typealias Mark = (remote: Int, mirrors: Int)

    let remote: ClusterTransaction
    let mirrors: MirrorLocks
    /// The row of each referenced key that was locked, so that a commit can lock it again.
    var parentRows: [Key: Key] = [:]
    /// The same for the keys beyond the limit of locks (`SurplusParents`).
    var surplusRows: [Key: Key] = [:]
    /// A lock that was busy a moment ago. A further attempt without a wait would be in vain.
    var busyRow: LockName?
    var strict = StrictLocks()
    /// The reads since the first strict lock; nil before that lock.
    var reads: LockedReads?
    /// The first lock after each change of the subtransaction.
    private var savepoints: [(subtransaction: UInt32, mark: Mark)] = []

    init(on cluster: Cluster, mirroredIn table: any MirrorTable) {
        (remote, mirrors) = (ClusterTransaction(on: cluster), MirrorLocks(table))
    }

    var cluster: Cluster { remote.cluster }

    func mark() -> Mark {
        let (mark, current) = (
            (remote.held.lastNumber, mirrors.count), mirrors.table.subtransaction
        )
        if savepoints.last?.subtransaction != current { savepoints.append((current, mark)) }
        return mark
    }

    /// How many further keys the cluster is asked to lock in a mode.
    func room(for mode: Mode) -> Int {
        let limit =
            mode.isExplicit
            ? Limits.sqlLocksForClauses
            : mode == .uniqueKey ? Limits.sqlLocksForKeys : Limits.sqlLocksForWrites
        return max(
            0,
            min(
                limit - remote.count,
                mode == .parent ? Limits.sqlLockedParents - parentRows.count : .max))
    }

    /// History: (1) A loses its lock in the cluster, and keeps the mirror; (2) B gets that lock and
    /// waits for the mirror; (3) A's commit waits for B. So B gives its lock back.
    /// - Parameter table: its description is checked with the same request.
    func lock(_ key: Key, of table: Table?, for mode: Mode, waits: Bool) throws(SQLError) -> Outcome
    {
        let (name, start) = (LockName(key: key, strength: mode.strength), mark())
        func mirror(within milliseconds: Int?) throws(SQLError) -> Bool {
            try mirrors.take(name, isExplicit: mode.isExplicit, milliseconds: milliseconds)
        }
        var usesCluster = remote.holds(key) || room(for: mode) > 0
        // The cluster has to see a wait, even beyond the budget.
        if !usesCluster, waits { usesCluster = try !mirror(within: 0) && room(for: .forUpdate) > 0 }
        if !waits, try !mirror(within: 0), mirrors.table.hasHolder(against: name) { return .busy }
        let wait = LockWait(for: name, on: cluster, mirrors: mirrors)
        var pause = Limits.sqlLostMirrorMilliseconds
        var awaited: [ClusterTransaction.Grant]?
        func nextGrants() throws(SQLError) -> [ClusterTransaction.Grant]? {
            if let grants = awaited.take() { return grants }
            return try remote.tryToLock([key], as: mode.strength, of: table)
        }
        if busyRow.take() == name, waits, usesCluster {
            try cluster.writtenTables?.admitArrivals()
            awaited = try remote.queue(wait, forRowOf: table)
        }
        while usesCluster, let grants = try nextGrants() {
            guard case .locked(let row) = grants[0] else {
                guard waits else {
                    try release(since: start)
                    return .busy
                }
                awaited = try remote.queue(wait, forRowOf: table)
                continue
            }
            if mode.isExplicit, try !remote.hasSurvived() { continue }
            if try mirror(within: 0) || !waits { return .read(row) }
            // As with a local row, it passes a session that only waits. PostgreSQL lets a holder of
            // a weaker mirror pass as soon as that begins to wait.
            if !mirrors.table.hasHolder(against: name) {
                _ = try mirror(within: mirrors.holds(LockName(key: key, strength: .exists)) ? 1 : 0)
                return .read(row)
            }
            if try mirror(within: Limits.sqlMirrorWaitMilliseconds) {
                // If the lock has not lasted either, A may have changed the row meanwhile.
                return try remote.hasSurvived() ? .read(row) : .locked
            }
            try release(since: start)
            // A may get its lock back, and then the cluster has to see that B waits.
            try wait.proceed(within: pause)
            pause = min(2 * pause, Limits.sqlLockSeconds * 1000)
        }
        // PostgreSQL applies `lock_timeout` to this wait.
        guard try mirror(within: waits ? nil : 0) else { return .busy }
        return mirrors.holds(name) ? .locked : .unlocked
    }

    /// Locks keys with one request, up to the first that needs a wait or has an unwanted value. So
    /// a statement never waits while it has a key that it has not reached.
    /// - Returns: the values of the locked keys, or nil if the cluster gives no such locks.
    func lockAhead(
        _ keys: [Key], of table: Table?, for mode: Mode,
        while isWanted: (Int, StoredRow?) throws(SQLError) -> Bool = { _, _ in true }
    ) throws(SQLError) -> [StoredRow?]? {
        let start = mark()
        guard !keys.isEmpty,
            let grants = try remote.tryToLock(keys, as: mode.strength, of: table)
        else { return nil }
        var rows: [StoredRow?] = []
        for (key, grant) in zip(keys, grants) {
            let name = LockName(key: key, strength: mode.strength)
            guard case .locked(let row) = grant, try isWanted(rows.count, row),
                try mirrors.take(name, isExplicit: mode.isExplicit, milliseconds: 0)
            else { break }
            rows.append(row)
        }
        guard rows.count < keys.count else { return rows }
        try remote.unlock(after: start.remote, among: Set(keys).subtracting(keys[..<rows.count]))
        return rows
    }

    /// Locks unique keys that a command takes or frees, in one request if all are free.
    /// - Returns: their values, or nil if the caller has to read them.
    package func lock(keys: [Key], of table: Table?) throws(SQLError) -> [StoredRow?]? {
        let rows = room(for: .uniqueKey) > 0 ? try lockAhead(keys, of: table, for: .uniqueKey) : nil
        if rows?.count == keys.count { return rows }
        for key in keys.dropFirst(rows?.count ?? 0) {
            _ = try lock(key, of: nil, for: .uniqueKey, waits: true)
        }
        return nil
    }

    /// Makes the locks of updated rows exclusive. Returns false if that needs a wait and may not.
    @discardableResult
    func excludeKeySharers(of rows: [Key], waits: Bool) throws(SQLError) -> Bool {
        // No other transaction has seen a row that this one has inserted.
        func isShareable(_ key: Key) -> Bool {
            !remote.held.contains(key, .exclusive) && remote.held.versions[key] != 0
        }
        let held = rows.filter { isShareable($0) && remote.holds($0) }
        if held.count > 1 { _ = try lockAhead(held, of: nil, for: .removal) }
        for key in rows where isShareable(key) {
            let name = LockName(key: key, strength: .exclusive)
            if !remote.holds(key), try mirrors.take(name, isExplicit: false, milliseconds: 0) {
                continue
            }
            if case .busy = try lock(key, of: nil, for: .removal, waits: waits) { return false }
        }
        return true
    }

    // MARK: Releases

    func noteCommit() { (strict, reads, parentRows, surplusRows) = (StrictLocks(), nil, [:], [:]) }

    func release(since mark: Mark) throws(SQLError) {
        mirrors.keep(first: mark.mirrors)
        try remote.unlock(after: mark.remote)
    }

    /// Releases only the locks on these keys.
    func release(_ keys: Set<Key>, since mark: Mark) throws(SQLError) {
        mirrors.release(keys, afterFirst: mark.mirrors)
        try remote.unlock(after: mark.remote, among: keys)
    }

    func release(parents keys: [Key], since mark: Mark) throws(SQLError) {
        for key in keys { (parentRows[key], surplusRows[key]) = (nil, nil) }
        try release(since: mark)
    }

    /// Their children are committed, which makes room for the parents of the next part. A row stays
    /// locked if a write or a `FOR` clause may need it.
    func forget(parents keys: Set<Key>) throws(SQLError) {
        let rows = keys.compactMap { parentRows[$0] ?? surplusRows[$0] }
            .filter { !remote.held.contains($0, .shared) }
        if !isStrict { try remote.unlock(after: 0, among: Set(rows)) }
        for key in keys { (parentRows[key], surplusRows[key]) = (nil, nil) }
    }

    /// Releases the locks of a subtransaction and of those inside it, or after a failure all locks.
    package func rollBack(subtransaction: UInt32) throws(SQLError) {
        strict.rollBack(subtransaction: subtransaction)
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
}
