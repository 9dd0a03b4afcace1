/// The log entries that let a replica continue after a majority of its group was lost: a membership
/// with only this replica, and the table of stores without the others, in a new term.
///
/// A membership takes effect when it is in the log. So the replica starts as the only member,
/// elects itself, and commits all entries of its log, including those that were not committed
/// before. No entry is dropped, because each may have been acknowledged. The new term is one above
/// the last known term. No replica has voted in it, and the lost replicas cannot return, because
/// the cluster gets a new id at the same time (`StoreIdentity`).
///
/// Region 1 decides whether a recovery is allowed. Every other region gets the same membership in
/// the same batch, so a crash never leaves some regions in the old cluster.
package import Base
package import Raft
package import Storage
internal import Transactions

package struct QuorumRecovery: Sendable {
    package let group: GroupID
    package let loss: QuorumLoss
    /// The position of the last entry. A greater one means that this replica has more data.
    package let last: LogPosition
    /// An index that is known to be committed, because the data on disk includes it.
    package let applied: LogIndex
    package let hardState: HardState
    /// The new table, without the other stores. Their numbers are not reused.
    package let table: StoreTable
    /// The other regions whose data the store has, by id.
    package let others: [RecoveredReplica]
    /// The ranges that are in none of the store's regions: their snapshots had not arrived.
    package let missing: [KeyRange]
    /// The new registry; nil if the cluster has one region.
    private let registry: RegionRegistry?
    /// The writes of `endHistory`: `history` for region 1, and `sections` for the other regions.
    private var history = WriteBatch()
    private var sections: [GroupID: WriteBatch] = [:]

    /// The new term.
    package var term: Term { hardState.term + 1 }

    /// - Parameter others: the other replicas of the store, including the children of all splits in
    ///   its logs.
    package init(
        of recovered: RecoveredReplica, others: [RecoveredReplica] = [], _ stored: StoreTable,
        lost: [StoreID]
    ) throws(QuorumLoss.Refusal) {
        let everyone = recovered.membership.everyone
        loss = try QuorumLoss(
            of: recovered.id, in: recovered.membership,
            lost: lost.map { store in
                everyone.first { $0.store == store } ?? ReplicaID(on: store)
            })
        group = recovered.group
        last = recovered.last
        applied = recovered.applied
        hardState = recovered.hardState
        let known = recovered.lastTable ?? stored
        let members = everyone + others.flatMap(\.membership.everyone)
        let greatest = members.map(\.store.number).max() ?? 0
        var table = StoreTable()
        // The numbers of removed stores are never reused.
        table.next = max(known.next, greatest + 1)
        table[recovered.id.store] = known[recovered.id.store]
        self.table = table
        self.others = others.filter(\.region.isInitialized)
        missing = Self.gaps(between: ([recovered] + self.others).map(\.region.range))
        // History that this prevents: (1) this store has a split, but lacks the entry of region 1
        // that granted its id, (2) the recovered cluster grants the id again. No store is leaving
        // any more: the only one that remains must not remove itself.
        registry = others.map(\.group).max().map { last in
            var registry = RegionRegistry()
            registry.lastRegion = last
            return registry
        }
    }

    /// Raises the safe point of region 1 to the present, and its timestamps above that. The other
    /// regions follow it. History that this prevents: (1) a client has seen version 90, (2) the
    /// recovery loses that write, (3) the client resumes its watch from 90, and keeps the value.
    ///
    /// It also has all indexes built again.
    package mutating func endHistory(
        of recovered: RecoveredReplica, in data: any KeyValueEngine, at now: WallTime
    ) throws(StorageError) {
        let keys = recovered.region.versionedRange
        let view = try recovered.finalView(
            of: [
                KeySpan(.raw, only: TimeRecord.key), KeySpan(.raw, only: SafePoint.key),
                KeySpan(.raw, VersionedSpace.range(keys, under: PartLock.prefix)),
                KeySpan(.raw, only: IndexTable.key),
            ], in: data)
        var time = try TimeRecord(view.get(.raw, TimeRecord.key, tier: .disk)) ?? TimeRecord()
        time.bound = WallTime(milliseconds: max(time.start, now).milliseconds + 1)
        // A region deletes verdicts below its own safe point, whatever its own locks still need.
        let waiting = (try PartLock.all(of: keys, in: view, tier: .disk) ?? [])
            .filter { $0.id != $0.primary && keys.contains($0.primary.anchor) }
        let wanted = waiting.map(\.id.start).reduce(Timestamp(time.bound), min)
        let stored = try SafePoint.read(view.get(.raw, SafePoint.key, tier: .disk)) ?? .zero
        history = WriteBatch()
        history.put(.raw, TimeRecord.key, time.encoded)
        history.put(.raw, VersionPauses.key, VersionPauses(before: time.bound).encoded)
        history.put(.raw, SafePoint.key, SafePoint.encode(max(wanted, stored)))
        try IndexTable.rebuild(in: view, at: time.bound, into: &history)
        sections = try Self.abandonSections(of: [recovered] + others, in: data)
        if let own = sections.removeValue(forKey: group) { history.append(own) }
    }

    /// The last range is that of region 1, which has no end.
    private static func gaps(between ranges: [KeyRange]) -> [KeyRange] {
        let sorted = ranges.sorted { $0.start < $1.start }
        return zip([Key.least] + sorted.compactMap(\.end), sorted)
            .map { KeyRange(start: $0, end: $1.start) }.filter { !$0.isEmpty }
    }

    /// All entries in one batch, which is written atomically.
    package var batch: LogBatch {
        var stores = WriteBatch()
        stores.put(.meta, StoreTable.key, table.encoded)
        if let registry { stores.put(.raw, RegionRegistry.key, registry.encoded) }
        stores.append(history)
        var batch = LogBatch()
        add(stores, to: group, as: loss.replica, after: last, in: term, &batch)
        for other in others {
            // A region whose split is only in its parent's log has no log yet.
            batch.setBase(other.base, of: other.group)
            add(
                sections[other.group], to: other.group, as: other.id, after: other.last,
                in: other.hardState.term + 1, &batch)
        }
        return batch
    }

    /// Adds the new membership to a log, and then the command if there is one.
    private func add(
        _ command: WriteBatch?, to group: GroupID, as replica: ReplicaID, after last: LogPosition,
        in term: Term, _ batch: inout LogBatch
    ) {
        var entries = [Entry(term: term, .membership(loss.after))]
        var records = [EntryRecord.encode(entries[0])]
        if let command = command.map({ CommandRecord.encode($0) }) {
            entries.append(Entry(term: term, .command(byteCount: command.count)))
            records.append(EntryRecord.encode(entries[1], command: command))
        }
        let first = last.index + 1
        let write = LogWrite(
            token: DurabilityToken(number: 0), hardState: HardState(term: term, vote: nil),
            firstIndex: first, entries: entries)
        batch.add(write, of: group, replica: replica) { records[Int($0 - first)] }
    }
}

extension RecoveredReplica {
    /// The table in the last entry that contains one and is not applied yet; nil if there is none.
    fileprivate var lastTable: StoreTable? {
        var found: StoreTable?
        for record in records {
            do throws(DecodeError) {
                guard let batch = try CommandRecord.batch(ofEntry: record) else { continue }
                for operation in batch.operations
                where operation.kind == .put && operation.family == .meta
                    && batch.arena[operation.key].elementsEqual(StoreTable.key.bytes)
                {
                    found = try StoreTable(decoding: Bytes(batch.arena[operation.value]))
                }
            } catch {
                // An unreadable entry stops the replica with an error when it is applied.
                continue
            }
        }
        return found
    }
}
