// The checker of versioned reads on replicas, on histories written by hand and in random worlds.
import Base
import Simulation
import Testing

@Suite struct ReplicaReadsTests {
    private static let key = Key(utf8: "a")

    private static func at(_ milliseconds: UInt64) -> Instant {
        Instant(nanoseconds: milliseconds * 1_000_000)
    }

    /// Version 1 is acknowledged at 1 s and version 2 at 2 s.
    private static func history() -> VersionedHistory {
        var history = VersionedHistory()
        for number in UInt64(1)...2 {
            let value = [UInt8(number)]
            history.changes.append(VersionedChange(writes: [.init(key, version: number, value)]))
            history.calls.append(
                VersionedCall(
                    VersionedRequest(then: [.put(key, value, seconds: nil)]),
                    from: at(number * 1_000 - 1), to: at(number * 1_000),
                    .done(version: number, mismatch: nil, [.written])))
        }
        return history
    }

    private static func checkers(_ history: VersionedHistory) -> [CheckerName] {
        history.violations(historyKept: .seconds(10)).map(\.checker)
    }

    /// The read returns version 1.
    private static func checkers(_ option: ReplicaOption, at milliseconds: UInt64) -> [CheckerName]
    {
        var (history, read) = (history(), VersionedRequest(then: [.get(key)]))
        read.option = option
        history.calls.append(
            VersionedCall(
                read, from: at(milliseconds), to: at(milliseconds + 1),
                .done(version: 1, mismatch: nil, [.entry(VersionedEntry(key, [1], version: 1))])))
        return checkers(history)
    }

    @Test func aReadMissesOnlyWhatItsOptionAllows() {
        #expect(Self.checkers(ReplicaOption(.seconds(1)), at: 2_900) == [])
        #expect(Self.checkers(ReplicaOption(.seconds(1)), at: 3_300) == [.staleReads])
        var option = ReplicaOption(.any)
        #expect(Self.checkers(option, at: 9_000) == [])
        option.minVersion = 2
        #expect(Self.checkers(option, at: 9_000) == [.staleReads])
    }

    @Test func noCommitFollowsTheEntryThatClosesIt() {
        var history = Self.history()
        history.changes[0].closed = 1
        #expect(Self.checkers(history) == [])
        history.changes[0].closed = 2
        #expect(Self.checkers(history) == [.staleReads])
    }

    @Test(arguments: UInt64(1)...6) func theReadsSurviveFaults(seed: UInt64) {
        var options = WorldOptions(seed: seed, duration: .seconds(3))
        (options.nodes, options.readsReplicas) = (3, true)
        let report = Report.run(options)
        let again = "martlet-sim --seed \(seed) --seconds 3 --nodes 3 --replica-reads"
        #expect(report.isGood, "\(report.text(replay: again))")
    }
}
