/// Reads of a region: from memory on the loop, else on a reader thread.
///
/// The loop never waits for a disk. A point read, and a scan of few entries, asks memory first;
/// what memory does not have, and every long scan or count, goes to a reader thread and comes back
/// as an event.
///
/// The reads of one request are in order: none sees an older state than one before it. History that
/// this prevents: (1) a batch reads cold k twice, on two reader threads, (2) the first read is
/// slow, and k=2 is written meanwhile, (3) the second one has seen k=1 and the first one sees k=2.
/// So from the first read on that has to go elsewhere, all of them read one view. A batch that
/// memory can answer takes none: a view costs the engine's lock.
internal import Base
internal import Commands
internal import Messages
internal import Raft
internal import Raw
internal import Replication
internal import Storage
internal import Transactions

/// A read at a reader thread, and what happens with its result.
enum PendingRead: Sendable {
    typealias Handle = Slab<PendingRead>.Handle

    /// The outcome is the command's answer.
    case answer(CommandPlace, Command)
    /// The current value for a conditional write.
    case decide(WriteTask.Handle)
    /// The count of a range that is then deleted.
    case countRange(WriteTask.Handle)
    /// Old versions, which are then deleted.
    case collect(RegionSlot)
    /// Expired values, which are then replaced by expiry records.
    case expire(RegionSlot)
    /// The stored locks, for a new leader.
    case locks(RegionSlot)
    /// The entries that a section gains or loses in one step.
    case build(RegionSlot)
}

extension Region {
    /// What a read does if its data is not in memory. Only its last attempt counts it as cold.
    enum Miss { case count, remember, ignore }

    /// Serves a single read from memory under the lease; nil if that is not possible.
    mutating func readAtOnce(
        _ command: Command, at now: Now, on shard: inout ShardState
    ) -> ShardRead? {
        guard hasLease(at: now.instant), !mayMissWrite(command, on: &shard) else { return nil }
        // As an argument, this mutating call would make the next one copy the region.
        let shown = groupTime(now)
        let time = firstTime(at: shown)
        guard
            case .outcome(let outcome) = readInline(
                command, onMiss: .remember, by: time, on: &shard),
            !outcome.isRetry, !outcome.isClosed
        else { return nil }
        reads.hasUsedLease = true
        shard.counters.leaseReads += 1
        placement.record(command)
        shard.traffic.record(command, in: group, slot: slot, at: now.instant)
        let work = exchange(&shard.unbilledWork, with: 0)
        shard.traffic.add(work: work, in: group, slot: slot, at: now.instant)
        return ShardRead(outcome: outcome, role: servingRole, work: work)
    }

    // Hot path: a request of one point read answers without touching the slabs.
    mutating func begin(
        reads request: RegionRequest, from requester: UnitAddress, at now: Now,
        on shard: inout ShardState
    ) {
        if let rule = request.rule {
            begin(request, by: rule, from: requester, at: now, on: &shard)
            return
        }
        let needsTimestamp = request.needsTimestamp
        if case .feed = request.commands[0] {
            if awaitsGrant(request, from: requester, on: &shard) { return }
        } else if needsTimestamp {
            if waitsForVersion(request, from: requester, at: now, on: &shard) { return }
        }
        guard hasLease(at: now.instant) else {
            beginWithoutLease(request, from: requester, at: now, on: &shard)
            return
        }
        let mayMiss = !needsTimestamp && mayMissWrite(request.commands[0], on: &shard)
        guard hasReplica || !needsTimestamp && !mayMiss else {
            return shard.passOn(.request(request), from: requester)
        }
        guard !mayMiss else {
            return reply(request.number, [.retry(.atVersion)], to: requester, on: &shard)
        }
        shard.counters.leaseReads += 1
        if request.commands[0].kind != .feed { reads.hasUsedLease = true }
        var isCold = request.commands.count == 1 && shard.missedReads.take(request.commands[0])
        if isCold {
            shard.counters.readsCold += 1
        } else if request.commands.count == 1 {
            let result = readInline(request.commands[0], by: firstTime(at: now), on: &shard)
            if case .outcome(let outcome) = result {
                reply(request.number, [outcome], to: requester, on: &shard)
                return
            }
            isCold = result == nil
        }
        read(
            request, shard.insert(request, from: requester), isCold: isCold, at: now, on: &shard)
    }

    /// Whether a read needs no other replica: the lease holds, and the local data has every entry
    /// that a follower may have applied. History: (1) a follower hears that an entry is committed,
    /// applies it and shows it to a client, (2) the leader, whose disk was slower, has not applied
    /// it and shows what was there before.
    @inline(__always)
    func hasLease(at now: Instant) -> Bool {
        now < standing.leaseEnd && (!standing.hasFollowers || status.isCurrent)
    }

    /// Runs the reads of a request. The caller has checked that the local data is fresh enough.
    /// - Parameters:
    ///   - given: the view to read, if one was already taken.
    ///   - isCold: a read from memory has already missed.
    mutating func read(
        _ request: RegionRequest, _ handle: PendingRequest.Handle,
        of given: (any EngineView)? = nil, isCold: Bool, at now: Now, on shard: inout ShardState
    ) {
        if request.needsTimestamp {
            beginVersionRead(request, handle, at: now, on: &shard)
            return
        }
        var view = given
        // Border marks describe the state that the other reads of the request see.
        if view == nil, case .rangeDeletion? = request.commands.last { view = shard.engine.view() }
        // The entries that a follower is applying may close keys and load a block at once.
        if view == nil, hasReplica, !hasLeadership, replica?.status.isSettled == false {
            view = shard.engine.view()
        }
        let time = readTime(of: handle, at: now, on: &shard)
        for (index, command) in request.commands.enumerated() {
            let place = CommandPlace(request: handle, index: index)
            if !isCold, let result = readInline(command, of: view, by: time, on: &shard) {
                complete(place, byRead: result, on: &shard)
                continue
            }
            if let refusal = refusalOfRestore(ofRead: command, in: view, on: &shard) {
                complete(place, shard.refuse(command, refusal), on: &shard)
                continue
            }
            if view == nil, index + 1 < request.commands.count { view = shard.engine.view() }
            shard.requests[handle]?.restoreMark = view == nil ? restoreMark : nil
            readElsewhere(
                command.read, of: view, .answer(place, command), at: now, on: &shard)
        }
    }

    /// The result if it can be had without waiting.
    mutating func readInline(
        _ command: Command, of view: (any EngineView)? = nil, onMiss: Miss = .count,
        by time: ReadTime, on shard: inout ShardState
    ) -> ReadResult? {
        switch command {
        case .raw(.scan(let scan)) where scan.limit > settings.entriesScannedInline: return nil
        case .raw(.count), .raw(.deleteRange), .commitStep, .timestamps, .feed, .restore, .index,
            .open:
            return nil
        case .transaction(let transaction) where !transaction.isPointRead: return nil
        case .raw(.get), .raw(.scan), .raw(.put), .raw(.delete), .raw(.compareAndSwap),
            .raw(.touch), .raw(.increment), .transaction, .rangeDeletion:
            break
        }
        if let refusal = refusalOfRestore(ofRead: command, in: view, on: &shard) {
            return .outcome(shard.refuse(command, refusal))
        }
        // History: a hundred reads of 4 MiB, all of it in memory, blocked the loop for a second.
        guard shard.readBytes < Limits.answerBytesPerTurn else { return nil }
        do {
            let workBefore = shard.unbilledWork
            let result = try shard.readCached(command.read, view, at: time)
            guard let result else {
                if onMiss == .count { shard.counters.readsCold += 1 }
                if onMiss == .remember { shard.missedReads.add(command) }
                return nil
            }
            guard case .outcome(let outcome) = result else { return result }
            // A latest read never skips an intent. Its gateway repeats it at a version.
            if outcome.isRetry { return result }
            shard.noteRead(byteCount: outcome.byteCount)
            weigh(command, work: shard.unbilledWork - workBefore)
            shard.counters.count(command, outcome)
            return .outcome(withInnerMarks(outcome, of: command))
        } catch {
            shard.counters.readErrors += 1
            return .outcome(shard.refuse(command, Refusal(error)))
        }
    }

    /// Answers a short read at a version from memory. Returns false if it needs a reader thread.
    mutating func scanInline(
        _ read: Transaction, at version: Timestamp, of view: any EngineView,
        for place: CommandPlace, at now: Now, on shard: inout ShardState
    ) -> Bool {
        guard shard.readBytes < Limits.answerBytesPerTurn,
            let attempt = EngineRead(
                inline: read, at: version, entriesMax: settings.entriesScannedInline)
        else { return false }
        let pending = PendingRead.answer(place, .transaction(read))
        do {
            let time = readTime(of: place.request, at: now, on: &shard)
            let workBefore = shard.unbilledWork
            let found = try shard.readCached(attempt, view, at: time)?.outcome
            guard let found, found.refusal != .tooMuchWork else {
                // The client pays once for a read, and one that is merely long is not cold.
                if case .bounded = attempt {
                    shard.unbilledWork = workBefore
                } else {
                    shard.counters.readsCold += 1
                }
                return false
            }
            shard.noteRead(byteCount: found.byteCount)
            weigh(.transaction(read), work: shard.unbilledWork - workBefore)
            conclude(pending, .success(.outcome(found)), at: now, on: &shard)
        } catch {
            shard.counters.readErrors += 1
            conclude(pending, .failure(Refusal(error)), at: now, on: &shard)
        }
        return true
    }

    mutating func readElsewhere(
        _ read: EngineRead, of view: (any EngineView)? = nil, _ pending: PendingRead, at now: Now,
        on shard: inout ShardState
    ) {
        guard shard.makesRoom(for: pending) else {
            conclude(pending, .failure(.overloaded(resource: .readerQueue)), at: now, on: &shard)
            return
        }
        let handle = shard.reads.insert(pending)
        let payer = shard.noteQueued(pending, as: handle.number, in: group)
        var time = firstTime(at: now)
        switch pending {
        case .collect, .expire, .locks, .build: break
        case .answer(let place, _):
            time = readTime(of: place.request, at: now, on: &shard)
            shard.requests[place.request]?.commands[place.index] = .reading(handle)
        case .decide(let write), .countRange(let write):
            time.mayBeClosed = false
            if case .countRange = pending { time.rule = .clock }
            shard.work.writes[write]?.read = handle
            shard.work.writes[write]?.term = term
        }
        let read = shard.bounded(read, for: pending)
        let view = view?.detached
        shard.effects.append(.read(handle.number, read, view, time, payer))
    }

    mutating func finishRead(
        _ token: ReadToken, _ result: Result<ReadResult, StorageError>, _ cost: ReadCost,
        at now: Now,
        on shard: inout ShardState
    ) {
        let isDropped = shard.bill(token, cost)
        guard let pending = shard.reads.remove(Slab.Handle(number: token)) else {
            invariant(false, "a read that finishes was begun")
            return
        }
        if case .failure = result { shard.counters.readErrors += 1 }
        let found =
            isDropped
            ? .failure(.overloaded(resource: .readerQueue)) : result.mapError { Refusal($0) }
        conclude(pending, found, at: now, on: &shard)
    }

    private mutating func conclude(
        _ pending: PendingRead, _ result: Result<ReadResult, Refusal>, at now: Now,
        on shard: inout ShardState
    ) {
        switch (pending, result) {
        case (.build, _): storeSectionStep(result, at: now, on: &shard)
        case (.collect, _): removeVersions(result, at: now, on: &shard)
        case (.locks, _): locksWereRead(result, at: now, on: &shard)
        case (.expire, _): recordExpiries(result, at: now, on: &shard)
        case (.answer(let place, let command), .success(.outcome(var outcome))):
            if case .feed(.page(var page)) = outcome, let scan = page.scan.take() {
                // History: (1) a read waits for a lock, (2) a split takes the lock away, and the
                // read is refused after its scan, (3) the child serves pages without that commit.
                if page.next != nil, range.accepts(command, by: descriptor.route) {
                    shard.scans.keep(scan, limits: settings.feed, at: now.instant)
                }
                outcome = .feed(.page(page))
            }
            if let refusal = refusalOfRestore(afterRead: command, of: place.request, on: &shard) {
                return complete(place, shard.refuse(command, refusal), on: &shard)
            }
            if case .transaction(let read) = outcome, read.hasNextPage,
                case .transaction(let scan) = command,
                shard.requests[place.request]?.reads?.rule == nil
            {
                let kind: VersionUse.Kind = scan.use == .named ? .scanBegins : .page
                hold(VersionUse(kind, of: read.version), at: now)
            }
            let answer = withInnerMarks(command.answer(toRead: outcome), of: command)
            shard.counters.count(command, answer)
            complete(place, answer, on: &shard)
        case (.answer(let place, _), .success(let other)):
            complete(place, byRead: other, on: &shard)
        case (.answer(let place, let command), .failure(let refusal)):
            complete(place, shard.refuse(command, refusal), on: &shard)
        case (.decide(let write), .success(.expiryUnrecorded)):
            decide(write, current: nil, recordsTime: true, at: now, on: &shard)
        case (.decide(let write), .success(.ruled(let ruling))):
            settle(write, ruling, at: now, on: &shard)
        case (.decide(let write), .success(.outcome(.refused(let refusal)))):
            abandon(write, refusal, at: now, on: &shard)
        case (.decide(let write), .success(.outcome(let outcome))):
            decide(write, current: outcome.value, at: now, on: &shard)
        case (.countRange(let write), .success(.outcome(let outcome))):
            deleteCounted(write, outcome, at: now, on: &shard)
        case (.countRange, .success): invariant(false, "a count for a delete has an outcome")
        case (.decide(let write), .failure(let refusal)),
            (.countRange(let write), .failure(let refusal)):
            abandon(write, refusal, at: now, on: &shard)
        }
    }
}

extension Command {
    /// The read that answers a command that writes nothing.
    fileprivate var read: EngineRead {
        switch self {
        case .raw(let raw):
            switch raw {
            case .get(let key): return .get(key)
            case .scan(let scan): return .scan(scan)
            case .count(let range), .deleteRange(let range, _): return .count(range)
            case .put, .delete, .compareAndSwap, .touch, .increment: break
            }
        case .transaction(let transaction):
            if let key = transaction.pointRead { return .newest(key) }
        case .commitStep, .timestamps, .feed, .restore, .index, .open: break
        case .rangeDeletion: return .marks
        }
        invariant(false, "\(self) is a write")
        return .count(KeyRange(start: .least, end: .least))
    }

    fileprivate func answer(toRead outcome: Outcome) -> Outcome {
        if case .raw(.deleteRange) = self, case .raw(.counted(let count)) = outcome {
            return .raw(.rangeDeleted(count: count, dryRun: true))
        }
        return outcome
    }
}

extension Outcome {
    /// The value that a point read found.
    var value: RawValue? {
        if case .raw(.found(let value)) = self { value } else { nil }
    }
}
