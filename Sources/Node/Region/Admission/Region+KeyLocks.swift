/// A leader's part in open transactions: it lets writes wait for their locks (`KeyLocks`).
///
/// This comes before the rest of the `Admission`, and again whenever a write is woken there. A
/// write holds nothing while it waits here. The locks stop only writes. History otherwise: (1) A
/// has locked `a` and read `b`, B the reverse, (2) each commit waits for the other's lock.
internal import Base
internal import Commands
internal import Transactions

extension Region {
    /// Returns nil if the write may go on.
    mutating func turnAtKeyLocks(
        _ write: WriteTask.Handle, _ command: Command, at now: Now, on shard: inout ShardState
    ) -> Admission.Turn? {
        guard let work = command.work, let task = shard.writes[write], !admission.hasLetIn(task)
        else { return nil }
        guard !admission.keyLocks.isQueued(write) else { return .waits(.turn) }
        let key: Key
        let end: Instant
        if let hold = work.hold, hold.purpose == .take {
            if let refusal = refusalToLock(write, command, at: now) { return .refused(refusal) }
            guard let busy = admission.keyLocks.take(hold, for: write, at: now.instant) else {
                return nil
            }
            guard hold.wait > .zero else { return .answered(.commitStep(.held(busy))) }
            (key, end) = (busy, now.instant + hold.wait)
        } else {
            guard !work.isExpiry, work.restoringUndo == nil else { return nil }
            let keys = rules.keysThatLocksStop(work)
            guard
                let busy = admission.keyLocks.obstacle(
                    to: write, among: keys, of: work.hold?.holder)
            else {
                return nil
            }
            // A write with other locks, or whose keys are never all free, needs a coordinator.
            let isStarved =
                admission.keyLocks.hasWaited(write)
                && shard.requests[task.place.request]?.commands.count == 1
            guard rules.waitsWithoutCoordinator(command), !isStarved else {
                return .answered(.commitStep(.held(busy)))
            }
            if let refusal = refusalToLock(write, command, at: now) { return .refused(refusal) }
            (key, end) = (busy, admission.endOfLockWait(before: task.deadline, at: now.instant))
        }
        admission.stepAside(write, on: &shard.work)
        admission.keyLocks.enqueue(write, of: work.hold?.holder, at: key, until: end)
        shard.counters.lockWaits += 1
        return .waits(.turn)
    }

    private func refusalToLock(_ write: WriteTask.Handle, _ command: Command, at now: Now)
        -> Refusal?
    {
        guard mayDecide, leadership?.drain.isOn(at: now.instant) == false else { return .noLeader }
        if admission.keyLocks.isFull, !admission.keyLocks.hasWaited(write) {
            return .overloaded(resource: .largeTransactions)
        }
        return range.refusal(ofWrite: command)
    }

    mutating func answer(_ step: OpenStep, at now: Now, on shard: inout ShardState) -> OpenReport {
        switch step {
        case .renew(let id, let range, let count):
            let held = admission.keyLocks.renew(id, in: range, at: now.instant)
            return OpenReport(held < count ? .absent : .open)
        case .release(let id, _, let keys):
            shard.work.admitAgain(admission.keyLocks.release(id, keys))
            return OpenReport(.absent)
        case .findBlocker(let waiter):
            return OpenReport(
                .open, uses: admission.keyLocks.blocker(of: waiter.id).map { [$0] } ?? [])
        case .call, .planned: return OpenReport(.absent)
        }
    }

    /// Adds the open transactions to the outcome of `/v1/locks`.
    func listingKeyLocks(in outcome: Outcome, of command: Command?) -> Outcome {
        guard case .transaction(var found) = outcome,
            case .inspected(var report)? = found.results.first,
            case .inspect(let asked)? = command?.work?.then.first, asked.key == nil
        else { return outcome }
        report.add(admission.keyLocks.listing, limit: asked.limit)
        found.results = [.inspected(report)]
        return .transaction(found)
    }
}

extension KeyLocks: RegionPart {
    static func deadline(in region: inout Region) -> Instant? { region.admission.keyLocks.deadline }

    static func wake(in region: inout Region, at now: Now, on shard: inout ShardState) {
        let (writes, holders) = region.admission.keyLocks.overdue(at: now.instant)
        for overdue in writes {
            let isTaker = shard.writes[overdue.write]?.command.hold != nil
            let outcome = overdue.lock.map { lock -> Outcome in
                isTaker
                    ? .commitStep(.held(lock.key))
                    : .refused(.locked(LockID(start: .zero, part: 0, anchor: lock.key)))
            }
            region.answer(overdue.write, outcome ?? .refused(.noLeader), at: now, on: &shard)
        }
        for id in holders { shard.work.admitAgain(region.admission.keyLocks.release(id)) }
    }
}
