/// The steps that a region takes only with a known bug.
///
/// Like a failpoint, each `injectBug` marks a place in an algorithm, and does nothing in the
/// released program.
internal import Base
internal import Commands
internal import KnownBugs
internal import Raw
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    @inline(__always)
    private func has(_ bug: Mutation) -> Bool { settings.mutations.has(bug) }

    @inline(__always)
    mutating func injectBug(
        afterRefusing command: Command, at place: CommandPlace, at now: Now,
        on shard: inout ShardState
    ) {
        guard has(.refusedIsWritten) else { return }
        let task = WriteTask(command, at: place, in: slot, until: .distantFuture)
        admit(shard.work.writes.insert(task), command, at: now, on: &shard)
    }

    @inline(__always)
    mutating func injectBug(
        afterDeciding write: WriteTask.Handle, _ outcome: Outcome, on shard: inout ShardState
    ) {
        if has(.answeredBeforeDurable), let place = shard.work.writes[write]?.place {
            complete(place, outcome, on: &shard)
        }
        if has(.latchReleasedEarly), let hold = shard.work.writes[write]?.pass.latches.take() {
            shard.work.release(hold, of: write)
        }
    }

    @inline(__always)
    func injectBug(beforeAnsweringUnchanged write: WriteTask.Handle, on shard: inout ShardState) {
        guard has(.failedConditionKeepsLatch), case .raw? = shard.work.writes[write]?.command else {
            return
        }
        shard.work.writes[write]?.pass.latches = nil
    }

    @inline(__always)
    func injectBug(beforeWithdrawing write: WriteTask.Handle, on shard: inout ShardState) {
        if has(.withdrawnKeepsLatch), case .raw? = shard.work.writes[write]?.command,
            shard.work.writes[write]?.pass.latches?.isQueued == false
        {
            shard.work.writes[write]?.pass.latches = nil
        }
        if has(.withdrawnDeleteKeepsRange),
            case .raw(.deleteRange)? = shard.work.writes[write]?.command
        {
            _ = shard.work.remove(write)
        }
    }

    @inline(__always)
    mutating func injectBugAfterSettling(on shard: inout ShardState) {
        guard has(.firstCompletionForAll) else { return }
        for write in proposals.idsInFlight.flatMap({ proposals[$0]?.writes ?? [] }) {
            guard let task = shard.work.writes[write], let outcome = task.outcome else { continue }
            complete(task.place, outcome, on: &shard)
        }
    }

    @inline(__always)
    mutating func injectBugBeforeFailing(at now: Now, on shard: inout ShardState) {
        guard has(.failureIsSuccess) else { return }
        for id in proposals.idsInFlight { settle(id, .applied(0), at: now, on: &shard) }
    }

    @inline(__always)
    mutating func injectBug(afterStepOf part: LockID) {
        if has(.verdictIsNotKept) { proposals.add { $0.delete(.raw, part.verdictKey) } }
    }

    /// Returns whether the entry gets a time record in the place of the safe point.
    @inline(__always)
    mutating func injectBugInsteadOfSafePoint() -> Bool {
        guard has(.safePointIsNotRecorded) else { return false }
        leadership?.time.recordExpired()
        return true
    }

    @inline(__always)
    mutating func injectBugAfterRefusingChange() {
        guard has(.refusedChangeStays) else { return }
        changes.begin(nil, .membership([]), keeping: nil)
        _ = changes.takeDue()
    }

    /// Whether the leader of another region than region 1 has invented a timestamp.
    @inline(__always)
    mutating func injectBug(insteadOfAskingOracle bug: Mutation) -> Bool {
        guard has(bug) else { return false }
        time.adopt(Timestamp(rawValue: time.last.rawValue + 1))
        return true
    }
}
