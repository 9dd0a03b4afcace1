// Which calls share a request for timestamps, and which timestamps each gets.
import Base
import Node
import Replication
import Testing
import Transactions

@Suite struct OracleCallsTests {
    private var calls = OracleCalls()
    private let start = Fixture.start

    private mutating func add(_ region: UInt64, count: Int = 1, after delay: Duration = .zero) {
        let isAdded = calls.add(Fixture.call(of: region, count: count), at: start + delay)
        #expect(isAdded)
    }

    private mutating func grant(_ first: UInt64) -> [UInt64?] {
        let grant = TimestampGrant(first: Timestamp(rawValue: first), safePoint: .zero)
        return calls.finish(with: grant, at: start).map { $0.grant?.first.rawValue }
    }

    private mutating func nextCount() -> Int? { calls.nextRequest()?.request.count }

    @Test mutating func aCallGetsNothingOfARequestThatWasSentBeforeIt() {
        add(2, count: 3)
        #expect(nextCount() == 3)
        add(3, count: 2)
        add(4, count: 4)
        #expect(nextCount() == nil)
        #expect(grant(50) == [50])
        #expect(nextCount() == 6)
        #expect(grant(70) == [70, 72])
        #expect(nextCount() == nil)
    }

    @Test mutating func aRequestHasTheHoldsOfAllItsCalls() {
        for region: UInt64 in [2, 3] {
            var call = Fixture.call(of: region, count: 1)
            call.request.holds = [VersionUse(.named, of: Timestamp(rawValue: region))]
            _ = calls.add(call, at: start)
        }
        #expect(calls.nextRequest()?.request.holds.map(\.version.rawValue) == [2, 3])
    }

    @Test mutating func aRequestStaysWithinItsLimit() {
        add(2, count: Limits.timestampsPerGrant - 1)
        add(3)
        add(4)
        #expect(nextCount() == Limits.timestampsPerGrant)
        #expect(grant(1).count == 2)
        #expect(nextCount() == 1)
    }

    @Test mutating func eachCallWaitsForItsOwnTime() {
        add(2)
        add(3, after: .seconds(1))
        #expect(calls.nextRequest()?.deadline == start + Limits.leaderWait)
        let refused = calls.finish(with: nil, at: start + Limits.leaderWait)
        #expect(refused.map(\.region) == [GroupID(2)] && refused[0].grant == nil)
        #expect(calls.nextRequest()?.deadline == start + Limits.leaderWait + .seconds(1))
        #expect(calls.finish(with: nil, at: start + Limits.leaderWait).count == 1)
    }
}
