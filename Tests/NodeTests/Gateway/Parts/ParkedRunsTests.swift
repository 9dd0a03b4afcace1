// The order and the timer of runs that wait to be sent again.
import Base
import Node
import Testing

@Suite struct ParkedRunsTests {
    private var parked = ParkedRuns()
    private let handles = [1, 2, 3].map(Fixture.handle)
    private let soon = Fixture.start + .milliseconds(5)
    private let late = Fixture.start + .seconds(1)

    init() {
        for (handle, time) in zip(handles, [late, soon, late]) { parked.park(handle, until: time) }
    }

    @Test mutating func allRunsLeaveInTheirOrderAtTheEarliestTime() {
        #expect(parked.nextDeadline == soon)
        #expect(!parked.isDue(at: Fixture.start) && parked.isDue(at: soon))
        let taken = parked.takeAll()
        #expect(taken == handles)
        #expect(parked.nextDeadline == .distantFuture && !parked.isDue(at: late))
    }

    @Test mutating func theRunsThatStayKeepTheirOrderAndTheirTimer() {
        let taken = parked.take { $0.number == 2 }
        #expect(taken == [handles[1]] && parked.nextDeadline == soon)
        let rest = parked.take { _ in true }
        #expect(rest == [handles[0], handles[2]] && parked.nextDeadline == .distantFuture)
    }
}
