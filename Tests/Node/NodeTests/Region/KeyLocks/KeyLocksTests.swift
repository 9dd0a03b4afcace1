// The queues, leases and seals of the locks of open transactions, without a region.
import Base
import DequeModule
import Node
import Replication
import Storage
import Testing
import Transactions

/// Each number stands for a client, its write and its start time. All want the same key.
private final class Leader {
    static let key = Key([1])
    var locks = KeyLocks(lease: .seconds(2))
    var work = CoreWork()
    var now = Instant.origin

    static func id(_ client: UInt64) -> OpenID {
        OpenID(anchor: key, startedAt: WallTime(milliseconds: client))
    }

    static func hold(
        _ client: UInt64, _ mode: LockMode = .exclusive, since: UInt64? = nil,
        wait: Duration = .seconds(20)
    )
        -> KeyHold
    {
        var lock = LockedKey(key, mode)
        lock.since = since.map(Timestamp.init(rawValue:))
        return KeyHold(.take, [lock], by: id(client), wait: wait)
    }

    func take(_ client: UInt64, _ mode: LockMode = .exclusive, wait: Duration = .seconds(20))
        -> KeyLocks.Turn
    {
        locks.take(
            Self.hold(client, mode, wait: wait), for: .init(number: client), until: .distantFuture,
            at: now, on: &work)
    }

    func put(_ client: UInt64) -> KeyLocks.Turn { put(client, inBatchOf: client) }

    func put(_ write: UInt64, inBatchOf client: UInt64) -> KeyLocks.Turn {
        let put = Transaction(then: [.put(Self.key, [], timeToLive: nil, returnPrevious: false)])
        return locks.pass(
            .init(number: write), LockDemand(writesOf: put), of: Self.id(client),
            until: .distantFuture, on: &work)
    }

    /// Returns the clients that a change wakes.
    func woken(by change: (inout KeyLocks, inout CoreWork) -> Void) -> [UInt64] {
        change(&locks, &work)
        return exchange(&work.runnable, with: []).compactMap {
            if case .admit(let write) = $0 { write.number } else { nil }
        }
    }

    func end(_ client: UInt64) -> [UInt64] {
        woken {
            $0.leave(.init(number: client), on: &$1)
            $0.release(Self.id(client), on: &$1)
        }
    }

    func pass(seconds: Int, renewing clients: [UInt64]) -> [UInt64] {
        now = now + .seconds(seconds)
        for client in clients {
            _ = locks.renew(LeaseRenewal(Self.id(client), .all, count: 0), at: now)
        }
        return woken { $0.expire(at: now, on: &$1) }
    }

    /// Lets turns pass until nothing is due. Returns the clients that they wake.
    func finishTurns() -> [UInt64] {
        var all: [UInt64] = []
        for _ in 0..<40 where locks.deadline <= now {
            work.lockWakes = 0
            all += pass(seconds: 0, renewing: [])
        }
        #expect(locks.deadline > now)
        return all
    }

    /// Takes keys that begin with the number of the client, in descending order.
    func lock(_ count: Int, padding: Int = 0, for client: UInt64) {
        let keys = (0..<count).reversed().map { (number: Int) in
            let start: Bytes = [UInt8(client), UInt8(number / 256), UInt8(number % 256)]
            return LockedKey(Key(start + Bytes(repeating: 0, count: padding)))
        }
        let hold = KeyHold(.take, keys, by: Self.id(client))
        let turn = locks.take(
            hold, for: .init(number: client), until: .distantFuture, at: now, on: &work)
        #expect(turn == .passes)
    }

    func handover() -> LockHandover { locks.snapshot(at: now, on: work) }

    /// Writes the record, and returns it with the number of turns.
    func draft() -> (record: Lookup, turns: Int) {
        var draft = HandoverDraft(of: locks, in: .all, bytesMax: LockHandover.bytesMax)
        var turns = 0
        while !draft.isComplete, turns < 100 {
            draft.goOn(Limits.handedOverPerTurn, of: locks, at: now, on: work)
            turns += 1
        }
        let put = draft.finish(for: .first)
        return (.found(Bytes(put.arena[put.operations[0].value])), turns)
    }

    /// Loads a record, and returns the number of turns.
    @discardableResult
    func inherit(_ record: Lookup) throws -> Int {
        var found = try #require(try LockInheritance(record, of: .all, in: 1))
        var turns = 0
        while !found.isComplete, turns < 100 {
            try found.goOn(Limits.handedOverPerTurn, at: now)
            turns += 1
        }
        locks.inherit(found, at: now)
        return turns
    }

    func successor() throws -> Leader {
        let next = Leader()
        try next.inherit(draft().record)
        #expect(next.take(99) == .dismissed)
        next.locks.seal(nil, at: next.now, on: &next.work)
        return next
    }
}

@Suite struct KeyLocksTests {
    private let leader = Leader()

    @Test func ordinaryWritesGoTogetherAndBeforeTheNextHolder() {
        #expect(leader.take(1) == .passes)
        #expect([leader.put(2), leader.put(3), leader.take(4)] == [.waits, .waits, .waits])
        #expect(leader.end(1) == [2, 3])
        #expect([leader.put(2), leader.put(5)] == [.passes, .waits])
        #expect([2, 3, 4, 5].map(leader.end) == [[], [4], [5], []])
        #expect(leader.locks.isEmpty)
    }

    @Test func thousandsOfWaitersAreWokenOverSeveralTurns() {
        #expect(leader.take(1) == .passes)
        #expect((2...2_000).allSatisfy { leader.put($0) == .waits })
        let first = leader.end(1)
        #expect(first.count == Limits.lockWakesPerTurn)
        #expect([leader.take(2_001), leader.put(2_002)] == [.waits, .waits])
        #expect(first + leader.finishTurns() == Array(2...2_000))
        #expect((2...2_000).flatMap(leader.end) == [2_001])
    }

    @Test func thousandsOfWaitsTimeOutOverSeveralTurns() {
        #expect(leader.take(1) == .passes)
        #expect((2...2_000).allSatisfy { leader.take($0, wait: .seconds(1)) == .waits })
        let first = leader.pass(seconds: 1, renewing: [])
        #expect(first.count == Limits.lockWakesPerTurn)
        #expect(first + leader.finishTurns() == Array(2...2_000))
        #expect((2...2_000).allSatisfy { leader.take($0) == .timedOut(Leader.key) })
    }

    @Test(arguments: [nil, KeyRange.all, KeyRange(end: Key([1]))])
    func thousandsOfWaitersAreDismissedOverSeveralTurns(keeping range: KeyRange?) {
        #expect(leader.take(1) == .passes)
        #expect((2...2_000).allSatisfy { leader.put($0) == .waits })
        let first = leader.woken { $0.keep(inside: range, on: &$1) }
        #expect(first.count == Limits.lockWakesPerTurn)
        #expect(first + leader.finishTurns() == Array(2...2_000))
        #expect((2...2_000).allSatisfy { leader.put($0) == .dismissed })
        #expect(leader.locks.inconsistency == nil)
    }

    @Test func theLeasesOfLargeTransactionsEndOneInEachTurn() {
        for client: UInt64 in 1...3 { leader.lock(Limits.openLocks, for: client) }
        for left in [2, 1, 0] {
            _ = leader.pass(seconds: 2, renewing: [])
            #expect(leader.handover().lines.count == left * Limits.openLocks)
        }
    }

    @Test func theLocksOfAnEndedLeadershipStopNobodyWhileTheyAreFreed() {
        for client: UInt64 in 1...3 { leader.lock(Limits.openLocks, for: client) }
        #expect(leader.woken { $0.keep(inside: nil, on: &$1) } == [])
        #expect(leader.locks.isEmpty && leader.locks.deadline <= leader.now)
        #expect(leader.finishTurns() == [])
    }

    @Test func theLocksThatASplitGivesAwayAreFreedOverSeveralTurnsAndGoToNobody() {
        for client: UInt64 in 1...3 { leader.lock(Limits.openLocks, for: client) }
        _ = leader.woken { $0.keep(inside: KeyRange(start: Key([3, 1])), on: &$1) }
        #expect(leader.locks.deadline <= leader.now)
        #expect(leader.handover().lines.count == Limits.openLocks - 256)
        #expect(leader.finishTurns() == [] && leader.locks.inconsistency == nil)
        #expect(leader.end(3) == [] && leader.locks.isEmpty)
    }

    @Test func aLargeHandoverIsWrittenAndLoadedOverSeveralTurns() throws {
        for client: UInt64 in 2...4 { leader.lock(Limits.openLocks, for: client) }
        #expect(leader.take(1) == .passes)
        #expect((5...10_000).allSatisfy { leader.take($0) == .waits })
        let (record, turns) = leader.draft()
        #expect(turns > 3 * Limits.openLocks / Limits.handedOverPerTurn)
        let next = Leader()
        #expect(try next.inherit(record) > 4 * Limits.openLocks / Limits.handedOverPerTurn)
        #expect(next.handover() == leader.handover() && next.locks.inconsistency == nil)
    }

    @Test func aRangeWriteMeetsTheFirstKeyOfAnotherHolder() {
        for client: UInt64 in [3, 1, 2] { leader.lock(300, for: client) }
        func turn(from start: Key, of client: UInt64) -> KeyLocks.Turn {
            var demand = LockDemand(writesOf: Transaction(then: []))
            demand.ranges = [KeyRange(start: start)]
            return leader.locks.pass(
                .init(number: 9), demand, of: Leader.id(client), until: nil, on: &leader.work)
        }
        #expect(turn(from: Key([1, 1]), of: 9) == .held(Key([1, 1, 0])))
        #expect(turn(from: Key([1, 1]), of: 1) == .held(Key([2, 0, 0])))
        #expect(turn(from: Key([3]), of: 3) == .passes)
    }

    @Test func theWaitersOfADeadNodeExpireTogether() {
        #expect([1, 2, 3, 4].map { leader.take($0) } == [.passes, .waits, .waits, .waits])
        #expect(leader.pass(seconds: 2, renewing: [4]) == [2, 3, 4])
        #expect([2, 3, 4].map { leader.take($0) } == [.dismissed, .dismissed, .passes])
    }

    @Test func waitersReturnToTheirPlacesInAnyOrder() throws {
        _ = [leader.take(1), leader.take(2), leader.put(3), leader.take(4)]
        let next = try leader.successor()
        #expect(
            [next.take(5), next.take(4), next.put(3), next.take(2)].allSatisfy { $0 == .waits })
        #expect([1, 2, 3, 4].map(next.end) == [[2], [3], [4], [5]])
    }

    @Test func theWritesOfABatchReturnToOnePlaceEach() throws {
        _ = [leader.take(1), leader.put(20, inBatchOf: 2), leader.put(21, inBatchOf: 2)]
        _ = leader.take(3)
        let next = try leader.successor()
        #expect(next.take(3) == .waits)
        #expect([20, 21, 22].allSatisfy { next.put($0, inBatchOf: 2) == .waits })
        #expect(next.locks.inconsistency == nil)
        #expect([1, 21, 20, 3].map(next.end) == [[20, 21], [], [3], [22]])
        #expect(next.locks.inconsistency == nil)
    }

    @Test func aWriteThatDoesNotReturnKeepsItsPlaceForOneLease() throws {
        _ = [leader.take(1), leader.put(2), leader.take(3)]
        let next = try leader.successor()
        #expect(next.take(3) == .waits)
        #expect(next.end(1).isEmpty)
        #expect(next.pass(seconds: 2, renewing: [3]) == [3])
    }

    @Test func aWaitDoesNotBeginAnewAtTheNextLeader() throws {
        _ = [leader.take(1), leader.take(2)]
        #expect(leader.pass(seconds: 15, renewing: [1, 2]).isEmpty)
        let next = try leader.successor()
        #expect(next.take(2) == .waits)
        #expect(next.pass(seconds: 5, renewing: [1, 2]) == [2])
        #expect(next.take(2) == .timedOut(Leader.key))
    }

    @Test func aLockThatWasTakenAgainCountsAsInterrupted() throws {
        let told = Leader.hold(1, since: 5)
        _ = leader.take(1)
        _ = leader.locks.confirm(told, at: Timestamp(rawValue: 5))
        #expect(try leader.successor().locks.interrupted(of: told).isEmpty)
        _ = leader.pass(seconds: 2, renewing: [])
        #expect(leader.take(1) == .passes)
        _ = leader.locks.confirm(told, at: Timestamp(rawValue: 9))
        #expect(leader.locks.interrupted(of: told) == told.keys)
    }

    @Test func sharersGoTogetherAndOvertakeNoConflictingWaiter() {
        #expect([leader.take(1, .shared), leader.take(2, .update)] == [.passes, .waits])
        #expect([3, 4].map { leader.take($0, .shared) } == [.waits, .waits])
        #expect(
            [leader.take(5, .exists), leader.take(6, .shared, wait: .zero)] == [.passes, .passes])
        #expect(
            leader.locks.blockers(of: Leader.id(3), limit: 9).map(\.id) == [1, 6].map(Leader.id))
        #expect([1, 6, 2].map(leader.end) == [[], [2], [3, 4]])
    }

    @Test func anUpgradeWaitsOnlyForHoldersAlsoAtTheNextLeader() throws {
        _ = [
            leader.take(1, .shared), leader.take(2, .shared), leader.take(3),
            leader.take(1, .update),
        ]
        let next = try leader.successor()
        #expect([next.take(3), next.take(1, .update)] == [.waits, .waits])
        #expect([2, 1].map(next.end) == [[1], [3]])
    }

    @Test func anAttemptBehindACalledWriteFailsWhenTheKeyGetsAHolder() {
        _ = [
            leader.take(1, .exists), leader.take(2, .update), leader.put(3),
            leader.take(4, .update),
        ]
        #expect(leader.end(2) == [3])
        #expect(leader.take(5, .shared, wait: .zero) == .waits)
        #expect(leader.end(3) == [4, 5])
        #expect(leader.take(5, .shared, wait: .zero) == .held(Leader.key))
    }

    /// History: (1) a delayed message weakens A's lock, (2) A's next request strengthens it again,
    /// which hides the gap. So each upgrade is a grant with a version of its own.
    @Test func aDelayedWeakeningInterruptsOnlyTheStrongerMode() {
        let told = Leader.hold(1, since: 5)
        _ = leader.take(1)
        _ = leader.locks.confirm(told, at: Timestamp(rawValue: 5))
        leader.locks.release(Leader.id(1), [Leader.key], keeping: .shared, on: &leader.work)
        #expect(leader.take(1) == .passes)
        _ = leader.locks.confirm(told, at: Timestamp(rawValue: 9))
        #expect(leader.locks.interrupted(of: told) == told.keys)
        #expect(leader.locks.interrupted(of: Leader.hold(1, .shared, since: 5)).isEmpty)
    }

    @Test func aMovedCutoffAdmitsTheWaitersAlthoughTheOwnersClockIsBehind() {
        func reserve(cutoff: WallTime) -> [UInt64] {
            let reservation = RangeReservation(.all, by: Leader.id(2), cutoff: cutoff)
            return leader.woken { $0.reserve(reservation, at: leader.now, on: &$1) }
        }
        _ = reserve(cutoff: WallTime(milliseconds: 2))
        #expect(leader.take(9) == .waits)
        #expect(reserve(cutoff: WallTime(milliseconds: 2)).isEmpty)
        #expect(reserve(cutoff: WallTime(milliseconds: 3)) == [9])
    }

    @Test func aReservationHoldsBackOnlyYoungerTransactions() {
        let reservation = RangeReservation(
            .all, by: Leader.id(2), cutoff: WallTime(milliseconds: 2))
        leader.locks.reserve(reservation, at: leader.now, on: &leader.work)
        #expect(
            [leader.take(3), leader.take(4, wait: .zero), leader.put(5)] == [
                .waits, .held(Leader.key), .passes,
            ])
        _ = leader.take(1)
        #expect(leader.take(1) == .passes)
        #expect(!leader.end(1).contains(3))
        #expect(leader.pass(seconds: 2, renewing: [3]) == [3])
    }
}
