// The observers that make exceptions of their own, without a world. The checkers that they feed
// have their tests in Checkers.
import Base
import Raft
import Replication
import Simulation
import Testing

private func at(_ milliseconds: Int64) -> Instant { .origin + .milliseconds(milliseconds) }

@Suite struct ObserverTests {
    private var locks = LockObserver(timeToLive: .seconds(2))
    private var time = TimeObserver(nodeCount: 2)

    @Test mutating func anEntryThatIsNotAppliedInTimeIsAnOutage() {
        let looks: [(applied: LogIndex, at: Int64)] = [(4, 0), (4, 250), (4, 251), (5, 252)]
        let outages = looks.map {
            locks.detectOutage(of: .first, log: ($0.applied, 5), at: at($0.at))
        }
        #expect(outages == [false, false, true, false])
        let withoutLeader = locks.detectOutage(of: .first, log: nil, at: at(253))
        #expect(withoutLeader)
    }

    @Test mutating func anOverdueLockIsReportedOnceAndNotDuringAnOutage() {
        locks.apply(.locked(CommitPart(start: 5, number: 0)), at: at(0))
        let looks: [(isOutage: Bool, at: Int64)] = [
            (true, 4_000), (false, 7_500), (false, 7_501), (false, 7_502),
        ]
        let found = looks.map { locks.check(isOutage: $0.isOutage, at: at($0.at))?.checker }
        #expect(found == [nil, nil, .lockLifetime, nil])
    }

    /// Returns the number of violations.
    private mutating func read(_ shown: UInt64, at instant: Int64, leads: Bool) -> Int {
        let reading = TimeObserver.Reading(
            time: WallTime(milliseconds: shown), instant: at(instant), isLeader: leads,
            isServing: leads)
        return time.check(reading, of: .first, on: 0) { true }.count
    }

    @Test(arguments: [false, true]) mutating func onlyALeadersTimeMustNotJump(leads: Bool) {
        let found = [
            read(50_000, at: 0, leads: leads), read(51_000, at: 1_000, leads: leads),
            read(90_000, at: 2_000, leads: leads),
        ]
        #expect(found == [0, 0, leads ? 1 : 0])
    }

    @Test mutating func aCrashEndsTheHistoryAndTheSamplesOfANode() {
        time.note(WallTime(milliseconds: 50_000), of: .first, on: 0, at: at(0))
        _ = read(50_000, at: 0, leads: true)
        time.noteCrash(of: 0, at: at(1_000))
        #expect(time.range(from: at(0), to: at(5_000))?.upperBound.milliseconds == 51_002)
        #expect(time.range(from: at(2_000), to: at(5_000)) == nil)
        let afterRestart = read(90_000, at: 2_000, leads: true)
        #expect(afterRestart == 0)
    }
}
