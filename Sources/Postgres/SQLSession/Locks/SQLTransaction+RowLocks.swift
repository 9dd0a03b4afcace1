/// Connects a transaction with its `RowLocks`. A row that comes with its lock belongs to the
/// description in use.
internal import Base

extension SQLTransaction {
    /// nil for rows that no other transaction can see.
    func locks(of table: Table) -> RowLocks? { original(of: table) == nil ? nil : locks }

    /// nil if the cluster does not have its description yet.
    func stored(_ table: Table) -> Table? { hasDefined(table) ? nil : table }

    func lock(
        row key: Key, of table: Table, _ mode: RowLocks.Mode, waits: Bool
    ) throws(SQLError) -> RowLocks.Outcome {
        try locks(of: table)?.lock(key, of: stored(table), for: mode, waits: waits) ?? .unlocked
    }

    func lockAhead(_ rows: [Key], of table: Table, for mode: RowLocks.Mode) throws(SQLError) {
        guard let locks = locks(of: table) else { return }
        // A join may offer a row twice.
        var (seen, room) = (Set<Key>(), locks.room(for: mode))
        let keys = rows.filter { key in
            guard !locks.remote.held.contains(key, mode.strength), seen.insert(key).inserted
            else { return false }
            guard !locks.remote.holds(key) else { return locks.remote.held.versions[key] != 0 }
            guard buffer.change(of: key) == nil else { return false }
            room -= 1
            return room >= 0
        }
        _ = try locks.lockAhead(keys, of: stored(table), for: mode) { $1 != nil }
    }

    /// Returns the newest stored values of the keys, if locking them has read them.
    func lock(keys: [Key], of table: Table) throws(SQLError) -> [StoredRow?]? {
        guard !keys.isEmpty, let locks = locks(of: table) else { return nil }
        if isolation != .readCommitted { try fix(view()) }
        return try locks.lock(keys: keys, of: stored(table))
    }

    /// Reads a row that the statement will lock, and locks it with the same request if it is free.
    ///
    /// History if this read waited for the lock: (1) A inserts a row; (2) B's `UPDATE` waits for
    /// it, although the row does not exist for B. So a busy row is read without a lock, and the
    /// statement then queues for the lock at once.
    func latest(_ key: Key, of table: Table, for mode: RowLocks.Mode) throws(SQLError) -> StoredRow?
    {
        guard let locks, locks.remote.isAvailable else {
            return try latest(key, of: table, isWritten: true)
        }
        let start = locks.mark()
        let outcome = try lock(row: key, of: table, mode, waits: false)
        if case .read(let row?) = outcome { return row }
        try locks.release(since: start)
        switch outcome {
        case .read: return nil
        case .locked, .unlocked: return try latest(key, of: table, isWritten: true)
        case .busy:
            let row = try newest([key], of: table)[0]
            if row != nil { locks.busyRow = LockName(key: key, strength: mode.strength) }
            return row
        }
    }

    // MARK: Parents

    /// Locks the row with a referenced key. Returns whether it exists, or nil if that is unknown.
    ///
    /// History if it locked an index entry: (1) A locks the row `FOR UPDATE`; (2) B refers to a
    /// unique column, and passes.
    func lockParent(_ key: Key, in link: TableLink) throws(SQLError) -> Bool? {
        guard let locks, !hasDefined(link.parent) else { return nil }
        var last: Key?
        for _ in 0..<Limits.sqlParentMoves {
            guard let owner = try rows(of: [key], in: link).first, owner != last else {
                return isolation == .readCommitted ? false : nil
            }
            let (start, hasRoom) = (locks.mark(), locks.room(for: .parent) > 0)
            let outcome = try locks.lock(owner, of: link.parent, for: .parent, waits: true)
            if hasRoom { locks.parentRows[key] = owner } else { locks.surplusRows[key] = owner }
            guard case .read(let row) = outcome else { return nil }
            if let row, try link.isParent(row, of: key) { return isHidden(row) ? nil : true }
            try locks.release(since: start)
            last = owner
        }
        throw .conflict(on: key)
    }

    /// Locks many parents, up to the first that is missing or needs a wait.
    /// - Returns: how many of the keys need no further lock, and how many of these were found.
    func lockParents(_ keys: [Key], in link: TableLink) throws(SQLError) -> (
        passed: Int, found: Int
    ) {
        guard let locks, !hasDefined(link.parent) else { return (keys.count, 0) }
        let owners = try rows(of: keys, in: link)
        let wanted = Array(owners.prefix(locks.room(for: .parent)))
        let rows = try locks.lockAhead(wanted, of: link.parent, for: .parent) {
            position, row throws(SQLError) in
            if let row { try link.isParent(row, of: keys[position]) } else { false }
        }
        var passed = rows?.count ?? 0
        if rows == nil || passed == wanted.count {
            for owner in owners[passed...] {
                let name = LockName(key: owner, strength: .exists)
                guard try locks.mirrors.take(name, isExplicit: false, milliseconds: 0) else {
                    break
                }
                passed += 1
            }
        }
        for (key, owner) in zip(keys, wanted.prefix(passed)) { locks.parentRows[key] = owner }
        for (key, owner) in zip(keys, owners[..<passed]).dropFirst(wanted.count) {
            locks.surplusRows[key] = owner
        }
        return (passed, rows?.prefix { $0.map(isHidden) == false }.count ?? 0)
    }

    /// The parent rows whose locks were lost. History if a commit did without them: (1) A locks the
    /// folder `FOR UPDATE`, and sees no files; (2) the file is committed; (3) A deletes both.
    var unlockedParents: [Key] {
        guard let locks else { return [] }
        return locks.parentRows.filter { buffer.parents.contains($0) && !locks.remote.holds($1) }
            .values.sorted()
    }

    /// A row that the commit writes needs no further lock.
    var surplusParents: SurplusParents {
        guard let locks, !locks.surplusRows.isEmpty else { return SurplusParents([]) }
        let rows = locks.surplusRows.filter { key, row in
            buffer.parents.contains(key) && !locks.remote.holds(row)
                && buffer.change(of: row) == nil && !buffer.isCleared(row)
        }
        return SurplusParents(rows.values.sorted())
    }

    /// The keys of the rows that have the referenced keys, up to the first missing index entry.
    private func rows(of keys: [Key], in link: TableLink) throws(SQLError) -> [Key] {
        if isolation != .readCommitted { try fix(view()) }
        guard link.refersToIndex else { return keys }
        return try newest(keys, of: link.parent).map { Key($0?.value ?? []) }
            .prefix { $0.bytes.starts(with: link.parent.rowPrefix.bytes) }
    }
}
