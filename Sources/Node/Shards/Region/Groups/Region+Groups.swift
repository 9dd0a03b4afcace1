/// Decides the members of a group (`WriteGroups`) in one step, each over the changes of those
/// before it, and puts them into one entry.
///
/// A member that changes nothing waits for that entry too. History otherwise: (1) a condition
/// fails because of its predecessor's value, and the client is told, (2) the entry is lost, (3) the
/// client has seen a value that never existed.
internal import Base
internal import Commands
internal import Messages
internal import Raw
internal import Storage
internal import Transactions

extension Region {
    private struct Round {
        let group: WriteGroups.Handle
        var changes = GroupView.Changes()
        /// Whether a member has changes in the next batch.
        var sharesEntry = false
    }

    mutating func beginRound(of group: WriteGroups.Handle, at now: Now, on shard: inout ShardState)
    {
        let members = shard.work.groups.beginRound(of: group, among: shard.work.writes)
        guard !isOracle, let first = members.first, shard.work.writes[first]?.isRaw == false else {
            return decideTogether(group, at: now, on: &shard)
        }
        // No member knows its branch yet, so watches have to expect all keys.
        var keys: [Key] = []
        for member in members {
            for key in shard.work.writes[member]?.command.work?.footprint.keys ?? []
            where key != keys.last { keys.append(key) }
        }
        let ranges = NamedRanges.covering(
            keys.map { KeyRange(only: $0) }, limit: Limits.rangesPerCommit)
        for member in members { shard.enter(.timestamp, member) }
        awaitTimestamp(for: .group(group, count: members.count, ranges), at: now, on: &shard)
    }

    mutating func refuseMembers(
        of group: WriteGroups.Handle, _ refusal: Refusal, at now: Now, on shard: inout ShardState
    ) {
        while let write = shard.work.nextMember(of: group) {
            abandon(write, refusal, at: now, on: &shard)
        }
        shard.work.endRound(of: group, in: slot)
    }

    /// Outside region 1, `time.last` is the first timestamp of a versioned group.
    mutating func decideTogether(
        _ group: WriteGroups.Handle, at now: Now, on shard: inout ShardState
    ) {
        if let refusal = refusalToDecide(on: shard) {
            return refuseMembers(of: group, refusal, at: now, on: &shard)
        }
        var round = Round(group: group)
        let (first, end) = (time.last.rawValue, proposals.nextByteCount + Limits.bytesPerGroup)
        var count: UInt64 = 0
        while let write = shard.work.nextMember(of: group), let task = shard.work.writes[write] {
            if count > 0, isNextFull || proposals.nextByteCount >= end { break }
            if !isOracle, !task.isRaw { time.adopt(Timestamp(rawValue: first + count)) }
            let start = proposals.add { $0.count }
            guard decideMember(write, task, in: &round, at: now, on: &shard) else {
                guard count == 0 else { break }
                shard.work.beginMember(of: group)
                proceed(write, task.command, .begins, at: now, on: &shard)
                break
            }
            count += 1
            let isLast = proposals.nextByteCount >= end
            proposals.add { batch in
                if batch.count > start { round.sharesEntry = true }
                if !isLast { round.changes.add(batch, from: start) }
            }
        }
        shard.work.endRound(of: group, in: slot)
    }

    /// Returns false if the member has to be the first of a round, or else to go on alone.
    private mutating func decideMember(
        _ write: WriteTask.Handle, _ task: WriteTask, in round: inout Round, at now: Now,
        on shard: inout ShardState
    ) -> Bool {
        guard shard.hasTimeInTurn else { return false }
        do throws(StorageError) {
            guard case .raw(let raw) = task.command else {
                return try decideVersioned(write, task, in: &round, at: now, on: &shard)
            }
            var found = ReadResult.raw(.missing)
            if raw.needsCurrentValue, let key = raw.writtenKey {
                let view = GroupView(round.changes, over: shard.engine.latest)
                guard let cached = try shard.readCondition(key, view, at: timeOfCondition(at: now))
                else { return false }
                found = cached
            }
            shard.work.beginMember(of: round.group)
            decide(
                write, current: found.outcome?.value, recordsTime: found.isUnrecorded,
                sharesEntry: round.sharesEntry, at: now, on: &shard)
        } catch {
            shard.counters.readErrors += 1
            abandon(write, Refusal(error), at: now, on: &shard)
        }
        return true
    }

    private mutating func decideVersioned(
        _ write: WriteTask.Handle, _ task: WriteTask, in round: inout Round, at now: Now,
        on shard: inout ShardState
    ) throws(StorageError) -> Bool {
        guard case .transaction(let transaction) = task.command else { return false }
        if let refusal = admission.hasSeenAllLocks(task.pass)
            ? refusalAfterWait(of: task, goesOnAlone: false, &shard) : .noLeader
        {
            abandon(write, refusal, at: now, on: &shard)
            return true
        }
        guard !shard.followsBlockedWrite(task) else { return false }
        let (wall, isNamed) = (decisionTime(at: now), transaction.isNamed)
        let view = GroupView(round.changes, over: shard.view(toDecide: transaction))
        let ruling = try decideInline(transaction, over: view, by: wall, on: &shard)
        var attempt = TransactionAttempt()
        attempt.noteTime()
        attempt.noteDecision(by: wall)
        let outcome: TransactionOutcome
        switch attempt.step(after: ruling, isNamed: isNamed, isOracle: isOracle) {
        case .commit(let decision):
            let writes = !decision.writes.isEmpty || isNamed
            guard !isTooMuch(task, on: shard), decision.writes.claims.isEmpty,
                shard.keepResults(decision.results.byteCount, of: write),
                case .version(let version) = attempt.stamp(
                    writes: writes, validUntil: decision.validUntil, from: &time, at: now)
            else { return false }
            shard.conditionBytes += decision.writes.storedBytes + decision.results.byteCount
            if admission.hasSections { shard.conditionBytes += decision.writes.indexedBytes }
            guard writes else {
                outcome = decision.outcome(at: version)
                break
            }
            shard.work.beginMember(of: round.group)
            store(decision, as: version, of: write, task.command, at: now, on: &shard)
            return true
        case .answer(let found): outcome = found
        case .askForTime, .store, .refuse: return false
        }
        if outcome.isReplayed { shard.counters.replays += 1 }
        shard.work.beginMember(of: round.group)
        if round.sharesEntry {
            recordBound(for: outcome.version)
            joinNext(write, .transaction(outcome), at: now, on: &shard)
        } else {
            answerWhenRecorded(outcome.version, write, .transaction(outcome), at: now, on: &shard)
        }
        return true
    }
}
