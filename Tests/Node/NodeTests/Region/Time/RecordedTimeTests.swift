// What a leader may answer by: the record of the time that the group's data has.
import Base
import Node
import Replication
import Testing

@Suite struct RecordedTimeTests {
    private func time(_ milliseconds: UInt64) -> WallTime { WallTime(milliseconds: milliseconds) }

    @Test func aTimestampIsCoveredOnceItsBoundIsApplied() throws {
        var recorded = RecordedTime()
        #expect(!recorded.covers(time(1)))
        recorded.raiseBound(to: time(3_000))
        #expect(!recorded.covers(time(1)), "it is only asked for")
        let taken = recorded.take(at: Now(instant: .origin, wall: time(10)), in: 2)
        let record = try #require(taken)
        #expect(!recorded.covers(time(1)), "it is only proposed")
        recorded.applied(record)
        #expect(recorded.covers(time(3_000)) && !recorded.covers(time(3_001)))
        #expect(record.term == 2)
    }

    /// Otherwise each snapshot read would write an entry, which moves the time on again.
    @Test func theBoundCoversTheRecordedTime() throws {
        var recorded = RecordedTime()
        recorded.raiseBound(to: time(10))
        let taken = recorded.take(at: Now(instant: .origin, wall: time(12)), in: 1)
        recorded.applied(try #require(taken))
        #expect(recorded.covers(recorded.record.start))
    }

    @Test func nothingIsWrittenUnlessItIsAskedFor() {
        var recorded = RecordedTime()
        let early = recorded.take(at: Now(instant: .origin, wall: time(10)), in: 1)
        recorded.recordExpired()
        let asked = recorded.take(at: Now(instant: .origin, wall: time(10)), in: 1)
        let late = recorded.take(at: Now(instant: .origin, wall: time(20)), in: 1)
        #expect(early == nil && asked?.expired == time(10) && late == nil)
        recorded.raiseBound(to: time(0))
        #expect(!recorded.isDue, "it is no higher than before")
    }

    /// This holds for any clock and any next leader.
    @Test func nothingInItEverGoesBack() throws {
        var recorded = RecordedTime()
        recorded.noteExpiry(time(900))
        recorded.raiseBound(to: time(500))
        let first = recorded.take(at: Now(instant: .origin, wall: time(100)), in: 1)
        recorded = RecordedTime(try #require(first))
        recorded.noteExpiry(time(800))
        recorded.raiseBound(to: time(400))
        let second = recorded.take(at: Now(instant: .origin, wall: time(50)), in: 2)
        #expect(second?.expired == time(100))
        #expect(second?.lastExpiry == time(900))
        #expect(second?.bound == time(500))
    }

    @Test func itIsBehindWhileAValueMayStillExpire() {
        var recorded = RecordedTime()
        #expect(!recorded.isBehind)
        recorded.noteExpiry(time(900))
        _ = recorded.take(at: Now(instant: .origin, wall: time(100)), in: 1)
        #expect(recorded.isBehind)
        recorded.recordExpired()
        _ = recorded.take(at: Now(instant: .origin, wall: time(900)), in: 1)
        #expect(!recorded.isBehind)
    }
}
