// The reserve of timestamps: its renewals, its return, and the wait of the next leader.
import Base
import Node
import Replication
import Testing

@Suite struct ReserveTests {
    private static let lease = Duration.milliseconds(720)
    private var time = RecordedTime()

    private func now(_ milliseconds: UInt64) -> Now {
        Now(
            instant: .origin + .milliseconds(milliseconds),
            wall: WallTime(milliseconds: 5_000 + milliseconds))
    }

    private static func terms(_ entryTime: Int?, isShared: Bool) -> ReserveTerms {
        ReserveTerms(
            lease: lease, entryTime: entryTime.map { .milliseconds($0) },
            servesOtherRegions: isShared)
    }

    @Test(
        arguments: [
            (nil, true, 300, 720), (1, true, 200, 240), (120, true, 200, 560),
            (5_000, true, 200, 720),
            (nil, false, 210, 630), (1, false, 20, 60), (120, false, 180, 540),
        ] as [(Int?, Bool, Int, Int)])
    func thatOfTheOnlyVoterIsAsShortAsItsDiskAllows(
        entryTime: Int?, isShared: Bool, period: Int, length: Int
    ) {
        let terms = Self.terms(entryTime, isShared: isShared)
        #expect(terms.period == .milliseconds(period) && terms.length == .milliseconds(length))
    }

    @Test mutating func withoutOtherRegionsItNeedsNoEntries() {
        time.keepReserve(Self.terms(1, isShared: false), at: now(0).instant)
        time.recordWhenDue(every: .seconds(60), at: now(100).instant)
        #expect(time.deadline(every: .seconds(60), hasEntriesInFlight: false) == .distantFuture)
        let bounds = ([100, 110, 120, 3_000] as [UInt64]).map {
            time.renewReserveWhenDue(at: now($0).instant)
            return time.take(at: now($0), in: 1)?.bound
        }
        #expect(bounds == [now(160).wall, nil, now(180).wall, nil])
    }

    @Test mutating func itIsRenewedUntilTheDemandIsOld() {
        time.keepReserve(Self.terms(nil, isShared: true), at: now(0).instant)
        var written: [UInt64] = []
        for moment: UInt64 in stride(from: 0, to: 5_000, by: 100) {
            time.recordWhenDue(every: .seconds(60), at: now(moment).instant)
            guard let record = time.take(at: now(moment), in: 1) else { continue }
            #expect(record.expired == now(moment).wall && record.bound == now(moment + 720).wall)
            written.append(moment)
        }
        #expect(written == Array(stride(from: 0, to: 3_000, by: 300)))
        #expect(time.deadline(every: .seconds(60), hasEntriesInFlight: false) == .distantFuture)
    }

    @Test mutating func aRenewalInFlightDoesNotUndoItsReturn() throws {
        time.keepReserve(Self.terms(nil, isShared: true), at: now(0).instant)
        let renewal = time.take(at: now(0), in: 1)
        let hadReserve = time.returnReserve(above: now(10).wall, in: 2)
        let lowered = time.take(at: now(10), in: 1)
        time.applied(try #require(renewal), in: 1)
        #expect(hadReserve && lowered?.bound == now(10).wall)
        #expect(time.covers(now(10).wall) && !time.covers(now(11).wall))
    }

    @Test(arguments: [(300, 300), (1_000_000, 720)] as [(UInt64, UInt64)])
    func aNewLeaderWaitsForTheBoundOrOneLease(bound: UInt64, end: UInt64) {
        var succession = Succession()
        let waits = [0, end - 1, end].map {
            succession.waits(for: now(bound).wall, atMost: Self.lease, in: 2, at: now($0))
        }
        #expect(waits == [true, true, false])
    }
}
