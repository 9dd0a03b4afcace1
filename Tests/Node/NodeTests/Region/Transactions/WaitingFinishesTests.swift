// When a finish waits for the next log entry, and when its wait ends.
import Base
import Node
import Raft
import Testing
import Transactions

@Suite struct WaitingFinishesTests {
    private var finishes = WaitingFinishes(patience: .milliseconds(10))
    private var core = FinishPace()
    private var start: UInt64 = 0

    private func at(_ milliseconds: Int) -> Instant {
        .origin + .milliseconds(1_000 + milliseconds)
    }

    private mutating func waits(at times: Int...) -> [Bool] {
        times.map { time in
            start += 1
            let write = WriteTask.Handle(number: UInt64(time))
            return finishes.add(write, of: Timestamp(rawValue: start), on: &core, at: at(time))
        }
    }

    /// The end of the wait in a region that has had no finish yet.
    private mutating func endInNewRegion(of start: UInt64, at time: Int) -> Instant? {
        var other = WaitingFinishes()
        let write = WriteTask.Handle(number: 0)
        let waits = other.add(write, of: Timestamp(rawValue: start), on: &core, at: at(time))
        return waits ? other.deadline : nil
    }

    @Test mutating func theRegionsOfABusyCoreFinishWithTheSameHeartbeat() {
        let lone = [endInNewRegion(of: 1, at: 0), endInNewRegion(of: 1, at: 1)]
        let later = [endInNewRegion(of: 2, at: 51), endInNewRegion(of: 3, at: 99)]
        var raft = RaftSettings()
        raft.sharesHeartbeats = true
        let beat = raft.heartbeat(after: at(7))
        #expect(lone == [nil, nil] && later == [beat, beat])
    }

    @Test mutating func aLockWaitElsewhereOnTheCoreLeavesOnlyBusyRegionsWaiting() {
        var other = WaitingFinishes(patience: .milliseconds(10))
        other.hurry(on: &core, at: at(0))
        let waited = waits(at: 1, 2)
        let ends = [endInNewRegion(of: 8, at: 3), endInNewRegion(of: 9, at: 30)]
        #expect(waited == [false, true] && ends == [nil, at(100)])
    }

    @Test mutating func onlyABusyRegionWaits() {
        let waited = waits(at: 0, 20, 25, 30)
        #expect(waited == [false, false, true, true] && finishes.deadline == at(35))
        let taken = finishes.takeAll()
        #expect(taken.map(\.number) == [25, 30] && finishes.deadline == .distantFuture)
    }

    @Test mutating func aRequestThatMeetsALockEndsTheWaitsForAWhile() {
        _ = waits(at: 0, 1)
        finishes.hurry(on: &core, at: at(2))
        #expect(finishes.deadline == at(2))
        let waited = waits(at: 3, 30, 31, 32)
        #expect(waited == [false, false, false, true])
    }

    @Test mutating func theirNumberIsBounded() {
        let waited = (0...2 * Limits.finishesWaiting).flatMap { _ in waits(at: 0) }
        #expect(waited.count { $0 } == Limits.finishesWaiting)
    }
}
