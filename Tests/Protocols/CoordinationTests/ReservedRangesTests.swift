// How often a transaction that waits for a range asks its leaders, and how the wait ends.
import Base
import Commands
import Coordination
import Testing
import Transactions

@Suite struct ReservedRangesTests {
    private var ranges: ReservedRanges

    init() throws {
        let end = Instant.origin + .seconds(5)
        ranges = try #require(ReservedRanges([.all], of: OpenID(anchor: .least), until: end))
    }

    private mutating func pause(behind turns: UInt16) -> Duration {
        var report = OpenReport(.absent)
        report.turnsAhead = turns
        ranges.note(report)
        _ = ranges.endRound(at: .origin)
        return ranges.deadline.since(.origin)
    }

    @Test mutating func thePauseFollowsThePlaceWhileTheLineMoves() {
        let pauses = [90, 20, 20, 20, 20, 3, 1, 1, 0].map { pause(behind: $0) }
        #expect(pauses == [100, 40, 80, 100, 100, 6, 2, 4, 2].map { Duration.milliseconds($0) })
    }

    @Test(arguments: [OpenReport.Status.absent, .noRoom])
    mutating func aFullRegionIsNotCalledContention(last: OpenReport.Status) {
        ranges.note(OpenReport(.noRoom))
        #expect(ranges.endRound(at: .origin) == .pause)
        ranges.note(OpenReport(last))
        let next = ranges.endRound(at: .origin + .seconds(5))
        #expect(next == .giveUp(last == .noRoom ? .noRoom : .lockTimeout))
    }
}
