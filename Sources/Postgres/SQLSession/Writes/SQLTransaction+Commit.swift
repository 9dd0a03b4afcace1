/// The commit: the buffer, with the conditions under which it may be written.
///
/// READ COMMITTED reads at many versions, so it compares each key with what it has read. The other
/// levels name their snapshot. READ COMMITTED names a version too if it depends on a whole range,
/// or exceeds one request. A commit with checks of foreign keys or with locked rows prefers
/// comparisons at every level, because only they can ask for mere existence or for a value.
/// A lease makes guards newer than a snapshot, so a commit that has or meets one leaves that too.
internal import Base
internal import JSONBytes

extension SQLTransaction {
    /// Commits the buffer. The transaction then continues as a new one.
    package func commit() throws(SQLError) {
        defer { unchecked = [] }
        if !buffer.hasWrites { try locks?.confirmStrictLocks() }
        do { try commit(isPart: false) } catch  where error.state == .serializationFailure {
            throw unchecked.first { $0.key == error.shownKey }?.duplicate ?? error
        }
        locks?.noteCommit()
    }

    private func commit(isPart: Bool) throws(SQLError) {
        if isPart { try writtenTables.admitArrivals() } else { writtenTables.forgetArrivals() }
        try Sequences.storeOwners(in: self)
        if buffer.hasWrites, let begunMigration {
            // New guards would end the lease of another transaction.
            for (_, table) in begunMigration.originals.sorted(by: { $0.key < $1.key })
            where hasDefined(table) {
                try lock(table, at: Stamp())
            }
            if !isPart { try confirmUnlockedReads() }
            // The commit checks the guards, so a renewal or an expiry would be a conflict.
            do {
                try begunMigration.renew(seconds: commitLeaseSeconds) {
                    () throws(SQLError) in
                    try begunMigration.locks.addChecks(to: &buffer, isPart: isPart)
                    try sendBuffer()
                    begunMigration.locks.noteCommit(of: buffer)
                }
            } catch  where error.state == .transactionResolutionUnknown {
                // The commit may still arrive, and needs its leases and drafts.
                self.begunMigration = nil
                throw error
            }
        } else if buffer.hasWrites {
            try sendBuffer()
        } else if hasStrictTableLock {
            try migration.renew(
                seconds: Limits.sqlLeaseSeconds, before: migration.locks.requireLeases)
        }
        reset()
    }

    /// Other servers wait this long if the backend is killed. Only a commit that is large or checks
    /// whole ranges may outlast the usual lease.
    private var commitLeaseSeconds: Int {
        let hasRanges = buffer.entries.contains {
            switch $0 {
            case .watch, .removal, .clear: true
            default: false
            }
        }
        let isShort =
            !hasRanges && !migration.locks.hasReads && reads.isEmpty
            && buffer.count <= Limits.sqlKeysPerBatch
        return isShort ? Limits.sqlLeaseSeconds : Limits.sqlCommitLeaseSeconds
    }

    private func sendBuffer() throws(SQLError) {
        try writtenTables.requireNoneOvertaken()
        let references = try ReferenceChecks(of: self)
        try markLargeTables()
        let plan = CommitBody(buffer)
        guard plan.clears.count + plan.writes.count <= Limits.sqlKeysPerTransaction else {
            throw WriteBuffer.tooManyKeys
        }
        guard plan.writtenBytes <= Limits.sqlBytesPerTransaction else {
            throw WriteBuffer.tooLarge(
                "writes more than \(Limits.sqlBytesPerTransaction >> 20) MiB")
        }
        let guarded = tables.values.filter {
            !hasDefined($0) && cluster.migration?.locks.covers($0) != true
        }
        let guards = GuardComparisons(guarded, written: writtenTables)
        guard references.isEmpty else { return try commit(plan, checking: references, guards) }
        for attempt in 0..<Limits.sqlTableLockAttempts {
            let usesSnapshot = attempt == 0 && canCommitAtSnapshot
            do throws(SQLError) {
                if !usesSnapshot || plan.hasHolds, reads.isEmpty, plan.fitsComparisons {
                    return try commitByComparison(plan, guards)
                }
                if usesSnapshot { return try commitAtSnapshot(plan, guards) }
                return try commit(plan, at: try advance(plan, to: ReadView(), guards), guards)
            } catch  where error.isGuardChange { continue }
        }
        throw .guardChange
    }

    /// `nextval` and `setval` ignore snapshots, so their writes must not count as conflicts.
    private var canCommitAtSnapshot: Bool {
        isolation != .readCommitted && !hasTableLocks
            && begunMigration?.sequenceLocks.isEmpty != false
            && changedCounters.allSatisfy { buffer.change(of: $0) == nil }
    }

    /// Commits the entries from a position of the buffer on, and keeps the earlier ones.
    /// - Returns: false if they depend on the earlier ones, and so have to stay in the buffer.
    func commitEntries(from start: Int) throws(SQLError) -> Bool {
        var part = buffer
        if start > 0 {
            part = try buffer.filter { position, entry in
                // A parent is noted only for its first child.
                if case .parent = entry { true } else { position >= start }
            }
        }
        var earlier = try buffer.filter { position, _ in position < start }
        for table in tables.values where earlier.hasWrites && part.hasWrites(under: table.rowPrefix)
        {
            guard !hasDefined(table), !earlier.hasWrites(under: table.rowPrefix) else {
                return false
            }
            for key in table.description.foreignKeys where key.parent != table.description.name {
                guard let parent = tables[Table.descriptionKey(table.schema, key.parent)] else {
                    continue
                }
                guard !hasDefined(parent), !earlier.hasWrites(under: parent.rowPrefix),
                    !earlier.isCleared(parent.rowPrefix)
                else { return false }
            }
            // Loaders such as pgbench truncate a table that is empty, which changes nothing.
            for prefix in [table.rowPrefix, table.indexesPrefix] where earlier.isCleared(prefix) {
                guard try count(KeyRange(prefix: prefix), of: table, in: view()) == 0 else {
                    return false
                }
                earlier = try earlier.filter { $1 != .clear(prefix) }
            }
        }
        let written = earlier.hasWrites ? part.changes(in: .all, before: .max) : []
        guard written.allSatisfy({ earlier.change(of: $0.key) == nil }) else { return false }
        // The part has an open transaction of its own, so that the other locks remain.
        if let remote = locks?.remote, remote.count > 0 {
            try remote.unlock(after: 0, among: Set(CommitBody(part).writes.map(\.key)))
        }
        (buffer, carrier) = (part, carrier.map { ClusterTransaction(on: $0.cluster, within: $0) })
        defer { (buffer, links, carrier) = (earlier, LinkMemory(), locks?.remote) }
        unlockedReads.forgetTables(writtenBy: part)
        let parents = part.parents.subtracting(earlier.parents)
        try commit(isPart: true)
        try locks?.forget(parents: parents)
        return true
    }

    private func commitByComparison(_ plan: CommitBody, _ guards: GuardComparisons) throws(SQLError)
    {
        let comparisons = plan.comparisons.map(guards.replace)
        while let failure = try send(plan, if: comparisons) {
            let (sent, meant) = (comparisons[failure].key, plan.comparisons[failure].key)
            guard sent != meant, let table = tables[meant] else { throw conflict(on: [meant]) }
            try requireUnwritten(table)
            if carrier?.isBesideLocks == true, try cluster.newest([sent])[0]?.isLease == true {
                releaseRowsForLease()
            }
            try cluster.restoreGuard(of: table)
        }
    }

    /// A changed guard fails a transaction that writes its table. One that only refers to it waits.
    private func requireUnwritten(_ table: Table) throws(SQLError) {
        guard writtenTables.guardVersion(of: table) != nil else { return }
        try confirm([table.comparison])
        throw .overtaken(table)
    }

    /// A commit at a version would not notice a lease that is older, so it reads its guards first.
    /// - Returns: whether the guards are unchanged since the version.
    private func waitForLeases(
        _ plan: CommitBody, _ guards: GuardComparisons, since version: UInt64
    ) throws(SQLError) -> Bool {
        let keys = plan.comparisons.filter { guards.replace($0) != $0 }
            .map { guards.replace($0).key }
        let found = try cluster.newest(keys)
        for (key, row) in zip(keys, found) {
            guard let table = tables[guards.original(of: key)] else { continue }
            if row?.version != writtenTables.guardVersion(of: table) { try requireUnwritten(table) }
            guard row?.isLease != false else { continue }
            if row != nil { releaseRowsForLease() }
            try cluster.restoreGuard(of: table)
        }
        return found.allSatisfy { $0?.isLease == false && $0?.version ?? .max <= version }
    }

    /// A parent that is named as read also conflicts with an update of its other columns, and a
    /// range with a child of another parent. So such a commit is repeated, and only the checks
    /// before it report a conflict.
    private func commit(
        _ plan: CommitBody, checking references: ReferenceChecks, _ guards: GuardComparisons
    ) throws(SQLError) {
        var direct = plan
        direct.comparisons += references.parents
        if !references.hasRemovals, reads.isEmpty, direct.fitsComparisons {
            return try commitByComparison(direct, guards)
        }
        // A failed attempt releases strict locks. So with such locks, the first attempt avoids
        // needless conflicts, and lets the open transaction check the parents that it holds.
        let holder = locks?.isStrict == true && carrier === locks?.remote ? carrier : nil
        let triesSnapshot =
            holder == nil && canCommitAtSnapshot && !references.hasRemovals
            && references.parents.count <= Limits.sqlReferencesPerCommit
        var failure = SQLError.conflict(on: nil)
        for attempt in 0..<Limits.sqlReferenceAttempts {
            // The commit would regain the locks too, but each request after the choice of the
            // version makes a conflict more likely.
            try locks?.regainStrictLocks()
            var (checked, version) = (plan, UInt64?.none)
            if attempt > 0 || !triesSnapshot {
                let view = ReadView()
                version = try advance(plan, to: view, guards)
                checked.reads = try references.confirm(in: view)
                if let holder { checked.reads.keys.removeAll(where: holder.holds) }
            }
            do throws(SQLError) {
                guard let version else { return try commitAtSnapshot(direct, guards) }
                return try commit(checked, at: version, guards)
            } catch  where error.state == .serializationFailure && error.staleTable == nil {
                failure = error
                if locks?.hasLostStrictLocks == true { break }
            }
        }
        failure.hint = references.hint ?? failure.hint
        throw failure
    }

    /// A commit has one read version, and an early one would turn writes that the transaction has
    /// seen into conflicts. So everything is first confirmed up to the version of a new view.
    private func advance(
        _ plan: CommitBody, to newest: ReadView, _ guards: GuardComparisons
    ) throws(SQLError) -> UInt64 {
        let version = try fix(newest)
        try confirm(plan.separatingNewKeys().comparisons)
        for (prefix, start) in plan.watched.sorted(by: { $0.key < $1.key }) {
            var probe = probe(inSchemaOf: prefix)
            probe.watched = [prefix: start]
            try commit(probe, at: start, guards)
        }
        if !reads.isEmpty, let key = plan.writes.first?.key ?? plan.clears.first {
            try commit(probe(inSchemaOf: key), at: try fix(view()), guards)
        }
        return version
    }

    /// Whether a key with a prefix was written after a version.
    func hasChanges(under prefix: Key, since version: UInt64) throws(SQLError) -> Bool {
        var probe = probe(inSchemaOf: prefix)
        probe.watched = [prefix: version]
        do throws(SQLError) {
            try commit(probe, at: version, GuardComparisons())
        } catch  where error.state == .serializationFailure { return true }
        return false
    }

    /// Only a commit checks a range, and it needs a write: that of a key that never exists.
    private func probe(inSchemaOf key: Key) -> CommitBody {
        var probe = CommitBody()
        probe.isProbe = true
        let schema = Bytes(key.bytes.prefix { $0 != ascii("/") })
        probe.writes = [(Key(schema + "/.probes/".utf8 + cluster.transport.uniqueName()), nil)]
        return probe
    }

    private func commitAtSnapshot(_ plan: CommitBody, _ guards: GuardComparisons) throws(SQLError) {
        // Every other expectation stems from a read at the snapshot or later.
        let unconfirmed = plan.comparisons.filter {
            tables[$0.key] != nil && $0.expectation != .absent && !confirmed.contains($0)
        }
        try confirm(unconfirmed)
        try commit(plan, at: try fix(view()), guards)
    }

    private func commit(
        _ plan: CommitBody, at version: UInt64, _ guards: GuardComparisons
    ) throws(SQLError) {
        guard try waitForLeases(plan, guards, since: version) else { throw .guardChange }
        var whole = plan.separatingNewKeys()
        whole.reads.keys += reads.keys.union(whole.comparisons.map { guards.replace($0).key })
        whole.reads.ranges.formUnion(reads.ranges + plan.watched.keys.map { KeyRange(prefix: $0) })
        let reply = try send(whole, at: version)
        if reply.status == 409, Cluster.member("code", of: reply) == "txn_conflict" {
            let conflicts = JSON(reply.body).object?["conflicts"]?.array ?? []
            let changed = conflicts.compactMap { $0.object?.bytes("key", "key_base64") }
                .map { Key($0) }
            if changed.contains(where: { guards.original(of: $0) != $0 }) { throw .guardChange }
            throw conflict(on: changed)
        }
        guard try Cluster.body(of: reply).version != nil else {
            throw .unexpectedResponse("a commit without a version")
        }
    }

    /// Throws a conflict unless the comparisons are true now.
    func confirm(_ comparisons: [Comparison]) throws(SQLError) {
        for start in stride(from: 0, to: comparisons.count, by: Limits.sqlComparisonsAtOnce) {
            let part = Array(comparisons[start...].prefix(Limits.sqlComparisonsAtOnce))
            if let failure = try askNewest(part, [], of: nil).failure {
                throw conflict(on: [part[failure].key])
            }
        }
    }

    func conflict(on keys: [Key]) -> SQLError {
        if let table = keys.lazy.compactMap({ self.tables[$0] }).first { return .stale(table) }
        var error = SQLError.conflict(on: keys.first)
        if let key = keys.first, begunMigration?.locks.covers(row: key) == true {
            error.hint = "Repeat the transaction. Begin it with LOCK TABLE, and avoid long pauses."
        }
        return error
    }
}
