/// Compares what a write has decided to store with the `WriteGrant` of its request, and with its
/// caller's share of outcomes. The reply names what was stored.
///
/// A write is judged before it takes disk space and noted afterwards, so a refusal costs nothing.
internal import Base
internal import Commands
internal import Messages
internal import Placement
internal import Replication
internal import Transactions

extension ShardState {
    mutating func adopt(_ notice: QuotaNotice) {
        exceeded = ExceededQuotas(notice.exceeded, after: exceeded)
        outcomeShares = OutcomeShares(notice.exceeded + notice.others, after: outcomeShares)
    }

    // MARK: Allowances

    /// After one refusal a request stores nothing more. History otherwise: (1) a batch patches a
    /// key and then deletes it, (2) only the delete fits the amount, (3) the gateway sends the
    /// patch again with more, and the two have changed places.
    mutating func refusal(toStore cost: WriteCost, by write: WriteTask.Handle) -> Refusal? {
        guard let request = work.writes[write]?.place.request,
            let amount = requests[request]?.grant?.amount,
            let stored = requests[request]?.watch.cost.stored,
            stored.total + cost.total > amount
        else { return nil }
        requests[request]?.grant?.amount = 0
        return .allowanceExceeded(AllowanceShortage(needed: cost.total))
    }

    mutating func noteStored(_ cost: WriteCost, by write: WriteTask.Handle) {
        guard let request = work.writes[write]?.place.request else { return }
        requests[request]?.watch.cost.add(stored: cost)
    }

    // MARK: Versioned writes

    @inline(never)
    mutating func refusal(of bill: StorageBill, by write: WriteTask.Handle) -> Refusal? {
        guard let record = bill.record, let payer = payerOfShare(write) else {
            return refusal(toStore: bill.cost, by: write)
        }
        return outcomeShares?.refusal(of: record, by: payer, at: now)
    }

    @inline(never)
    mutating func note(_ bill: StorageBill, by write: WriteTask.Handle) {
        if work.writes[write]?.hasGrant == true { noteStored(bill.cost, by: write) }
        guard let record = bill.record, let payer = payerOfShare(write) else { return }
        let now = now
        outcomeShares?.note(record, by: payer, at: now)
    }

    /// Returns nil if the write has an allowance, which pays for its outcome.
    private func payerOfShare(_ write: WriteTask.Handle) -> Payer? {
        guard let request = work.writes[write]?.place.request,
            requests[request]?.grant?.amount == nil
        else { return nil }
        return requests[request]?.payer
    }
}

/// What a versioned write is about to store.
struct StorageBill {
    fileprivate var cost: WriteCost
    /// Its contribution to a recorded outcome, which `cost` includes if there is a grant.
    fileprivate var record: OutcomeShares.Record?

    /// A transaction of one phase.
    init(of command: Command, _ writes: PendingWrites, recordBytes: Int) {
        cost = writes.cost
        guard case .transaction(let work) = command, let name = work.identity else { return }
        let aliasBytes = work.alias.map { $0.storedKeyBytes + RecordedOutcome.taken.count } ?? 0
        let byteCount = name.storedKeyBytes + recordBytes + aliasBytes
        cost.bytes += byteCount
        record = OutcomeShares.Record(anchor: name.anchor, byteCount: byteCount)
    }

    /// A step of two-phase commit. The results of an async commit count for a share at its
    /// prewrites, because no client waits for its finish.
    init(of step: CommitStep, _ decision: StepDecision, _ grant: WriteGrant?) {
        cost = decision.cost
        switch step {
        case .prewrite(let part) where part.revisedAt == nil:
            if let grant {
                cost.bytes += decision.recordBytes(of: part, withResults: grant.recordsResults)
            }
            let count = decision.recordBytes(of: part, withResults: !decision.results.isEmpty)
            if count > 0 {
                record = OutcomeShares.Record(anchor: part.primary.anchor, byteCount: count)
            }
        case .finish(let id, _, let outcome) where !outcome.isEmpty:
            record = OutcomeShares.Record(anchor: id.anchor, byteCount: outcome.count)
        default: break
        }
    }
}

extension StepDecision {
    /// About the bytes that a prewrite contributes to the recorded outcome and its alias.
    fileprivate func recordBytes(of part: Prewrite, withResults: Bool) -> Int {
        let nameBytes = part.work.identity.map { $0.storedKeyBytes + RecordedOutcome.taken.count }
        guard withResults, case .prepared(let prepared) = outcome else { return nameBytes ?? 0 }
        let unnamed = TransactionIdentity(anchor: .least, name: [])
        let resultBytes =
            prepared.outcome.byteCount < Limits.outcomeBytes
            ? RecordedOutcome.encode(prepared.outcome, of: unnamed).count : Limits.outcomeBytes
        return (nameBytes ?? 0) + resultBytes
    }
}
