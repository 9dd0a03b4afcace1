// When a store reports, and that no change of a region that it leads is lost.

import Base
import Node
import Placement
import Raft
import Replication
import Testing
import Transactions

@Suite struct ReporterTests {
    let leader = StoreID(1)
    let start = Instant(nanoseconds: 1_000_000_000)

    func region(_ id: UInt64, number: UInt32 = 1) -> RegionLocation {
        let route = RegionRoute(region: GroupID(id), epoch: 2)
        return RegionLocation(
            RegionDescriptor(route: route, range: .all),
            membership: Membership(voters: [ReplicaID(2)], number: number))
    }

    func reply(_ number: UInt64, term: Term = 1, isRecorded: Bool = true) -> ReportReply {
        var reply = ReportReply(number: number, term: term, time: WallTime(milliseconds: 1))
        reply.isRecorded = isRecorded
        return reply
    }

    /// Leads regions 2 and 3, which the map has.
    func settled() -> Reporter {
        var reporter = Reporter(pause: .seconds(1))
        for id: UInt64 in [2, 3] { reporter.note(leading: region(id), in: 5) }
        #expect(reporter.begin(1, to: leader, at: start).count == 2)
        #expect(reporter.finish(with: reply(1), at: start) == true)
        return reporter
    }

    func ids(_ regions: [LedRegion]) -> [UInt64] {
        regions.map(\.record.region.route.region.number)
    }

    @Test func anIdleStoreReportsOncePerPauseAndAChangeAtOnce() {
        var reporter = settled()
        #expect(reporter.nextDeadline == start + .seconds(1))
        reporter.note(leading: region(3), in: 5)
        #expect(reporter.nextDeadline == start + .seconds(1))
        reporter.note(leading: region(3, number: 2), in: 5)
        #expect(reporter.nextDeadline <= start)
        #expect(ids(reporter.begin(2, to: leader, at: start)) == [3])
    }

    @Test func aChangeIsRepeatedUntilTheMapHasIt() {
        var reporter = settled()
        reporter.note(leading: region(3, number: 2), in: 5)
        _ = reporter.begin(2, to: leader, at: start)
        #expect(reporter.takeOverdue(at: start) == nil)
        let later = start + .seconds(1)
        #expect(reporter.takeOverdue(at: later) == leader)
        #expect(ids(reporter.begin(3, to: leader, at: later)) == [3])
        #expect(reporter.finish(with: reply(2), at: later) == false)
        #expect(reporter.finish(with: reply(3, isRecorded: false), at: later) == true)
        #expect(reporter.nextDeadline == later + .milliseconds(50))
        #expect(ids(reporter.begin(4, to: leader, at: later)) == [3])
    }

    @Test func aChangeDuringAReportIsNotAcknowledgedByItsReply() {
        var reporter = settled()
        reporter.note(leading: region(3, number: 2), in: 5)
        _ = reporter.begin(2, to: leader, at: start)
        reporter.note(leading: region(3, number: 3), in: 5)
        _ = reporter.finish(with: reply(2), at: start)
        #expect(reporter.begin(3, to: leader, at: start).map(\.record.membership.number) == [3])
    }

    @Test func aNewLeaderOfRegion1GetsAllRegionsThatAreStillLed() {
        var reporter = settled()
        reporter.forget(GroupID(2))
        _ = reporter.begin(2, to: leader, at: start)
        _ = reporter.finish(with: reply(2, term: 2), at: start)
        #expect(ids(reporter.begin(3, to: leader, at: start)) == [3])
    }

    @Test func smallChangesOfSizeAndOlderProofsAreNotReported() {
        var reporter = settled()
        reporter.note(bytes: 1_600, of: GroupID(2))
        reporter.note(unlockedBelow: Timestamp(rawValue: 9), in: GroupID(2))
        #expect(reporter.begin(2, to: leader, at: start).map(\.unlockedBelow.rawValue) == [9])
        _ = reporter.finish(with: reply(2), at: start)
        reporter.note(bytes: 1_700, of: GroupID(2))
        reporter.note(unlockedBelow: Timestamp(rawValue: 8), in: GroupID(2))
        #expect(reporter.nextDeadline == start + .seconds(1))
        reporter.note(bytes: 1_701, of: GroupID(2))
        #expect(reporter.begin(3, to: leader, at: start).map(\.record.bytes) == [1_701])
    }

    @Test func aReportHasALimitedNumberOfRegions() {
        var reporter = Reporter(pause: .seconds(1))
        for id in 0...UInt64(Limits.regionsPerReport) { reporter.note(leading: region(id), in: 1) }
        #expect(reporter.begin(1, to: leader, at: start).count == Limits.regionsPerReport)
        _ = reporter.finish(with: reply(1), at: start)
        #expect(reporter.begin(2, to: leader, at: start).count == 1)
    }
}
