/// Region 1 decides the changes of its `IndexTable`.
///
/// They take the latch of the `RestoreTable`, so each of the two tables is decided on the applied
/// state of the other.
internal import Base
internal import Commands
internal import Placement
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    mutating func decide(
        _ change: IndexChange, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        let command = Command.index(.table(change))
        if let refusal = refusalToDecide(on: shard) ?? range.refusal(ofWrite: command) {
            return abandon(write, refusal, at: now, on: &shard)
        }
        do throws(StorageError) {
            let restores = try RestoreTable(shard.readRecord(.raw, RestoreTable.key)).restores
            let version = change.onlyReads ? .zero : time.issueCommit(at: now.wall)
            var table = shard.catalog.table
            let (verdict, indexes) = table.apply(change, beside: restores, at: version)
            let outcome = Outcome.index(.table(verdict, indexes))
            guard table != shard.catalog.table else {
                return answerUnchanged(write, outcome, at: now, on: &shard)
            }
            let record = table.encoded
            var refusal = takeSpace(for: command, record.count, on: &shard)
            if refusal == nil, shard.catalog.table.revision == .zero {
                refusal = try prepareStoresForIndexes(on: &shard)
            }
            if let refusal { return abandon(write, refusal, at: now, on: &shard) }
            proposals.put(IndexTable.key, record)
            recordBound(for: version)
            joinNext(write, outcome, at: now, on: &shard)
        } catch {
            abandon(write, Refusal(error), at: now, on: &shard)
        }
    }

    /// Refuses the first index until every store has the data format. The gateway repeats it
    /// meanwhile. History otherwise: (1) a store returns to an earlier program, (2) it leads a
    /// region, and stores rows without entries, (3) queries miss these rows for good.
    ///
    /// A store that joins later takes the format from the first greeting (`PeerHello.hasIndexes`).
    private mutating func prepareStoresForIndexes(
        on shard: inout ShardState
    ) throws(StorageError) -> Refusal? {
        guard let raft = replica?.raft else { return .noLeader }
        var stores = raft.membership.everyone.map(\.store)
        if let cluster = try ClusterState.stored(in: shard.engine.latest), cluster.isActive {
            stores = cluster.stores.filter { !$1.isLost }.keys.sorted()
        }
        let others = stores.filter { $0 != raft.id.store && !shard.catalog.prepared.contains($0) }
        for store in others {
            guard let level = shard.levels[store] else {
                return .notUnderstood(.unreachable(store))
            }
            guard level >= .release7 else { return .notUnderstood(.outdated(store)) }
        }
        shard.askForIndexFormat(others)
        return shard.raiseIndexFormat() && others.isEmpty ? nil : .noLeader
    }
}
