/// Decides the steps of a small part on the event loop, which saves two thread switches for each.
///
/// The finish needs no read at all: the leader has kept the intents with the lock (`LockTable`).
/// The steps of a part exclude each other until their entries are applied, so a lock in the table
/// is a lock in the data.
internal import Base
internal import Commands
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    /// - Returns: false if the step needs a reader thread.
    mutating func decideInMemory(
        _ step: CommitStep, _ write: WriteTask.Handle, by wall: WallTime, at now: Now,
        on shard: inout ShardState
    ) -> Bool {
        do throws(StorageError) {
            guard let ruling = try ruling(of: step, by: wall, on: &shard) else { return false }
            settle(write, ruling, at: now, on: &shard)
        } catch {
            shard.counters.readErrors += 1
            abandon(write, Refusal(error), at: now, on: &shard)
        }
        return true
    }

    private mutating func ruling(
        of step: CommitStep, by wall: WallTime, on shard: inout ShardState
    ) throws(StorageError) -> TransactionRuling? {
        if case .prewrite(let part) = step { return try ruling(of: part, by: wall, on: &shard) }
        guard case .finish(let id, let verdict, let record) = step,
            let kept = admission.locks.intents(of: id)
        else { return nil }
        let outcome = RecordedOutcome.record(record, storedBy: id)
        return .stepped(
            FinishRule.decide(id, verdict, outcome: outcome, from: kept, records: records))
    }

    /// The claim keeps other writes away from the keys, so the rule needs no consistent view. Nor
    /// can the data pass the safe point that this leader has proposed last.
    private mutating func ruling(
        of prewrite: Prewrite, by wall: WallTime, on shard: inout ShardState
    ) throws(StorageError) -> TransactionRuling? {
        let safePoint = safePoint
        guard prewrite.revisedAt == nil, admission.locks.isNarrow(prewrite.id),
            prewrite.work.valueBytes <= min(Limits.smallPartBytes, settings.rules.keptIntentBytes),
            min(prewrite.id.start, prewrite.work.readSet?.version ?? .newest) >= safePoint,
            shard.hasTimeInTurn
        else { return nil }
        let state = shard.view(toDecide: prewrite.work)
        // The first attempt of a named request is the common case. It finds no record.
        if let identity = prewrite.work.identity {
            guard case .missing = try RecordedOutcome.find(identity, state, tier: .cached) else {
                return nil
            }
        }
        var looksLeft = settings.looksInline
        let reader = VersionReader(
            state, at: .newest, wall: wall, tier: .cached, records: records,
            limits: settings.rules
        ) {
            looksLeft -= 1
            return looksLeft >= 0
        }
        let ruling = try prewrite.decide(with: reader, safePoint: safePoint)
        shard.noteDecision(of: prewrite.work, looks: settings.looksInline - looksLeft)
        if case .notCached = ruling { shard.counters.readsCold += 1 }
        weigh(.commitStep(.prewrite(prewrite)), work: settings.looksInline - looksLeft)
        guard looksLeft >= 0, case .stepped(let decision) = ruling else { return nil }
        shard.conditionBytes += decision.batch.byteCount + decision.outcome.byteCount
        // The entries of plain indexes are made now, and stored by the finish.
        if admission.hasSections { shard.conditionBytes += decision.reservedBytes }
        return ruling
    }
}
