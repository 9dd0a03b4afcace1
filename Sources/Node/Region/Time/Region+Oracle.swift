/// How the leaders of other regions get their timestamps from region 1, the timestamp oracle.
///
/// A leader has one request in flight, for everything that waited when it was sent, and hands out
/// the granted timestamps in their order. So its commits enter the log in the order of their
/// versions, as in region 1, and it needs no record of the reads that it has served.
///
/// A write asks after it holds its latches. History that this prevents: (1) a put gets 51, (2) a
/// leader serves a read of the key at 100, (3) this or the next leader commits the put at 51. A
/// read asks before its leader confirms that it still leads. History: (1) a leader checks its lease
/// and is paused, (2) the next leader commits at 50, (3) the first one reads at 100 without it.
internal import Base
internal import Commands
package import Replication
internal import Storage
package import Transactions

/// A request for timestamps from a leader to the gateway of its core, and the gateway's reply.
package struct OracleCall: Hashable, Sendable {
    package var region: GroupID
    package var number: UInt64
    package var request: TimestampRequest
    /// nil in the request, and if region 1 has not answered.
    package var grant: TimestampGrant?
}

struct OracleClient: Sendable {
    enum Waiter: Sendable {
        case commit(WriteTask.Handle, TransactionDecision)
        /// The lock of an async commit needs its `minCommit`.
        case prewrite(WriteTask.Handle, StepDecision)
        /// The decision needs the current time, or the newest version.
        case decide(WriteTask.Handle)
        case read(PendingRequest.Handle)
        case expiries
        case cleanup
        /// The request is sent only for its holds.
        case hold

        /// What the waiter adds to a log entry; nil if it is no decided write.
        var byteCount: Int? {
            switch self {
            case .commit(_, let decision): decision.writes.storedBytes
            case .prewrite(_, let decision): decision.batch.byteCount
            case .decide, .read, .expiries, .cleanup, .hold: nil
            }
        }
    }

    var next: [Waiter] = []
    var asked: [Waiter] = []
    /// The versions whose history region 1 has to keep.
    var holds: Set<Timestamp> = []
    /// The number of the request in flight.
    var number: UInt64 = 0
    /// The size of the decided writes that wait.
    var decidedBytes = 0

    var isDue: Bool { !next.isEmpty && asked.isEmpty }
}

extension Region {
    var isOracle: Bool { descriptor.route.region == .first }

    /// Whether the region may contain versions. Region 1 has none before its first timestamp.
    var mayHaveVersions: Bool {
        isOracle ? time.record.bound.milliseconds > 0 : !keys.versioned.isEmpty
    }

    // MARK: Region 1

    /// Timestamps within the recorded time need no log entry. The record is renewed before it is
    /// too old, so that requests under load do not wait for it.
    mutating func grant(
        _ request: TimestampRequest, _ write: WriteTask.Handle, at now: Now,
        on shard: inout ShardState
    ) {
        let recorded = time.record.start
        let lag = now.wall.milliseconds - min(now.wall.milliseconds, recorded.milliseconds)
        let wall = lag > Limits.grantedTimeLag ? now.wall : min(now.wall, recorded)
        let first = timestamps.next(at: wall)
        for _ in 1..<request.count { _ = timestamps.next(at: wall) }
        for version in request.holds where version < first { hold(version, at: now) }
        garbage.rounds.noteGrant(first.wall)
        let grant = TimestampGrant(first: first, safePoint: garbage.safePoint)
        shard.writes[write]?.outcome = .commitStep(.granted(grant))
        if lag > Limits.grantedTimeLag / 2, proposals.isEmpty { time.raiseBound(to: now.wall) }
        answerWhenRecorded(timestamps.last, write, at: now, on: &shard)
    }

    // MARK: Other regions

    mutating func awaitTimestamp(
        for waiter: OracleClient.Waiter, at now: Now, on shard: inout ShardState
    ) {
        guard knowsTime else { return refuse(waiter, .noLeader, at: now, on: &shard) }
        guard oracle.next.count < Limits.timestampsPerGrant else {
            return refuse(waiter, .overloaded(resource: .readerQueue), at: now, on: &shard)
        }
        oracle.decidedBytes += waiter.byteCount ?? 0
        oracle.next.append(waiter)
    }

    mutating func awaitReadVersion(
        for request: RegionRequest, from requester: UnitAddress, at now: Now,
        on shard: inout ShardState
    ) {
        awaitTimestamp(for: .read(shard.insert(request, from: requester)), at: now, on: &shard)
        for case .transaction(let read) in request.commands {
            if case .version(let named) = read.asOf { holdAtOracle(named) }
        }
    }

    /// A scan continues in regions that it has not visited yet, so one safe point covers them all.
    mutating func holdAtOracle(_ version: Timestamp) {
        guard knowsTime, oracle.holds.count < Limits.timestampsPerGrant else { return }
        oracle.holds.insert(version)
        if oracle.next.isEmpty { oracle.next.append(.hold) }
    }

    /// Called at the end of each turn.
    mutating func askOracle(on shard: inout ShardState) {
        guard oracle.isDue else { return }
        swap(&oracle.asked, &oracle.next)
        if oracle.asked.count > Limits.timestampsPerGrant {
            oracle.next = Array(oracle.asked[Limits.timestampsPerGrant...])
            oracle.asked.removeLast(oracle.next.count)
        }
        oracle.number += 1
        let request = TimestampRequest(count: oracle.asked.count, holds: oracle.holds.sorted())
        oracle.holds = []
        let call = OracleCall(
            region: descriptor.route.region, number: oracle.number, request: request)
        shard.send(.oracle(call), to: UnitAddress(core: shard.address.core, unit: .gateway))
    }

    mutating func receive(_ call: OracleCall, at now: Now, on shard: inout ShardState) {
        guard call.number == oracle.number else { return }
        let waiters = waitersOfGrant()
        for waiter in waiters { oracle.decidedBytes -= waiter.byteCount ?? 0 }
        guard let grant = call.grant, shard.failure == nil else {
            for waiter in waiters { refuse(waiter, .noLeader, at: now, on: &shard) }
            return
        }
        // Writes that the next entry has no room for take the next grant, before all later ones.
        var postponed: [OracleClient.Waiter] = []
        for (offset, waiter) in waiters.enumerated() {
            if let byteCount = waiter.byteCount, isNextFull {
                oracle.decidedBytes += byteCount
                postponed.append(waiter)
                continue
            }
            timestamps.adopt(Timestamp(rawValue: grant.first.rawValue + UInt64(offset)))
            resume(waiter, grant, at: now, on: &shard)
        }
        oracle.next.insert(contentsOf: postponed, at: 0)
    }

    /// A timestamp that was requested under an earlier leadership is never used.
    mutating func refuseOracleWaiters(at now: Now, on shard: inout ShardState) {
        let waiters = oracle.asked + oracle.next
        oracle = OracleClient(number: oracle.number + 1)
        for waiter in waiters { refuse(waiter, .noLeader, at: now, on: &shard) }
    }

    /// Whether a latest read has to become a snapshot read, because a write of its key may have a
    /// timestamp already. History that this prevents: (1) a put of `a` gets 10 and is not applied,
    /// (2) another region acknowledges `b` at 12, (3) that client reads the old `a`, although the
    /// snapshot at 11 shows the new `a` with the old `b`.
    // Hot path: every read of one key, as far as the first condition.
    func isBeingWritten(_ command: Command, on shard: inout ShardState) -> Bool {
        guard case .transaction(let read) = command, sharesVersionedKeys, let key = read.pointRead,
            !settings.mutations.has(.latestReadPassesWrite)
        else { return false }
        return shard.latches.isHeld(shard.latches.slot(of: key) ^ 1)
            || gate.isRunning(on: key)
            || locks.hasAsyncClaim(on: key) && !settings.mutations.has(.latestReadPassesPrewrite)
    }

    /// Whether the transaction would be decided by the time of an earlier grant.
    func hasOldTime(_ task: WriteTask) -> Bool { !isOracle && task.hold?.hasAskedOracle == false }

    /// A commit never takes the timestamp after the last one that this leader knows.
    mutating func commitsWithoutOracle(by bug: Mutation = .regionsIssueTimestamps) -> Bool {
        guard settings.mutations.has(bug) else { return false }
        timestamps.adopt(Timestamp(rawValue: timestamps.last.rawValue + 1))
        return true
    }

    /// A waiter that arrived after the request was sent needs the next one.
    private mutating func waitersOfGrant() -> [OracleClient.Waiter] {
        var waiters: [OracleClient.Waiter] = []
        swap(&waiters, &oracle.asked)
        if settings.mutations.has(.lateWaitersShareGrant) {
            waiters += oracle.next
            oracle.next = []
        }
        return waiters
    }

    private mutating func resume(
        _ waiter: OracleClient.Waiter, _ grant: TimestampGrant, at now: Now,
        on shard: inout ShardState
    ) {
        switch waiter {
        case .commit(let write, let decision):
            settleWithTimestamp(write, .decided(decision), at: now, on: &shard)
        case .prewrite(let write, let decision):
            settleWithTimestamp(write, .stepped(decision), at: now, on: &shard)
        case .decide(let write):
            shard.writes[write]?.hold?.hasAskedOracle = true
            decideTransaction(write, at: now, on: &shard)
        case .read(let handle):
            guard let request = shard.requests[handle]?.reads else { return }
            // History: (1) this region's cleanup lags, and it serves a page below the safe point of
            // region 1, (2) that version cannot be held any more, (3) the next page gets 410.
            for case .transaction(let read) in request.commands {
                guard case .version(let named) = read.asOf, named < grant.safePoint else {
                    continue
                }
                return refuseReads(
                    handle, .versionExpired(oldest: grant.safePoint.rawValue), on: &shard)
            }
            shard.requests[handle]?.readVersion = timestamps.last
            if certainlyLeads(for: request, at: now) {
                read(request, handle, isCold: false, at: now, on: &shard)
            } else if indexReads.count < Limits.readsForIndex {
                let waiting = IndexedRead(handle: handle, request: request, cameAt: now.instant)
                indexReads.add(.request(waiting))
            } else {
                refuseReads(handle, .overloaded(resource: .readerQueue), on: &shard)
            }
        case .expiries: searchExpiries(at: now, on: &shard)
        case .cleanup: beginRound(with: grant, at: now, on: &shard)
        case .hold: break
        }
    }

    private mutating func settleWithTimestamp(
        _ write: WriteTask.Handle, _ ruling: TransactionRuling, at now: Now,
        on shard: inout ShardState
    ) {
        guard mayDecide else { return abandon(write, .noLeader, at: now, on: &shard) }
        shard.writes[write]?.hold?.hasTimestamp = true
        settle(write, ruling, at: now, on: &shard)
    }

    private mutating func refuse(
        _ waiter: OracleClient.Waiter, _ refusal: Refusal, at now: Now, on shard: inout ShardState
    ) {
        switch waiter {
        case .commit(let write, _), .prewrite(let write, _), .decide(let write):
            abandon(write, refusal, at: now, on: &shard)
        case .read(let handle): refuseReads(handle, refusal, on: &shard)
        case .expiries: expiries.failed()
        // The next round asks again, and a new leader of region 1 assumes that there are holds.
        case .cleanup, .hold: break
        }
    }
}
