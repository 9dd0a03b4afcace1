// The decisions of the leader of region 1 about quotas, and the search for an exceeded one.
import Base
import Commands
import Node
import Placement
import Replication
import Testing

private func quota(_ prefix: String, _ bytes: UInt64 = 100) -> Quota {
    Quota(prefix, space: .raw, prefix: Key(utf8: prefix), bytes: bytes)
}

private struct QuotaHost {
    var keeper = QuotaKeeper([quota("a")], term: 1)
    var now = Instant.origin

    @discardableResult
    mutating func step(_ event: QuotaKeeper.Event) -> [QuotaKeeper.Effect] {
        var effects: [QuotaKeeper.Effect] = []
        keeper.step(event, at: Now(instant: now, wall: WallTime(milliseconds: 1)), into: &effects)
        return effects
    }

    @discardableResult
    mutating func ask(_ request: QuotaRequest, as number: UInt64) -> [QuotaKeeper.Effect] {
        step(.asked(request, QuotaKeeper.Call(store: StoreID(1), number: number)))
    }

    /// Waits for the next survey, answers it, and applies what the keeper writes.
    @discardableResult
    mutating func measure(
        _ size: UInt64, isComplete: Bool = true, taking time: Duration = .zero
    ) -> (wait: Duration, hasWritten: Bool) {
        let (start, ranges) = (now, [quota("a").storedRange])
        for _ in 0..<100 {
            now = max(now, keeper.nextDeadline)
            if step(.deadlineReached).contains(.measure(ranges)) { break }
        }
        let wait = now.since(start)
        var (survey, answer) = (Survey(.sizes(ranges), to: [StoreID(1)]), Survey.Answer())
        answer.sizes = [size]
        answer.coverage = Coverage(of: isComplete ? [.all] : [], around: ranges)
        survey.take(answer, from: StoreID(1))
        now = now + time
        let writes = step(.measured(survey)).contains {
            if case .write = $0 { true } else { false }
        }
        if writes { step(.written(isApplied: true)) }
        return (wait, writes)
    }
}

@Suite struct QuotaKeeperTests {
    @Test func aClusterThatNeverHadAQuotaRests() {
        var host = QuotaHost(keeper: QuotaKeeper(nil, term: 1))
        #expect(host.ask(.list, as: 1).count == 1)
        #expect(host.keeper.nextDeadline == .distantFuture)
    }

    @Test func onlyCrossingTheLimitIsWritten() {
        var host = QuotaHost()
        let written = [50, 100, 101, 500, 7].map { host.measure($0).hasWritten }
        #expect(written == [false, false, true, false, true])
    }

    @Test func partialSurveysOnlyRaiseTheUsageAndNeedToAgree() {
        var host = QuotaHost()
        let surveys: [(UInt64, Bool)] = [
            (60, true), (120, false), (60, true), (150, false), (160, false), (0, false),
            (0, false), (0, true),
        ]
        let used = surveys.map { size, isComplete in
            host.measure(size, isComplete: isComplete)
            return host.keeper.quotas[0].usedBytes
        }
        #expect(used == [60, 60, 60, 60, 150, 150, 150, 0])
    }

    @Test func slowMeasurementsAreRareUnlessAStoreWasSilent() {
        var host = QuotaHost()
        host.measure(1)
        #expect(host.measure(1, taking: .seconds(1)).wait == .seconds(2))
        #expect(host.measure(1, isComplete: false, taking: .seconds(5)).wait == .seconds(20))
        #expect(host.measure(1).wait == .seconds(10))
    }

    @Test func aRepeatedChangeTakesEffectOnce() {
        var host = QuotaHost()
        host.ask(.set(quota("b")), as: 1)
        #expect(host.ask(.set(quota("b")), as: 1).isEmpty)
        host.step(.written(isApplied: true))
        host.ask(.remove("b"), as: 2)
        host.step(.written(isApplied: true))
        let call = QuotaKeeper.Call(store: StoreID(1), number: 1)
        #expect(host.ask(.set(quota("b")), as: 1) == [.answer(.quotas([quota("a")]), call)])
    }

    @Test func aRefusedWriteLeavesNoTrace() {
        var host = QuotaHost()
        host.ask(.remove("a"), as: 1)
        #expect(host.step(.written(isApplied: false)).isEmpty)
        #expect(host.keeper.quotas == [quota("a")])
        #expect(host.ask(.remove("a"), as: 1) == [.write([])])
    }

    @Test func nestedPrefixesHideNoOuterOne() throws {
        let exceeded = try #require(ExceededQuotas(["b/x", "d", "b/"].map { quota($0) }))
        let found = ["a", "b", "b/", "b/x1", "b/y", "c", "dd", "e"].map {
            exceeded.refusal(toStore: Key(utf8: $0), in: .raw)
        }
        let (b, d) = (Refusal.quotaExceeded("b/"), Refusal.quotaExceeded("d"))
        #expect(found == [nil, nil, b, b, b, nil, d, nil])
        #expect(exceeded.refusal(toStore: Key(utf8: "d"), in: .versioned) == nil)
    }
}
