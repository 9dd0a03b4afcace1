/// The commit: the buffer, with the conditions under which it may be written.
///
/// READ COMMITTED reads at many versions, so it compares each key with what it has read. The other
/// levels name their snapshot. READ COMMITTED names a version too if it depends on a whole range,
/// or exceeds one request. A commit with checks of foreign keys or with locked rows prefers
/// comparisons at every level, because only they can ask for mere existence or for a value.
internal import Base

extension SQLTransaction {
    /// Commits the buffer. The transaction then continues as a new one.
    package func commit() throws(SQLError) {
        if buffer.hasWrites, let begunMigration {
            // The commit writes the guards, so a renewal or an expiry would be a conflict.
            do {
                try begunMigration.renew(seconds: Limits.sqlCommitLeaseSeconds, before: sendBuffer)
            } catch  where error.state == .transactionResolutionUnknown {
                // The commit may still arrive, and needs its leases and drafts.
                self.begunMigration = nil
                throw error
            }
        } else if buffer.hasWrites {
            try sendBuffer()
        }
        reset()
    }

    private func sendBuffer() throws(SQLError) {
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
            !hasDefined($0) && cluster.migration?.leases[$0.descriptionKey] == nil
        }
        let guards = GuardChoice(guarded, seed: cluster.transport.uniqueName())
        if !references.isEmpty {
            try commit(plan, checking: references, guards)
        } else if isolation == .readCommitted || (plan.hasHolds && reads.isEmpty),
            plan.fitsComparisons
        {
            try commitByComparison(plan, guards)
        } else if isolation == .readCommitted {
            try commit(plan, at: try advance(plan, to: ReadView(), guards), guards)
        } else {
            try commitAtSnapshot(plan, guards)
        }
    }

    /// Commits the entries from a position of the buffer on, and keeps the earlier ones.
    func commitEntries(from start: Int) throws(SQLError) {
        var part = buffer
        if start > 0 {
            part = try buffer.filter { position, entry in
                // A parent is noted only for its first child.
                if case .parent = entry { true } else { position >= start }
            }
        }
        var earlier = try buffer.filter { position, _ in position < start }
        let refusal = SQLError(
            .featureNotSupported,
            "COPY cannot commit in parts, because it depends on earlier changes of its transaction",
            hint: "Commit before the COPY, or set martlet.batch_rows to 0.")
        for table in tables.values where earlier.hasWrites && part.hasWrites(under: table.rowPrefix)
        {
            guard !hasDefined(table), !earlier.hasWrites(under: table.rowPrefix) else {
                throw refusal
            }
            for key in table.description.foreignKeys where key.parent != table.description.name {
                guard let parent = tables[Table.descriptionKey(table.schema, key.parent)] else {
                    continue
                }
                guard !hasDefined(parent), !earlier.hasWrites(under: parent.rowPrefix),
                    !earlier.isCleared(parent.rowPrefix)
                else { throw refusal }
            }
            // Loaders such as pgbench truncate a table that is empty, which changes nothing.
            for prefix in [table.rowPrefix, table.indexesPrefix] where earlier.isCleared(prefix) {
                guard try count(KeyRange(prefix: prefix), of: table, in: view()) == 0 else {
                    throw refusal
                }
                earlier = try earlier.filter { $1 != .clear(prefix) }
            }
        }
        let written = earlier.hasWrites ? part.changes(in: .all, before: .max) : []
        guard written.allSatisfy({ earlier.change(of: $0.key) == nil }) else { throw refusal }
        // The part has an open transaction of its own, so that the other locks remain.
        if let remote = locks?.remote, remote.count > 0 {
            try remote.unlock(CommitBody(part).writes.map(\.key))
        }
        (buffer, carrier) = (part, carrier.map { ClusterTransaction(on: $0.cluster) })
        defer { (buffer, links, carrier) = (earlier, LinkMemory(), locks?.remote) }
        try commit()
    }

    private func commitByComparison(_ plan: CommitBody, _ guards: GuardChoice) throws(SQLError) {
        let comparisons = plan.comparisons.map(guards.replace)
        while let failure = try send(plan, if: comparisons) {
            let (sent, meant) = (comparisons[failure].key, plan.comparisons[failure].key)
            guard sent != meant, let table = tables[meant] else { throw conflict(on: [meant]) }
            try cluster.restoreGuard(sent, of: table)
        }
    }

    /// A commit at a version would not notice a lease that is older, so it reads its guards first.
    /// - Returns: whether the guards are unchanged since the version.
    private func waitForLeases(
        _ plan: CommitBody, _ guards: GuardChoice, since version: UInt64
    ) throws(SQLError) -> Bool {
        let keys = plan.comparisons.filter { guards.replace($0) != $0 }
            .map { guards.replace($0).key }
        let found = try cluster.newest(keys)
        for case let row? in found where row.isLease {
            guard let table = tables[guards.original(of: row.key)] else { continue }
            // The commit of the migration may need the locked rows.
            carrier?.rollBack()
            try cluster.waitForLease(on: table, at: row.key)
        }
        return found.allSatisfy { $0?.isLease == false && $0?.version ?? .max <= version }
    }

    /// A parent that is named as read also conflicts with an update of its other columns, and a
    /// range with a child of another parent. So such a commit is repeated, and only the checks
    /// before it report a conflict.
    private func commit(
        _ plan: CommitBody, checking references: ReferenceChecks, _ guards: GuardChoice
    ) throws(SQLError) {
        var direct = plan
        direct.comparisons += references.parents
        if !references.hasRemovals, reads.isEmpty, direct.fitsComparisons {
            return try commitByComparison(direct, guards)
        }
        let triesSnapshot =
            isolation != .readCommitted && !references.hasRemovals
            && references.parents.count <= Limits.sqlReferencesPerCommit
        var failure = SQLError.conflict(on: nil)
        for attempt in 0..<Limits.sqlReferenceAttempts {
            var (checked, version) = (plan, UInt64?.none)
            if attempt > 0 || !triesSnapshot {
                let view = ReadView()
                version = try advance(plan, to: view, guards)
                checked.reads = try references.confirm(in: view)
            }
            do throws(SQLError) {
                guard let version else { return try commitAtSnapshot(direct, guards) }
                return try commit(checked, at: version, guards)
            } catch  where error.state == .serializationFailure && error.staleTable == nil {
                failure = error
            }
        }
        failure.hint = references.hint ?? failure.hint
        throw failure
    }

    /// A commit has one read version, and an early one would turn writes that the transaction has
    /// seen into conflicts. So everything is first confirmed up to the version of a new view.
    private func advance(
        _ plan: CommitBody, to newest: ReadView, _ guards: GuardChoice
    ) throws(SQLError) -> UInt64 {
        let version = try fix(newest)
        try confirm(plan.comparisons)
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

    /// Only a commit checks a range, and it needs a write: that of a key that never exists.
    private func probe(inSchemaOf key: Key) -> CommitBody {
        var probe = CommitBody()
        probe.isProbe = true
        let schema = Bytes(key.bytes.prefix { $0 != ascii("/") })
        probe.writes = [(Key(schema + "/.probes/".utf8 + cluster.transport.uniqueName()), nil)]
        return probe
    }

    private func commitAtSnapshot(_ original: CommitBody, _ guards: GuardChoice) throws(SQLError) {
        var plan = original
        // The cluster would take the transaction's own `nextval` for a conflict. A counter that is
        // left behind does no harm, because a new sequence resets it.
        plan.writes.removeAll {
            $0.value == nil && changedCounters.contains($0.key) && !SequenceDefinition.isKey($0.key)
        }
        guard !plan.writes.contains(where: { changedCounters.contains($0.key) }) else {
            throw SQLError(
                .featureNotSupported, "the transaction changes a sequence that it has used",
                hint: "Change the sequence in a transaction of its own.")
        }
        // Every other expectation stems from a read at the snapshot or later.
        let unconfirmed = plan.comparisons.filter {
            tables[$0.key] != nil && $0.expectation != .absent && !confirmed.contains($0)
        }
        try confirm(unconfirmed)
        try commit(plan, at: try fix(view()), guards)
    }

    private func commit(
        _ plan: CommitBody, at version: UInt64, _ chosen: GuardChoice
    ) throws(SQLError) {
        // A migration that was rolled back has changed the guards, but not the descriptions.
        let guards = try waitForLeases(plan, chosen, since: version) ? chosen : GuardChoice()
        var whole = plan
        whole.reads.keys += reads.keys.union(plan.comparisons.map { guards.replace($0).key })
        whole.reads.ranges.formUnion(reads.ranges + plan.watched.keys.map { KeyRange(prefix: $0) })
        let reply = try send(whole, at: version)
        if reply.status == 409, Cluster.member("code", of: reply) == "txn_conflict" {
            let conflicts = JSON(reply.body).object?["conflicts"]?.array ?? []
            let changed = conflicts.compactMap { $0.object?.bytes("key", "key_base64") }
            throw conflict(on: changed.map { guards.original(of: Key($0)) })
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

    private func conflict(on keys: [Key]) -> SQLError {
        keys.lazy.compactMap { self.tables[$0] }.first.map(SQLError.stale)
            ?? .conflict(on: keys.first)
    }
}
