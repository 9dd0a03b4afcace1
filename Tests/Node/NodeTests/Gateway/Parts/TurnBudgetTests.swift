// The budgets of one turn for responses, and the queues behind them.
import Base
import Node
import Testing

@Suite struct TurnBudgetTests {
    private var turn = TurnBudget()
    private let now = Fixture.start
    private let first = Fixture.handle(1)
    private let second = Fixture.handle(2)

    @Test mutating func newRequestsCannotStarveTheDeferredAnswers() {
        for handle in [first, second] { turn.deferAnswer(of: handle, byteCount: 1, at: now) }
        turn.spend(answerBytes: Limits.answerBytesPerTurn)
        let sent = [turn.nextAnswer(at: now, isFirst: true), turn.nextAnswer(at: now)]
        #expect(sent == [first, nil])
    }

    @Test mutating func aLargeAnswerDoesNotOvertakeADeferredOne() {
        #expect(turn.canSendLargeAnswer)
        turn.spend(answerBytes: Limits.answerBytesPerTurn)
        #expect(!turn.canSendLargeAnswer)
        turn.deferAnswer(of: first, byteCount: 1, at: now)
        let later = now + .milliseconds(1)
        let early = turn.nextAnswer(at: later)
        #expect(early == nil && turn.nextDeadline == later)
        turn.endTurn()
        #expect(!turn.canSendLargeAnswer)
        let next = turn.nextAnswer(at: later)
        #expect(next == first && turn.canSendLargeAnswer && turn.nextDeadline == .distantFuture)
    }

    @Test mutating func readsLeaveRoomForWritesInTheQueueOfTheThread() {
        let full = Limits.unansweredBytes
        let taken = [true, true, false, false, false, false].map {
            turn.beginEncoding(byteCount: full, isRepeatable: $0)
        }
        #expect(taken == [true, false, true, true, true, false])
        turn.endEncoding(byteCount: 4 * full)
        let isTaken = turn.beginEncoding(byteCount: 2 * full, isRepeatable: true)
        #expect(isTaken)
    }

    @Test mutating func deferredAnswersHoldABoundedNumberOfBytes() {
        turn.deferAnswer(of: first, byteCount: 100, at: now)
        turn.deferAnswer(of: second, byteCount: Limits.unansweredBytes - 100, at: now)
        turn.endTurn()
        #expect(turn.canDeferAnswer(byteCount: 0) && !turn.canDeferAnswer(byteCount: 1))
        _ = turn.nextAnswer(at: now)
        #expect(turn.canDeferAnswer(byteCount: 100) && !turn.canDeferAnswer(byteCount: 101))
    }
}
