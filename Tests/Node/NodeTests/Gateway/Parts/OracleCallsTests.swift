// Which calls share a request for timestamps, and which timestamps each gets.
import Base
import Node
import Replication
import Testing
import Transactions

@Suite struct OracleCallsTests {
    private var calls = OracleCalls()
    private let start = Fixture.start
    /// That of the last request.
    private var number: UInt64 = 0

    private mutating func add(_ region: UInt64, count: Int = 1, after delay: Duration = .zero) {
        let isAdded = calls.add(Fixture.call(of: region, count: count), at: start + delay)
        #expect(isAdded)
    }

    private mutating func grant(_ first: UInt64) -> [UInt64?] {
        let grant = TimestampGrant(first: Timestamp(rawValue: first), safePoint: .zero)
        return calls.finish(number, with: grant, at: start).map { $0.grant?.first.rawValue }
    }

    private mutating func request(after delay: Duration = .zero) -> (
        request: TimestampRequest, number: UInt64, deadline: Instant
    )? {
        let next = calls.nextRequest(at: start + delay)
        number = next?.number ?? number
        return next
    }

    private mutating func nextCount() -> Int? { request()?.request.count }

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
        #expect(request()?.request.holds.map(\.version.rawValue) == [2, 3])
    }

    @Test mutating func aSlowLinkHasSeveralRequestsWhoseGrantsMayOvertake() {
        for place in 0...Limits.grantsInFlight {
            add(UInt64(place + 2))
            #expect((request(after: Limits.batchingWait) != nil) == (place < Limits.grantsInFlight))
        }
        #expect(calls.deadline == .distantFuture)
        let grant = TimestampGrant(first: Timestamp(rawValue: 9), safePoint: .zero)
        #expect(calls.finish(2, with: grant, at: start).map(\.region) == [GroupID(3)])
        #expect(calls.deadline == start + Limits.batchingWait)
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
        #expect(request()?.deadline == start + Limits.leaderWait)
        let refused = calls.finish(number, with: nil, at: start + Limits.leaderWait)
        #expect(refused.map(\.region) == [GroupID(2)] && refused[0].grant == nil)
        #expect(request(after: .seconds(3))?.deadline == start + Limits.leaderWait + .seconds(1))
        #expect(calls.finish(number, with: nil, at: start + Limits.leaderWait).count == 1)
    }
}
