/// Carries out a `RecoveryPlan` on one stopped survivor.
///
///     apply all logs ─▶ rewrite the data ─▶ replace all logs ─▶ destroy the others
///
/// The second and the third step are one atomic write each. The data marks each new position like
/// an installed snapshot, so the store can be opened between them. After a crash all steps are
/// repeated; no node may start until they are complete. Keys outside the remaining regions are
/// erased by the next start, like all such keys.
internal import Base
internal import Placement
internal import Raft
package import Replication
package import Storage
internal import Transactions

package struct RecoverySteps {
    /// The size of the keys that one write erases: an engine holds a write in memory.
    private static let erasedBytes = 1 << 20

    private let plan: RecoveryPlan
    private let replica: ReplicaID
    private let kept: [RecoveryPlan.Region]
    private let log: any RaftLogStore
    private let data: any KeyValueEngine

    package init(
        _ plan: RecoveryPlan, on store: StoreID, log: any RaftLogStore, data: any KeyValueEngine
    ) {
        self.plan = plan
        replica = ReplicaID(on: store, generation: plan.number)
        kept = plan.regions.filter { $0.stores.contains(store) }
        self.log = log
        self.data = data
    }

    package func run() throws(StorageError) {
        for replica in try RecoveredReplica.all(log: log, data: data) {
            try replica.applyLog(to: data)
        }
        var batch = WriteBatch()
        for region in kept {
            guard try RecoveredReplica.applied(of: region.group, in: data)?.snapshot != region.start
            else { continue }
            try rewrite(region, into: &batch)
        }
        try data.write(batch, sync: true)

        let groups = try RecoveredReplica.storedGroups(in: data) + log.recover().map(\.group)
        let others = Set(groups).subtracting(kept.map(\.group)).sorted()
        try replaceLogs(destroying: others)
        for group in others {
            let destruction = ReplicaDestruction(replica, of: group)
            try erase(destruction.spans)
            try data.write(destruction.metadata, sync: false)
        }
        try data.write(WriteBatch(), sync: true)
    }

    private func replaceLogs(destroying others: [GroupID]) throws(StorageError) {
        var batch = LogBatch()
        for region in kept {
            let (group, position) = (region.group, region.start.position)
            batch.setBase(GroupBase(replica: replica, snapshot: region.start), of: group)
            batch.cut(group, from: position.index + 1)
            batch.setHardState(HardState(term: position.term, vote: nil), of: group)
        }
        for group in others { batch.destroy(replica, of: group) }
        try log.write(batch)
    }

    // MARK: The data

    private func rewrite(
        _ region: RecoveryPlan.Region, into batch: inout WriteBatch
    ) throws(StorageError) {
        let group = region.group
        let position = AppliedRecord(group: group, snapshot: region.start).encoded
        batch.put(.meta, RegionDescriptor.key(of: group), region.descriptor.encoded)
        batch.put(.meta, AppliedRecord.key(of: group), position)
        batch.put(.meta, AppliedRecord.stagedKey(of: group), position)
        if region.source == nil {
            // History: (1) a replica is destroyed, and the store stops while it erases the keys,
            // (2) the range begins empty on this store, (3) a part of its old keys returns.
            try erase(region.descriptor.dataRanges.map { KeySpan(.raw, $0) })
        }
        guard group != .first else { return try writeSystem(into: &batch) }
        if let source = region.source {
            if source.isFrozen { try unpack(source, for: region.descriptor) }
            try abandonSections(of: source, in: region.descriptor, into: &batch)
            if source.route.region != group {
                try InheritedRecords(of: region.descriptor, from: source)
                    .write(from: data.view(), into: &batch)
            }
        }
        guard !region.descriptor.versionedRange.isEmpty else { return }
        let oldest = try region.source.map(safePoint(after:)) ?? Timestamp(plan.present)
        batch.put(.raw, group.records.safePoint, SafePoint.encode(oldest))
    }

    /// The present, as far as the locks of a copy allow: their verdicts are deleted below the safe
    /// point. History without it: (1) a client has seen version 90, (2) the recovery loses that
    /// write, (3) the client reads at 90 before the region's first cleanup, and gets other values.
    private func safePoint(after source: RegionDescriptor) throws(StorageError) -> Timestamp {
        let view = data.view()
        let key = source.route.region.records.safePoint
        let stored = try SafePoint.read(view.get(.raw, key, tier: .disk)) ?? .zero
        let locks = try PartLock.all(of: source.versionedRange, in: view, tier: .disk) ?? []
        return max(stored, locks.map(\.id.start).reduce(Timestamp(plan.present), min))
    }

    /// The new leader removes the entries, and region 1 has all indexes built again.
    private func abandonSections(
        of source: RegionDescriptor, in region: RegionDescriptor, into batch: inout WriteBatch
    ) throws(StorageError) {
        let sections = try IndexSections.stored(of: source.route.region.records, in: data.view())
        guard sections != IndexSections() else { return }
        let rest = sections.abandoned(in: region.versionedRange)
        rest.store(in: region.route.region.records, into: &batch)
        // Another voter may have this copy from a seed, which has no index entries.
        if source.isFrozen { try erase(rest.all.map { KeySpan(.raw, $0.stored) }) }
    }

    /// Writes the keys of a copy that this store has in a seed (`Survivor.copiesInSeeds`).
    private func unpack(_ source: RegionDescriptor, for region: RegionDescriptor)
        throws(StorageError)
    {
        let parts = try StoredMerges.seeds(in: data.view()).filter(\.hasKeys).flatMap(\.parts)
        guard let part = parts.first(where: { $0.region == source }) else { return }
        let spans =
            ReplicaDestruction(replica, of: source.route.region).spans
            + RegionDescriptor.spansOfKeys(in: region.range)
        try erase(spans)
        var batch = part.content(in: spans)
        if !source.versionedRange.isEmpty {
            ExpiryIndex.addBacklog(
                region.versionedRange, of: source.route.region.records, to: &batch)
        }
        try data.write(batch, sync: false)
    }

    /// The safe point rises to the present, so a watch that continues from a lost version is
    /// refused. All indexes are built again: the regions have stopped at different moments, so
    /// their sections need not match the definitions.
    private func writeSystem(into batch: inout WriteBatch) throws(StorageError) {
        try erase([KeySpan(.raw, StoredMap.all), KeySpan(.raw, StoredMerges.allMarks)])
        for seed in try StoredMerges.seeds(in: data.view()) {
            batch.delete(.raw, StoredMerges.key(ofSeed: seed.group))
        }
        for region in plan.regions {
            let record = MapRecord(region.descriptor, membership: region.start.membership)
            StoredMap.put(record, into: &batch)
        }
        plan.state.put(into: &batch)
        var registry = RegionRegistry()
        registry.lastRegion = plan.lastRegion
        batch.put(.raw, RegionRegistry.key, registry.encoded)
        var time = try TimeRecord(data.get(.raw, TimeRecord.key, tier: .disk)) ?? TimeRecord()
        time.bound = plan.present
        batch.put(.raw, TimeRecord.key, time.encoded)
        batch.put(.raw, VersionPauses.key, VersionPauses(before: plan.present).encoded)
        batch.put(.raw, SafePoint.key, SafePoint.encode(Timestamp(plan.present)))
        batch.delete(.raw, DeletionRecord.key(of: .first))
        batch.delete(.raw, RegionRecords.first.sectionsKey)
        var indexes = try IndexTable(data.get(.raw, IndexTable.key, tier: .disk))
        guard !indexes.indexes.isEmpty else { return }
        indexes.rebuild(from: Timestamp(plan.present))
        batch.put(.raw, IndexTable.key, indexes.encoded)
    }

    private func erase(_ spans: [KeySpan]) throws(StorageError) {
        for var span in spans {
            var outcome = ScanOutcome.stopped
            while outcome == .stopped {
                var batch = WriteBatch()
                let (family, range) = (span.family, span.range)
                outcome = try data.view().scan(family, range, reverse: false, tier: .disk) {
                    key, _ in
                    span.range.start = Key(Bytes(key))
                    batch.delete(family, span.range.start)
                    return batch.byteCount < Self.erasedBytes ? .more : .stop
                }
                if !batch.isEmpty { try data.write(batch, sync: false) }
            }
        }
    }
}
