// Which transactions a handover keeps when its record has no room for all.
import Base
import Node
import Replication
import Storage
import Testing
import Transactions

/// The locks of a leader. Each transaction has a number of its own.
private struct Crowd {
    private var locks = KeyLocks(lease: .seconds(2))
    private var work = CoreWork()
    private var count: UInt64 = 0

    mutating func begin(as owner: UInt64, anchorBytes: Int = 1) -> OpenID {
        count += 1
        let anchor = Key(Bytes(repeating: 1, count: anchorBytes))
        return OpenID(anchor: anchor, startedAt: WallTime(milliseconds: count), owner: owner)
    }

    @discardableResult
    mutating func take(_ keys: [String], _ mode: LockMode = .exclusive, by id: OpenID)
        -> KeyLocks.Turn
    {
        count += 1
        let locked = keys.map { LockedKey(Key(utf8: $0), mode) }
        let hold = KeyHold(.take, locked, by: id, wait: .seconds(20))
        defer { _ = locks.confirm(hold, at: Timestamp(rawValue: 1 << 62)) }
        return locks.take(
            hold, for: .init(number: count), until: .distantFuture, at: .origin, on: &work)
    }

    /// Begins a transaction with so many locks that no other one has.
    @discardableResult
    mutating func lock(_ keyCount: Int, as owner: UInt64) -> OpenID {
        let id = begin(as: owner)
        let turn = take((0..<keyCount).map { "\(count)/\(1_000 + $0)" }, by: id)
        #expect(turn == .passes)
        return id
    }

    mutating func reserve(_ prefix: String, by id: OpenID) {
        let range = KeyRange(prefix: Key(utf8: prefix))
        locks.reserve(RangeReservation(range, by: id, cutoff: id.startedAt), at: .origin, on: &work)
    }

    /// What the next leader loads from a record of at most this size.
    func handover(within bytesMax: Int, weight: Int = 7) throws -> LockHandover {
        var draft = HandoverDraft(of: locks, in: .all, bytesMax: bytesMax)
        for _ in 0..<10_000 where !draft.isComplete {
            draft.goOn(weight, of: locks, at: .origin, on: work)
        }
        let put = draft.finish(for: .first)
        let record = Bytes(put.arena[put.operations[0].value])
        let trailerBytes = 1
        #expect(draft.isComplete && record.count <= bytesMax + trailerBytes)
        var found = try #require(try LockInheritance(.found(record), of: .all, in: 1))
        try found.goOn(.max, at: .origin)
        var next = KeyLocks(lease: .seconds(2))
        next.inherit(found, at: .origin)
        #expect(next.inconsistency == nil)
        return next.snapshot(at: .origin, on: work)
    }
}

extension LockHandover {
    fileprivate func lockCount(of id: OpenID) -> Int {
        lines.count { $0.grants.contains { $0.id == id } }
    }
}

@Suite struct HandoverSharesTests {
    private static let subject: UInt64 = 1 << 63

    @Test func theLargestTransactionOfACallerIsLeftOutWhole() throws {
        var crowd = Crowd()
        let ids = [100, 300, 10].map { crowd.lock($0, as: 0) }
        #expect(ids.map(try crowd.handover(within: 20_000).lockCount) == [100, 300, 10])
        #expect(ids.map(try crowd.handover(within: 8_000).lockCount) == [100, 0, 10])
    }

    @Test func manySmallTransactionsDoNotDisplaceTheLargeOneOfAnotherCaller() throws {
        var crowd = Crowd()
        let small = (0..<500).map { _ in crowd.lock(1, as: 1) }
        let large = crowd.lock(100, as: 2)
        let kept = try crowd.handover(within: 10_000)
        #expect(kept.lockCount(of: large) == 100)
        #expect((50..<500).contains(small.count { kept.lockCount(of: $0) == 1 }))
    }

    @Test func anyNumberOfSubjectsLeavesHalfToTheTokens() throws {
        var crowd = Crowd()
        let subjects = (1...500).map { crowd.lock(1, as: Self.subject + UInt64($0)) }
        let token = crowd.lock(100, as: 2)
        let kept = try crowd.handover(within: 10_000)
        #expect(kept.lockCount(of: token) == 100)
        #expect((50..<500).contains(subjects.count { kept.lockCount(of: $0) == 1 }))
    }

    @Test(arguments: [1, 7, 1_024])
    func sharersWaitersAndReservationsCountForTheirOwnCaller(weight: Int) throws {
        var crowd = Crowd()
        for number in 0..<100 {
            let id = crowd.begin(as: 1, anchorBytes: 500)
            crowd.take(["shared"], .exists, by: id)
            crowd.take(["shared"], .shared, by: id)
            crowd.reserve("other/\(number)", by: id)
        }
        let (holder, waiter) = (crowd.begin(as: 2), crowd.begin(as: 3))
        crowd.take(["shared"], .shared, by: holder)
        crowd.take(["own"], by: holder)
        crowd.reserve("range/", by: holder)
        for _ in 0..<100 { crowd.take(["own"], by: crowd.begin(as: 4, anchorBytes: 500)) }
        let turn = crowd.take(["own"], by: waiter)
        #expect(turn == .waits)

        let kept = try crowd.handover(within: 10_000, weight: weight)
        #expect(kept.lockCount(of: holder) == 2 && kept.reservations.last?.owner == holder)
        #expect(kept.lines.first { $0.key == Key(utf8: "own") }?.waiters.last?.id == waiter)
        let all = try crowd.handover(within: 1 << 20, weight: weight)
        #expect(all.lines.map { $0.grants.count + $0.waiters.count }.sorted() == [102, 201])
    }
}
