// How long a run waits for a leader, and how often a read is redirected.
import Base
import Node
import Replication
import Testing

@Suite struct RetryAllowanceTests {
    private var retries = RetryAllowance(at: Fixture.start)

    /// Whether a run may wait after refusals at these times, in halves of `Limits.leaderWait`.
    private mutating func waits(at halves: Int..., hasWaited: Bool = false) -> [Bool] {
        halves.map { retries.waitForLeader(at: time($0), hasWaitedAtReplica: hasWaited) }
    }

    private func time(_ halves: Int) -> Instant { Fixture.start + Limits.leaderWait / 2 * halves }

    @Test func newsOfTheRegionRenewTheWait() {
        var allowance = RetryAllowance(at: Fixture.start)
        let late = Fixture.start + Limits.leaderWait
        var waits: [Bool] = []
        for (membership, now): (UInt32?, Instant) in [(nil, Fixture.start), (nil, late), (4, late)]
        {
            allowance.note(Bearing(route: .first, membership: membership), at: now)
            waits.append(allowance.waitForLeader(at: now, hasWaitedAtReplica: false))
        }
        #expect(waits == [true, false, true])
    }

    @Test mutating func theWaitCountsFromTheFirstRefusal() {
        let found = waits(at: 4, 5, 6)
        #expect(found == [true, true, false])
    }

    @Test mutating func theWaitOfAFollowerReadCountsFromTheStartOfItsRun() {
        var found = waits(at: 1, 2, hasWaited: true)
        retries.beginRun(at: time(4))
        found += waits(at: 5, 6, hasWaited: true)
        #expect(found == [true, false, true, false])
    }

    @Test mutating func theRestOfARunWaitsTheWholeTimeAgain() {
        _ = waits(at: 0)
        retries.waitAnew(at: time(1))
        let found = waits(at: 2, 3)
        #expect(found == [true, false])
    }

    @Test mutating func eachRunOfABatchMayTakeItsDetour() {
        let found = (0...Limits.readDetours).map { _ in
            retries.beginRun(at: .origin)
            return retries.takeDetour()
        }
        #expect(!found.contains(false))
    }

    @Test mutating func detoursAreBounded() {
        let found = (0...Limits.readDetours).map { _ in retries.takeDetour() }
        #expect(found == Array(repeating: true, count: Limits.readDetours) + [false])
    }
}
