/// Reads without a lease (ReadIndex). The reads of one turn share one request, and run when every
/// entry that was committed at their arrival is applied.
///
/// A follower may get no reply, or an index that it never reaches. It refuses reads after
/// `Limits.leaderWait`, so that another store can serve them. History: (1) reads on a follower had
/// their index, (2) it was removed, and was sent nothing more, (3) they waited for as long as their
/// clients did, and so did the node's shutdown.
internal import Base
internal import Commands
internal import Raft
internal import Replication

struct IndexedRead: Sendable {
    var handle: PendingRequest.Handle
    var request: RegionRequest
    var cameAt: Instant
    /// Whether the read also waits for the record of the group's time.
    var needsTime = false
}

struct IndexReads: Sendable {
    enum Waiting: Sendable {
        case request(IndexedRead)
        /// A write whose condition failed.
        case failedCondition(WriteTask.Handle)
    }

    /// The reads that arrived in this turn.
    var turn: [Waiting] = []
    /// Read index requests in flight, oldest first.
    var asked: [(id: ReadID, at: Instant, reads: [Waiting])] = []
    var count = 0
    private var lastID: UInt64 = 0

    var isEmpty: Bool { count == 0 }

    /// Whether the leader has to write the record of the group's time before it answers.
    var needsTime: Bool {
        asked.contains { question in
            question.reads.contains {
                if case .request(let read) = $0 { read.needsTime } else { false }
            }
        }
    }

    mutating func add(_ waiting: Waiting) {
        turn.append(waiting)
        count += 1
    }

    mutating func ask(at now: Instant) -> ReadID? {
        guard !turn.isEmpty else { return nil }
        lastID += 1
        asked.append((ReadID(lastID), now, turn))
        turn = []
        return ReadID(lastID)
    }

    mutating func take(_ id: ReadID) -> [Waiting] {
        guard let place = asked.firstIndex(where: { $0.id == id }) else { return [] }
        let reads = asked.remove(at: place).reads
        count -= reads.count
        return reads
    }

    mutating func takeExpired(at now: Instant) -> [(ReadID, [Waiting])] {
        let expired = asked.prefix { $0.at + Limits.leaderWait <= now }
        asked.removeFirst(expired.count)
        count -= expired.reduce(0) { $0 + $1.reads.count }
        return expired.map { ($0.id, $0.reads) }
    }

    mutating func takeAll() -> [Waiting] {
        defer { self = IndexReads(after: lastID) }
        return asked.flatMap(\.reads) + turn
    }

    init() {}

    private init(after id: UInt64) { lastID = id }
}

extension Region {
    mutating func beginWithoutLease(
        _ request: RegionRequest, from requester: UnitAddress, at now: Now,
        on shard: inout ShardState
    ) {
        guard let leads = replica?.status.isLeader else {
            shard.passOn(.request(request), from: requester)
            return
        }
        let refusal: Refusal? =
            if shard.failure != nil || !leads {
                .noLeader
            } else if indexReads.count >= Limits.readsForIndex {
                .overloaded(resource: .readerQueue)
            } else {
                nil
            }
        if let refusal {
            let refused = request.commands.map { shard.refuse($0, refusal) }
            reply(request.number, refused, to: requester, on: &shard)
            return
        }
        let handle = shard.insert(request, from: requester)
        indexReads.add(
            .request(IndexedRead(handle: handle, request: request, cameAt: now.instant)))
    }

    mutating func askForIndex(at now: Now, on shard: inout ShardState) {
        guard let id = indexReads.ask(at: now.instant) else { return }
        stepReplica(.read(id), at: now, on: &shard)
    }

    mutating func readIndexed(_ id: ReadID, at now: Now, on shard: inout ShardState) {
        guard id != .catchUp else { return caughtUp(on: &shard) }
        for waiting in indexReads.take(id) {
            switch waiting {
            case .request(let waiting) where shard.requests.contains(waiting.handle):
                // This replica has begun to lead since it asked.
                if waiting.needsTime, isServing {
                    waitForRecord(waiting.handle, at: now, on: &shard)
                } else {
                    readIndexed(waiting, at: now, on: &shard)
                }
            case .request: break
            case .failedCondition(let write): confirmed(write, at: now, on: &shard)
            }
        }
    }

    private mutating func readIndexed(
        _ waiting: IndexedRead, at now: Now, on shard: inout ShardState
    ) {
        guard let rule = waiting.request.rule else {
            shard.counters.indexReads += 1
            read(waiting.request, waiting.handle, isCold: false, at: now, on: &shard)
            return
        }
        replica?.wasCurrent(at: waiting.cameAt)
        readIndexed(waiting, by: rule, at: now, on: &shard)
    }

    mutating func refuseIndexed(
        _ id: ReadID, _ refusal: Refusal, at now: Now, on shard: inout ShardState
    ) {
        if id == .catchUp { catchUp = .behind }
        refuse(indexReads.take(id), refusal, at: now, on: &shard)
    }

    mutating func refuseAllIndexed(at now: Now, on shard: inout ShardState) {
        refuse(indexReads.takeAll(), .noLeader, at: now, on: &shard)
        for waiting in waitingForData { refuse(waiting, .noLeader, at: now, on: &shard) }
        waitingForData = []
    }

    /// When the oldest waiting read times out. Reads at a leader do not, because no other replica
    /// could serve them.
    var readsDeadline: Instant {
        guard !indexReads.isEmpty || !waitingForData.isEmpty,
            replica?.status.isLeader == false
        else { return .distantFuture }
        let asked = indexReads.asked.first?.at ?? .distantFuture
        let data = waitingForData.first?.cameAt ?? .distantFuture
        let first = min(asked, data)
        return first < .distantFuture ? first + Limits.leaderWait : first
    }

    mutating func expireReads(at now: Now, on shard: inout ShardState) {
        guard readsDeadline <= now.instant else { return }
        let late = Refusal.replicaTooStale("committed entries did not arrive in time")
        for (id, reads) in indexReads.takeExpired(at: now.instant) {
            replica?.forget(id)
            shard.counters.expiredReads += UInt64(reads.count)
            refuse(reads, late, at: now, on: &shard)
        }
        let reads = waitingForData.prefix { $0.cameAt + Limits.leaderWait <= now.instant }
        waitingForData.removeFirst(reads.count)
        shard.counters.expiredReads += UInt64(reads.count)
        for read in reads { refuse(read, late, at: now, on: &shard) }
    }

    private mutating func refuse(
        _ reads: [IndexReads.Waiting], _ refusal: Refusal, at now: Now,
        on shard: inout ShardState
    ) {
        for waiting in reads {
            switch waiting {
            case .request(let waiting): refuse(waiting, refusal, at: now, on: &shard)
            case .failedCondition(let write): abandon(write, refusal, at: now, on: &shard)
            }
        }
    }

    mutating func refuse(
        _ waiting: IndexedRead, _ given: Refusal, at now: Now, on shard: inout ShardState
    ) {
        guard !readWithoutRecord(waiting, at: now, on: &shard) else { return }
        let refusal =
            given == .noLeader ? reason(waiting, orElse: given, at: now, on: &shard) : given
        for (index, command) in waiting.request.commands.enumerated() {
            let place = CommandPlace(request: waiting.handle, index: index)
            complete(place, shard.refuse(command, refusal), on: &shard)
        }
    }
}
