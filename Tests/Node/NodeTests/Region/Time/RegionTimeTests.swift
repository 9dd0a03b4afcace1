// The timestamps of a region, its requests to region 1, and the waits for a record.
import Base
import Commands
import Node
import Replication
import Testing
import Transactions

@Suite struct RegionTimeTests {
    private var time = RegionTime(of: .first, settings: ShardSettings())

    @Test mutating func aNewLeaderBeginsAboveTheRecordWhateverItsClockShows() {
        var record = TimeRecord()
        record.bound = Part.wall(5_000)
        time.beginLeading(after: record)
        let now = time.read(Part.now(10), as: .leader)
        #expect(now.wall > record.bound)
        #expect(time.issueCommit(at: Part.wall(10)) > .last(of: record.bound))
    }

    @Test mutating func everyLaterCommitIsAboveARead() {
        let read = time.issueRead(recorded: Part.wall(100), at: Part.now(150))
        #expect(read == Part.version(100), "a read within the record needs no entry")
        #expect(time.issueCommit(at: Part.wall(50)) > read)
    }

    @Test mutating func aGrantHasNoGapsAndAsksForANewRecordInTime() {
        let fresh = time.grant(3, recorded: Part.wall(100), at: Part.now(105))
        #expect(fresh.first == Part.version(100) && !fresh.isRecordOld)
        #expect(time.last.rawValue == fresh.first.rawValue + 2)
        let aging = time.grant(1, recorded: Part.wall(100), at: Part.now(115))
        #expect(aging.first.wall == Part.wall(100) && aging.isRecordOld)
    }

    /// The first part of a read takes a timestamp, which exposes a version from the future. Clients
    /// and cursors cannot mark a version as issued.
    @Test mutating func aVersionFromTheFutureIsRefused() {
        let last = time.issueCommit(at: Part.wall(100))
        let read = Transaction(then: [], asOf: .version(Part.version(101)))
        let named = time.version(namedBy: read, recorded: Part.wall(100), at: Part.now(200))
        #expect(named == .failure(.versionUnknown(at: last.rawValue)))
    }

    @Test func anotherRegionNeverUsesItsOwnClockForVersions() {
        var other = RegionTime(of: GroupID(2), settings: ShardSettings())
        other.adopt(Part.version(100))
        #expect(other.issueCommit(at: Part.wall(9_000)) == Part.version(100))
        #expect(other.ofCommit(at: Part.now(9_000)) == Part.wall(100))
    }
}

@Suite struct OracleClientTests {
    private var client = OracleClient(number: 0)

    private mutating func ask() throws -> OracleCall {
        let call = client.ask(for: GroupID(2))
        return try #require(call)
    }

    private mutating func writes(of call: OracleCall) -> [UInt64] {
        client.takeWaiters(of: call).compactMap {
            if case .decide(let write) = $0 { write.number } else { nil }
        }
    }

    @Test mutating func theEndOfOneScanDoesNotReleaseTheVersionOfTwo() throws {
        let version = Timestamp(rawValue: 7)
        for _ in 0..<2 { client.hold(VersionUse(.scanBegins, of: version)) }
        #expect(try ask().request.holds.contains(VersionUse(.named, of: version)))
    }

    @Test mutating func aLateWaiterNeedsTheNextGrant() throws {
        _ = client.add(.decide(Part.write(1)))
        let call = try ask()
        _ = client.add(.decide(Part.write(2)))
        #expect(!client.isDue && call.request.count == 1)
        #expect(writes(of: call) == [1])
        let next = try ask()
        #expect(writes(of: next) == [2])
    }

    @Test mutating func postponedWritesKeepTheirOrderBeforeLaterOnes() throws {
        _ = client.add(.decide(Part.write(3)))
        client.postpone(.decide(Part.write(1)))
        client.postpone(.decide(Part.write(2)))
        client.endGrant()
        let call = try ask()
        #expect(writes(of: call) == [1, 2, 3])
    }

    @Test mutating func theNextLeadershipIgnoresAnOldGrant() throws {
        _ = client.add(.decide(Part.write(1)))
        let old = try ask()
        #expect(client.cancel().count == 1)
        client = OracleClient(number: client.number)
        _ = client.add(.decide(Part.write(2)))
        let new = try ask()
        #expect(writes(of: old) == [])
        #expect(writes(of: new) == [2])
    }

    @Test mutating func aHoldAloneCausesARequest() throws {
        client.hold(VersionUse(.page, of: Part.version(7)))
        let call = try ask()
        #expect(call.request.holds == [VersionUse(.page, of: Part.version(7))])
    }
}

@Suite struct TimeWaitersTests {
    private var waiters = TimeWaiters()

    @Test mutating func aRecordEndsOnlyTheWaitsThatItCovers() {
        for time: UInt64 in [10, 20] {
            _ = waiters.add(.request(Part.request(1)), for: Part.wall(time))
        }
        #expect(waiters.take(through: Part.wall(9)).count == 0)
        #expect(waiters.take(through: Part.wall(10)).count == 1)
        #expect(waiters.takeAll().count == 1)
    }

    @Test mutating func expiredRequestsMakeRoomInAFullQueue() {
        let work = TimeWaiters.Work.request(Part.request(1))
        for _ in 0..<Limits.readsForIndex { _ = waiters.add(work, for: Part.wall(1)) }
        #expect(waiters.add(work, for: Part.wall(1)) == false)
        waiters.makeRoom { _ in false }
        #expect(waiters.add(work, for: Part.wall(1)) == true)
    }
}
