// When a finish waits for the next log entry, and when its wait ends.
import Base
import Node
import Testing

@Suite struct WaitingFinishesTests {
    private var finishes = WaitingFinishes(patience: .milliseconds(10))

    private func at(_ milliseconds: Int) -> Instant {
        .origin + .milliseconds(1_000 + milliseconds)
    }

    private mutating func waits(at times: Int...) -> [Bool] {
        times.map { finishes.add(WriteTask.Handle(number: UInt64($0)), at: at($0)) }
    }

    @Test mutating func onlyABusyRegionWaits() {
        let waited = waits(at: 0, 20, 25, 30)
        #expect(waited == [false, false, true, true] && finishes.deadline == at(35))
        let taken = finishes.takeAll()
        #expect(taken.map(\.number) == [25, 30] && finishes.deadline == .distantFuture)
    }

    @Test mutating func aRequestThatMeetsALockEndsTheWaitsForAWhile() {
        _ = waits(at: 0, 1)
        finishes.hurry(at: at(2))
        #expect(finishes.deadline == at(2))
        let waited = waits(at: 3, 30, 31, 32)
        #expect(waited == [false, false, false, true])
    }

    @Test mutating func theirNumberIsBounded() {
        let waited = (0...2 * Limits.finishesWaiting).flatMap { _ in waits(at: 0) }
        #expect(waited.count { $0 } == Limits.finishesWaiting)
    }
}
