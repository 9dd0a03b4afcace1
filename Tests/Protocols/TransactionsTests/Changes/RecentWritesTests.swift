// Region 1 names every range that may have changed, and all keys once it has forgotten a write.
import Base
import Testing
import Transactions

private func at(_ number: UInt64) -> Timestamp { Timestamp(rawValue: number) }
private func keys(_ prefix: String) -> KeyRange { KeyRange(prefix: Key(utf8: prefix)) }

@Suite struct RecentWritesTests {
    @Test func newsNameTheWritesOfTheRangeAfterTheVersion() {
        var recent = RecentWrites(after: at(10))
        recent.note(keys("a/1"), at: at(11)...at(11))
        recent.note(keys("b"), at: at(12)...at(12))
        recent.note(keys("a/2"), at: at(20)...at(25))
        #expect(
            recent.news(of: keys("a"), after: at(11), last: at(30))
                == FeedNews(version: at(30), quietThrough: at(19), ranges: [keys("a/2")]))
        // The version of a client may lie within a grant.
        #expect(recent.news(of: keys("a"), after: at(22), last: at(30)).quietThrough == at(22))
        #expect(
            recent.news(of: keys("b"), after: at(12), last: at(30))
                == FeedNews(version: at(30), quietThrough: at(30), ranges: []))
        #expect(recent.mayHaveChanged(keys("b"), after: at(11)))
        #expect(!recent.mayHaveChanged(keys("c"), after: at(10)))
    }

    @Test func belowTheFloorEverythingMayHaveChanged() {
        var limits = FeedLimits()
        limits.recentWrites = 3
        var recent = RecentWrites(after: at(10), limits: limits)
        #expect(recent.news(of: keys("z"), after: at(9), last: at(10)).ranges == [keys("z")])
        for number in 11...15 as ClosedRange<UInt64> {
            recent.note(keys("a\(number)/"), at: at(number)...at(number))
        }
        #expect(recent.mayHaveChanged(keys("z"), after: at(11)))
        #expect(recent.news(of: keys("z"), after: at(11), last: at(15)).quietThrough == at(11))
        #expect(recent.news(of: .all, after: at(12), last: at(15)).ranges.count == 3)
    }

    @Test func namedRangesAreFewAndShortAndContainAllKeys() {
        let long = [Bytes(repeating: 0xFF, count: 100), Bytes(repeating: 0x30, count: 100)]
        let written = (0..<100).map { Key(utf8: "k\($0)") } + long.map(Key.init)
        let named = NamedRanges.covering(written.map(KeyRange.init(only:)), limit: 16)
        #expect(
            named.count <= 16 && named.allSatisfy { $0.byteCount <= 2 * Limits.namedBoundBytes })
        #expect(written.allSatisfy { key in named.count { $0.contains(key) } == 1 })
    }
}
