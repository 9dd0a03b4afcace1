/// The group's time in its log (`TimeRecord`): when a leader writes the record, and what waits for
/// that.
///
/// The rule: a value has expired when the record in the data says so, and then it has for every
/// reader. So an answer that reports an expiry rests on a committed entry, like an answer that
/// reports a delete, and neither a restart nor another leader takes it back. A read that finds a
/// value which has expired by the clock alone waits until the leader has written the record, and
/// is carried out again. A write with a condition takes the record into its own entry.
///
/// A leader writes the record also with each value that expires, and once a minute while such
/// values are left. So a restart continues the time at most a minute before it stopped, whatever
/// the wall clock shows. A group without such values writes nothing.
internal import Base
internal import Commands
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

/// Work that continues when a record of this time or later is applied.
struct TimeWaiter: Sendable {
    enum Work: Sendable {
        /// A request whose reads are carried out again.
        case request(PendingRequest.Handle)
        /// A follower's request for a read index: the answer covers the record.
        case readIndex(PeerMessage)
    }

    var time: WallTime
    var work: Work
}

extension Region {
    /// Whether there is something for the next entry.
    var hasNext: Bool { !nextBatch.isEmpty || time.isDue }

    // MARK: The leader

    /// Loads the recorded time when this replica begins to serve, before it accepts a command.
    mutating func learnTime(at now: Now, on shard: inout ShardState) {
        guard replica?.status.isServing == true else {
            if knowsTime {
                knowsTime = false
                refuseOracleWaiters(at: now, on: &shard)
                forgetLocks(at: now, on: &shard)
                adopt(DeletionRecord(), at: now, on: &shard)
            }
            return
        }
        guard !knowsTime else { return }
        do throws(StorageError) {
            // The record is nearly always cached. One small blocking read per term is cheaper than
            // delaying the new leader.
            let record = try TimeRecord(shard.readRecord(.raw, TimeRecord.key(of: group)))
            proposedRegistry = nil
            time = RecordedTime(record ?? TimeRecord())
            guard try loadLocks(at: now, on: &shard) else { return }
            try loadCleanup(at: now, on: &shard)
            try loadDeletions(at: now, on: &shard)
            knowsTime = true
            let start = timeOfNewLeader
            if isOracle { timestamps = TimestampOracle(after: start) }
            // Timestamps begin in the next millisecond, and what has expired for a snapshot must
            // have expired for every reader.
            let next = WallTime(milliseconds: start.milliseconds + 1)
            if rules.startsAtRecordedTime { clock.raise(to: next) }
        } catch {
            shard.effects.append(.damaged(error))
        }
    }

    /// When the record must be written: periodically, or now if a request needs it and no entry in
    /// flight will cause another turn.
    var timeDeadline: Instant {
        guard isServing else { return .distantFuture }
        if time.isDue { return proposals.isEmpty ? .origin : .distantFuture }
        return time.isBehind ? timeWrittenAt + settings.timeRecordedEvery : .distantFuture
    }

    mutating func recordTimeWhenDue(at now: Now) {
        guard timeDeadline <= now.instant, !time.isDue else { return }
        timeWrittenAt = now.instant
        time.recordExpired()
    }

    /// Adds the record to the next batch, if that needs it.
    mutating func takeTime(into batch: inout WriteBatch, at now: Now) -> TimeRecord? {
        guard let record = time.take(at: now.wall, in: replica?.raft.term ?? 0) else { return nil }
        timeWrittenAt = now.instant
        batch.put(.raw, TimeRecord.key(of: group), record.encoded)
        return record
    }

    /// Continues the work that waited for this applied record.
    mutating func timeRecorded(
        _ record: TimeRecord, at now: Now, on shard: inout ShardState
    ) {
        time.applied(record)
        guard !timeWaiters.isEmpty else { return }
        let ready = timeWaiters.filter { $0.time <= record.expired }
        timeWaiters.removeAll { $0.time <= record.expired }
        for waiter in ready {
            switch waiter.work {
            case .request(let handle): readAgain(handle, at: now, on: &shard)
            case .readIndex(let message):
                stepReplica(.received(message), at: now, on: &shard)
            }
        }
    }

    /// Ends the waits for a record that was not written. Followers retry by themselves.
    mutating func refuseTimeWaiters(
        _ refusal: Refusal, at now: Now, on shard: inout ShardState
    ) {
        let waiters = timeWaiters
        timeWaiters = []
        let isServing = replica?.status.isServing == true
        for case .request(let handle) in waiters.map(\.work) {
            guard let request = shard.requests[handle], let reads = request.reads else { continue }
            if reads.rule == nil || isServing || shard.failure != nil {
                refuseReads(handle, refusal, on: &shard)
            } else {
                shard.requests[handle]?.time = nil
                shard.runnable.append(.recordTime(handle))
            }
        }
    }

    /// A follower that has found an expiry without a record says so with its request for a read
    /// index. The released program ignores that.
    mutating func holdsForTime(_ message: PeerMessage, at now: Now) -> Bool {
        guard case .readIndex = message.message.body, let asked = message.time, isServing,
            asked > time.record.expired, timeWaiters.count < Limits.readsForIndex
        else { return false }
        time.recordExpired()
        timeWaiters.append(TimeWaiter(time: now.wall, work: .readIndex(message)))
        return true
    }

    // MARK: Reads that need the record

    /// The time by which the first attempt of a read decides expiry.
    func firstTime(at now: Now) -> ReadTime {
        var time = ReadTime(now.wall, rules.recordsExpiries ? .record : .clock, of: group)
        time.mayBeClosed = mayBeClosed
        return time
    }

    /// The time by which the reads of a request decide expiry.
    func readTime(
        of request: PendingRequest.Handle, at now: Now, on shard: inout ShardState
    ) -> ReadTime {
        var time = shard.requests[request]?.time ?? firstTime(at: now)
        time.mayBeClosed = mayBeClosed
        return time
    }

    /// A read of the request has found a value that has expired by the clock alone.
    mutating func recordTime(
        for handle: PendingRequest.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard let request = shard.requests[handle], let reads = request.reads else { return }
        guard let replica else {
            shard.remove(handle, request)
            shard.passOn(.request(reads), from: request.requester)
            return
        }
        guard request.time == nil else {
            let reason = "values have expired since it heard of a leader"
            refuseReads(handle, .replicaTooStale(reason), on: &shard)
            return
        }
        shard.requests[handle]?.time = ReadTime(now.wall, .asked(replica.raft.term), of: group)
        if isServing {
            waitForRecord(handle, at: now, on: &shard)
        } else if reads.rule == nil {
            refuseReads(handle, .noLeader, on: &shard)
        } else {
            var waiting = IndexedRead(handle: handle, request: reads, cameAt: now.instant)
            waiting.needsTime = true
            indexReads.add(.request(waiting))
        }
    }

    mutating func waitForRecord(
        _ handle: PendingRequest.Handle, at now: Now, on shard: inout ShardState
    ) {
        if timeWaiters.count >= Limits.readsForIndex {
            // Expired requests leave stale handles here while the log is stalled.
            let requests = shard.requests
            timeWaiters.removeAll {
                if case .request(let handle) = $0.work { !requests.contains(handle) } else { false }
            }
        }
        guard timeWaiters.count < Limits.readsForIndex else {
            return refuseReads(handle, .overloaded(resource: .readerQueue), on: &shard)
        }
        time.recordExpired()
        timeWaiters.append(TimeWaiter(time: now.wall, work: .request(handle)))
    }

    private mutating func readAgain(
        _ handle: PendingRequest.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard let reads = shard.requests[handle]?.reads else { return }
        guard reads.rule == nil else {
            let waiting = IndexedRead(handle: handle, request: reads, cameAt: now.instant)
            return readWhenThere(waiting, at: now, on: &shard)
        }
        read(reads, handle, isCold: false, at: now, on: &shard)
    }

    mutating func refuseReads(
        _ handle: PendingRequest.Handle, _ refusal: Refusal, on shard: inout ShardState
    ) {
        for (index, command) in (shard.requests[handle]?.reads?.commands ?? []).enumerated() {
            let place = CommandPlace(request: handle, index: index)
            complete(place, shard.refuse(command, refusal), on: &shard)
        }
    }

    /// Serves a stale read when no leader can record the time. The read only needs the expiries up
    /// to the start of its age bound.
    /// - Returns: false if the read is no such read.
    mutating func readWithoutRecord(
        _ waiting: IndexedRead, at now: Now, on shard: inout ShardState
    ) -> Bool {
        guard waiting.needsTime, shard.failure == nil, let rule = waiting.request.rule,
            let bound = rule.ageMillisecondsMax, isFresh(rule, at: now)
        else { return false }
        let wall = now.wall.milliseconds
        let then = WallTime(milliseconds: wall - min(wall, UInt64(bound)))
        shard.requests[waiting.handle]?.time = ReadTime(then, .record, of: group)
        var waiting = waiting
        waiting.needsTime = false
        readWhenThere(waiting, at: now, on: &shard)
        return true
    }

    // MARK: Compactions

    /// Up to here every reader knows that values have expired, so a compaction may drop them; nil
    /// while that is not known. Where no record was ever written the clock decides, as it does for
    /// reads.
    func timeOfExpiry(at now: Now, in engine: any KeyValueEngine) -> WallTime? {
        do throws(StorageError) {
            guard let record = try TimeRecord(engine.get(.raw, TimeRecord.key, tier: .cached))
            else { return nil }
            return record == TimeRecord() ? shownTime(at: now) : record.expired
        } catch {
            // The reads of clients meet the same error, and report it.
            return nil
        }
    }
}
