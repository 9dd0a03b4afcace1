/// Deleting a range: wait for older writes, count, then one delete of the range.
///
/// The count in the answer is exact and the delete is one atomic write: later writes into the range
/// wait (`RangeGate`), so nothing comes between the count and the delete. The size is bounded,
/// because the engine deletes key by key.
internal import Base
internal import Commands
internal import Raw
internal import Replication
internal import Storage

extension Region {
    mutating func beginDelete(
        of range: KeyRange, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard !range.isEmpty else {
            // Nothing is in an empty range; there is nothing to wait for and nothing to write.
            let nothing = Outcome.raw(.rangeDeleted(count: 0, dryRun: false))
            guard let task = shard.writes.remove(write) else { return }
            shard.counters.count(task.command, nothing)
            complete(task.place, nothing, on: &shard)
            return
        }
        guard ranges.close(range, for: write) else { return }
        startReadyDeletes(at: now, on: &shard)
    }

    mutating func startReadyDeletes(at now: Now, on shard: inout ShardState) {
        for ready in ranges.takeReady(
            despiteOlder: !rules.rangeWaitsForOlderWrites)
        {
            guard mayDecide else {
                abandon(ready.delete, .noLeader, at: now, on: &shard)
                continue
            }
            shard.writes[ready.delete]?.state = .reading
            readElsewhere(
                .countForDelete(ready.range), .countRange(ready.delete), at: now,
                on: &shard)
        }
    }

    mutating func deleteCounted(
        _ write: WriteTask.Handle, _ outcome: Outcome, at now: Now, on shard: inout ShardState
    ) {
        guard let task = shard.writes[write], let range = task.command.rawRange else {
            return
        }
        guard shard.requests.contains(task.place.request) else {
            leave(write, at: now, on: &shard)
            return
        }
        // Another leader may have stored an intent while the delete waited for older writes.
        guard isOfThisTerm(task), deletions.record.intent?.keys.overlaps(range) != true else {
            abandon(write, .noLeader, at: now, on: &shard)
            return
        }
        if let refusal = refusalAfterSplit(of: task.command) {
            return abandon(write, refusal, at: now, on: &shard)
        }
        guard case .raw(.measured(let count, let weight)) = outcome else {
            invariant(outcome == .refused(.rangeTooLarge), "a range is measured, or is too large")
            abandon(write, .rangeTooLarge, at: now, on: &shard)
            return
        }
        // The size of the delete is known only now.
        guard !hasTooMuchUnsynced else {
            abandon(write, .overloaded(resource: .unsyncedWrites), at: now, on: &shard)
            return
        }
        if let refusal = takeSpace(for: task.command, weight.byteCount, on: &shard) {
            abandon(write, refusal, at: now, on: &shard)
            return
        }
        if case .rangeDeletion(let step) = task.command {
            return prepare(step, write, live: count, weight, at: now, on: &shard)
        }
        let deleted = RawSpace.range(settings.mutations.deleted(range))
        nextBatch.deleteRange(.raw, deleted, weight: weight)
        shard.writes[write]?.outcome = .raw(.rangeDeleted(count: count, dryRun: false))
        shard.writes[write]?.state = .atDisk
        joinNext(write, at: now)
    }
}
