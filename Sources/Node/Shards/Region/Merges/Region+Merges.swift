/// A region's part in a merge: its leader tells its load, and drains, freezes and thaws it.
///
/// A freeze is proposed only while nothing is being written, and ends the `Leadership` at once. So
/// no write, cleanup, expiry or change of members follows it, and a thaw begins like an election,
/// from the data. Every replica refuses all commands once it has the entry (`RegionRange`).
internal import Base
internal import Commands
internal import Messages
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import Transactions

extension Region {
    mutating func obey(
        _ step: MergeStep, for route: RegionRoute, at now: Now, on shard: inout ShardState
    ) {
        guard route == descriptor.route, group != .first, isNumbered,
            status.isServing
        else { return }
        switch step {
        case .ask(let quietFor) where isServing:
            let period = settings.placement.reportPause * Int(quietFor)
            guard let load = use.peak(within: period, at: now.instant), lastingObstacle == nil
            else {
                return shard.tellDirectory(.merge(.answer(route, lastingObstacle ?? .inUse)))
            }
            shard.tellDirectory(.merge(.calm(route, load: load)))
        case .drain where isServing:
            guard !waitsForDrain(step, at: now, on: &shard) else { return }
            let found = obstacle ?? (isWritingNothing(on: shard) ? nil : .inUse)
            shard.tellDirectory(.merge(.answer(route, found)))
        case .freeze(let term) where isServing:
            guard !waitsForDrain(step, at: now, on: &shard) else { return }
            if let obstacle { return shard.tellDirectory(.merge(.answer(route, obstacle))) }
            // The director repeats its order.
            guard isWritingNothing(on: shard),
                draftHandover(of: .all, for: step, at: now, on: &shard)
            else { return }
            guard handOverAllLocks(at: now, on: &shard) == nil else {
                return shard.tellDirectory(.merge(.answer(route, .inUse)))
            }
            range.beginFreeze()
            begin(nil, .describe(descriptor.frozen(in: term)), at: now, on: &shard)
        case .thaw where descriptor.isFrozen && changes.isIdle:
            begin(nil, .describe(descriptor.thawed), at: now, on: &shard)
        case .thaw: leader?.drain = MergeDrain()
        case .ask, .drain, .freeze: break
        }
    }

    private mutating func waitsForDrain(_ step: MergeStep, at now: Now, on shard: inout ShardState)
        -> Bool
    {
        let pause = settings.placement.reportPause
        guard hasLeadership, lastingObstacle == nil,
            leader.drain.begin(step, pause: pause, at: now.instant)
        else { return false }
        guard isDrained(on: shard) else { return true }
        leader.drain.waiting = nil
        return false
    }

    private func isDrained(on shard: ShardState) -> Bool {
        admission.locks.isEmpty && isWritingNothing(on: shard)
    }

    /// Called at the end of each turn of a drain.
    mutating func goOnWithDrain(at now: Now, on shard: inout ShardState) {
        guard isDrained(on: shard), let step = leader.drain.waiting.take() else { return }
        obey(step, for: descriptor.route, at: now, on: &shard)
    }

    private var lastingObstacle: MergeObstacle? {
        guard canChange, let members = replica?.raft.membership, members.learners.isEmpty,
            !members.isJoint, members == replica?.appliedMembership, preparedBorder == nil
        else { return .changing }
        // Neither the freeze nor the thaw might commit.
        if preference.hasNoRoom || shortageOfOthers != nil { return .diskFull }
        guard leader?.sections.isSettled != false else { return .indexing }
        // A frozen region could not end them, and the new one inherits none.
        return admission.isDeleting || admission.hasIntent || restores.hasClosedKeys
            ? .closedKeys : nil
    }

    private var obstacle: MergeObstacle? {
        lastingObstacle ?? (admission.locks.isEmpty ? nil : .closedKeys)
    }

    /// A write that waits for a reader thread must not continue after a thaw, without its claims.
    /// Those in the queues of `KeyLocks` hold nothing, and are dismissed with the freeze.
    private func isWritingNothing(on shard: ShardState) -> Bool {
        let writes = shard.work.writes
        return !hasNext && proposals.countInFlight == 0 && status.isSettled
            && !writes.handles.contains {
                writes[$0]?.region == slot && !admission.keyLocks.isQueued($0)
            }
    }

    // MARK: Ranges that were cut by a map from before a merge

    /// Whether a range delete prepares only some of the keys that it has in this region. It would
    /// wait for its own intent with the others, and mark a border that it does not cross.
    func isCutAtFormerBorder(_ step: DeletionStep) -> Bool {
        step.action.isPrepare && isNumbered && step.keys != step.whole.intersection(range.keys.raw)
    }

    /// Gives a read whose keys end inside this region marks that match no other, so that it begins
    /// again by a newer map. History otherwise: (1) a count reads the first region, (2) that merges
    /// with the second, and one entry deletes keys of both, (3) the count reads the second.
    mutating func withInnerMarks(_ outcome: Outcome, of command: Command) -> Outcome {
        guard case .rangeDeletion(let step) = command,
            case .rangeDeletion(.marks(var marks)) = outcome, isNumbered
        else { return outcome }
        let own = range.keys.raw
        if step.keys.start != own.start { marks.start = DeletionID(region: group, number: .max) }
        if step.keys.end != own.end { marks.end = DeletionID(region: group, number: .max - 1) }
        return .rangeDeletion(.marks(marks))
    }
}
