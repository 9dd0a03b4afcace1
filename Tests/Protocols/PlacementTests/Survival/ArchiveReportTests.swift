// The age of the archive, and its events. The versions here are far ahead of the nodes' clocks.
import Base
import Placement
import Testing
import Transactions

struct ArchiveReportTests {
    private func at(_ second: Int) -> Instant { Instant.origin + .seconds(second) }

    private func report(_ present: UInt64, stored: UInt64?, gap: UInt64? = nil) -> ArchiveReport {
        func version(_ second: UInt64) -> Timestamp {
            Timestamp(WallTime(milliseconds: 1 << 41).adding(seconds: second))
        }
        return ArchiveReport(
            .init(), stored: stored.map(version), gap: gap.map(version), present: version(present))
    }

    @Test func aSilentWriterFallsBehindAndIsFinallyForgotten() {
        var memory = ArchiveMemory()
        memory.learn(report(10, stored: 5), at: at(0))
        #expect(memory.report(at: at(175))?.state == .current)
        #expect(memory.report(at: at(176))?.state == .behind)
        #expect(memory.report(at: at(0) + Limits.archiveRemembered) == nil)
    }

    @Test func onlyANewerRestorableMomentLowersTheAge() {
        var memory = ArchiveMemory()
        memory.learn(report(10, stored: 10), at: at(0))
        for stored: UInt64? in [nil, 9, 10, 12] {
            memory.learn(report(11, stored: stored), at: at(60))
            #expect(memory.report(at: at(60))?.restorable?.age == .seconds(60))
        }
        memory.learn(report(70, stored: 68), at: at(60))
        #expect(memory.report(at: at(60))?.restorable?.age == .seconds(2))
    }

    @Test func slowMessagesKeepNoArchiveYoung() {
        var (one, other) = (ArchiveMemory(), ArchiveMemory())
        one.learn(report(0, stored: 0), at: at(0))
        for second in stride(from: 0, to: 200, by: 2) {
            other.learn(one.report(at: at(second)), at: at(second + 1))
            one.learn(other.report(at: at(second + 1)), at: at(second + 2))
        }
        #expect(one.report(at: at(200))?.restorable?.age == .seconds(200))
    }

    @Test func rareFlushesAreNoDelay() {
        var rare = report(500, stored: 0)
        rare.writer.flushSeconds = 300
        #expect(rare.state == .current)
    }

    @Test func eachChangeIsOneEvent() {
        var events = ArchiveEvents()
        let steps: [(ArchiveReport, [String])] = [
            (report(0, stored: nil), []), (report(5, stored: 5), []),
            (report(200, stored: 5), ["archive_behind"]),
            (report(700, stored: 5, gap: 5), ["archive_gap"]),
            (report(710, stored: 710, gap: 5), ["archive_current"]),
        ]
        for (report, expected) in steps {
            let notes = events.follow(report) + events.follow(report)
            #expect(notes.map(\.event) == expected)
        }
    }
}
