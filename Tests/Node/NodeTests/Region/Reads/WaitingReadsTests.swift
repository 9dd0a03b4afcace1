// The reads that wait for a read index, for the data or for their version, by themselves.
import Base
import Commands
import Node
import Raft
import Replication
import Testing
import Transactions

@Suite struct WaitingReadsTests {
    private var reads = WaitingReads()

    private func read(_ number: UInt64, at milliseconds: Int = 0) -> IndexedRead {
        let request = RegionRequest(number: number, deadline: .distantFuture, commands: [])
        return IndexedRead(Part.request(number), request, at: Part.instant(milliseconds))
    }

    private func numbers(_ waiters: [WaitingReads.Waiter]) -> [UInt64] {
        waiters.compactMap { if case .request(let read) = $0 { read.handle.number } else { nil } }
    }

    @Test mutating func aReadNeverUsesAnIndexThatWasRequestedBeforeIt() throws {
        reads.awaitIndex(.request(read(1)))
        reads.awaitIndex(.request(read(2)))
        let asked = reads.ask(at: .origin)
        reads.awaitIndex(.request(read(3)))
        let served = reads.take(try #require(asked))
        #expect(numbers(served) == [1, 2])
        #expect(reads.hasUnasked && reads.countForIndex == 1)
    }

    @Test mutating func aLateAnswerFindsNothingAfterAllWereRefused() throws {
        reads.awaitIndex(.request(read(1)))
        let asked = reads.ask(at: .origin)
        _ = reads.takeAllForIndex()
        reads.awaitIndex(.request(read(2)))
        _ = reads.ask(at: .origin)
        let served = reads.take(try #require(asked))
        #expect(served.isEmpty)
    }

    @Test mutating func eachWaitHasItsOwnEnd() {
        reads.awaitIndex(.request(read(1)))
        _ = reads.ask(at: .origin)
        reads.awaitData(read(2, at: 100))
        let end = Instant.origin + Limits.leaderWait
        #expect(reads.deadline == end)
        let overdue = reads.takeOverdue(at: end)
        #expect(overdue.flatMap { numbers($0.reads) } == [1])
        #expect(reads.takeOverdueForData(at: end).count == 0)
        #expect(reads.deadline == end + .milliseconds(100))
    }

    @Test mutating func theQueueIsBounded() {
        for _ in 1..<Limits.readsForIndex { reads.awaitIndex(.unchangedWrite(Part.write(1))) }
        reads.awaitData(read(1))
        #expect(reads.hasRoomForIndex && !reads.hasRoomForBoth)
        reads.awaitIndex(.request(read(2)))
        #expect(!reads.hasRoomForIndex)
    }

    @Test mutating func followersTakeTurns() {
        let stores = [StoreID(2), StoreID(3)]
        let chosen = (0..<4).map { _ in reads.nextFollower(of: stores) }
        #expect(chosen == [stores[1], stores[0], stores[1], stores[0]])
        #expect(reads.nextFollower(of: []) == nil)
    }
}

@Suite struct VersionReadsTests {
    private var reads = VersionReads()
    private var admission = Admission(settings: ShardSettings())
    private var work = CoreWork()

    private func plan(_ key: String, at version: UInt64, after entry: UInt64 = 0)
        -> VersionReads.Read
    {
        reads.plan(
            [.transaction(Transaction(then: [.get(Part.key(key))]))], of: Part.request(entry),
            at: Part.version(version), after: entry, among: admission.locks)
    }

    private mutating func ready(through entry: UInt64) -> [UInt64] {
        reads.takeReady(settledThrough: entry, among: admission.locks).map(\.handle.number)
    }

    @Test mutating func aReadWaitsForTheEntriesBeforeIt() {
        for entry: UInt64 in [4, 5] { _ = reads.add(plan("k", at: 100, after: entry)) }
        #expect(ready(through: 3) == [])
        #expect(ready(through: 4) == [4])
        #expect(ready(through: 9) == [5])
    }

    @Test mutating func aReadWaitsOnlyForLocksThatMayCommitBelowIt() {
        var lock = Part.prewrite("k", start: 50).claim
        lock.written = lock.footprint.keys
        lock.footprint.keys.append(Part.key("compared"))
        admission.setLocks([lock], at: .origin, on: &work)
        #expect(plan("k", at: 40).locks.isEmpty && plan("other", at: 100).locks.isEmpty)
        #expect(plan("compared", at: 100).locks.isEmpty)
        _ = reads.add(plan("k", at: 100))
        #expect(ready(through: 0) == [])
        admission.unlock(lock.id, on: &work)
        #expect(ready(through: 0) == [0])
    }

    @Test mutating func aReadWhoseClientHasLeftIsDropped() {
        _ = reads.add(plan("k", at: 100, after: 1))
        reads.keep { _ in false }
        #expect(reads.isEmpty)
    }
}
