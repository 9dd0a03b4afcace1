// The checkers of the locks of open transactions, each with a history in which it must fail.
import Base
import Raft
import Replication
import Simulation
import Testing
import Transactions

@Suite struct LockCheckerTests {
    private let key = Key([1])

    @Test(arguments: [(1, true), (3, false)])
    func twoHoldersMustNotOverlap(start: Int, fails: Bool) {
        var checker = ExclusiveHolders()
        #expect(
            checker.add(
                "A", locks: [(key, .shared, .origin)], committingSince: .origin + .seconds(2))
                == nil)
        let found = checker.add(
            "B", locks: [(key, .update, .origin + .seconds(start))],
            committingSince: .origin + .seconds(4))
        #expect((found != nil) == fails)
    }

    @Test(arguments: [(0, 100, true), (1, 100, false), (0, 2_000, false)])
    func aWaitEndsUnlessItsCoreIsPaused(seconds: Int, turnMilliseconds: Int, fails: Bool) {
        var checker = LockWaitEnds()
        let found = stride(from: 0, through: 2_000, by: turnMilliseconds).compactMap {
            checker.observe(
                [(1, key, .seconds(seconds), .milliseconds(500))], at: .origin + .milliseconds($0))
        }
        #expect(found.isEmpty != fails)
    }

    @Test(arguments: [
        (BatchOrder.Result.written(version: 1), false), (.written(version: 3), true),
        (.failed(code: "lock_timeout"), true), (.failed(code: "disk_full"), false),
    ])
    func theWritesOfABatchKeepTheirOrder(first: BatchOrder.Result, fails: Bool) {
        let found = BatchOrder.violation(in: [(key, first), (key, .written(version: 2))])
        #expect((found != nil) == fails)
    }

    @Test(arguments: [(LockMode.shared, 1, true), (.shared, 0, false), (.exists, 1, false)])
    func aSharerStaysBehindAWriterThatConflicts(mode: LockMode, seconds: Int, fails: Bool) {
        let ids = (1...3).map { OpenID(anchor: key, random: UInt64($0)) }
        var line = LockHandover.Line(
            key, grants: [.init(ids[0], .shared)],
            waiters: [
                .init(ids[1], .update, isTaker: true, wait: .zero),
                .init(ids[2], mode, isTaker: true, wait: .zero),
            ])
        var checker = KeptLocks()
        checker.noteRequest(
            KeyHold(.take, [LockedKey(key, mode)], by: ids[2], wait: .seconds(seconds)))
        #expect(checker.observe(LockHandover(lines: [line]), of: .whole, in: 1) == nil)
        line.grants.append(.init(line.waiters.removeLast().id, mode))
        #expect((checker.observe(LockHandover(lines: [line]), of: .whole, in: 1) != nil) == fails)
    }

    @Test(arguments: [
        ([1, 2, 3], false), ([1, 3, 2], true), ([2, 1, 3], true), ([1, 2], true), ([2, 3], true),
    ])
    func theNextLeaderHasTheSameLine(order: [Int], fails: Bool) {
        func locks(_ order: [Int]) -> LockHandover {
            let ids = order.map { OpenID(anchor: key, random: UInt64($0)) }
            let waiters = ids.dropFirst().map {
                LockHandover.Waiter($0, isTaker: true, wait: .zero)
            }
            return LockHandover(lines: [.init(key, grants: [.init(ids[0])], waiters: waiters)])
        }
        var checker = KeptLocks()
        #expect(checker.observe(locks([1, 2, 3]), of: .whole, in: 1) == nil)
        #expect((checker.observe(locks(order), of: .whole, in: 2) != nil) == fails)
    }
}
