// When a voter counts as too slow to lead.
import Base
import Node
import Replication
import Testing

@Suite struct VoterDistancesTests {
    /// The seconds in which a voter with 80 ms is slow, if another has 1 ms for a while.
    private func slowSeconds(ifAnotherIsFastFor seconds: Int) -> [Int] {
        var distances = VoterDistances()
        return (0..<120).filter { second in
            let now = Instant.origin + .seconds(second)
            _ = distances.measure(.milliseconds(80), .unknown, followers: nil, at: now)
            distances.hear(best: second < seconds ? 1 : 80)
            distances.judge(isInLeaderZone: false, at: now, settings: ShardSettings())
            return distances.isSlow
        }
    }

    /// A store reports its fastest ping of ten seconds, and the next report may be late.
    @Test func oneFastPingOfAnotherStoreChangesNothing() {
        #expect(slowSeconds(ifAnotherIsFastFor: 13).isEmpty)
    }

    @Test func aLastingDifferenceCountsUntilAMinuteAfterItsEnd() {
        #expect(slowSeconds(ifAnotherIsFastFor: 30) == Array(15..<90))
    }
}
