// The minimum version of a request's next read, and the stamp of its response.
import API
import Commands
import Node
import Replication
import Testing

@Suite struct ReadProgressTests {
    private var reads = ReadProgress(
        ReadRule(replica: .any, ageMillisecondsMax: 1_000, minVersion: 5))
    private var map = Fixture.splitMap

    private mutating func note(_ version: UInt64, age: UInt32 = 0, in region: UInt64?) {
        let stamp = ReplicaStamp(role: .follower, version: version, ageMilliseconds: age)
        reads.note(stamp, of: StoreID(1), in: region.map { GroupID($0) }, spansRegions: false)
    }

    /// The minimum versions of reads in regions 1 and 2.
    private var versions: [UInt64?] {
        [GroupID(1), GroupID(2)].map { reads.rule(in: $0, by: map)?.minVersion }
    }

    @Test mutating func aReadAsksForTheVersionThatItsOwnRegionHasReturned() {
        reads.distinguishRegions(of: map)
        note(40, in: 1)
        note(30, in: 1)
        #expect(versions == [40, 5])
        note(7, in: 2)
        #expect(versions == [40, 7])
    }

    @Test mutating func afterASplitTheVersionsOfAllRegionsCount() {
        reads.distinguishRegions(of: map)
        note(40, in: 1)
        var child = Fixture.halves[1]
        child.route.epoch += 1
        map.learn([child])
        #expect(versions == [40, 40])
    }

    @Test mutating func aStampOfSeveralRegionsCountsForAll() {
        reads.distinguishRegions(of: map)
        note(40, in: nil)
        #expect(versions == [40, 40])
    }

    @Test mutating func theResponseIsAsStaleAsItsStalestRegion() {
        reads.distinguishRegions(of: map)
        note(40, age: 800, in: 1)
        note(7, age: 100, in: 2)
        let stamp = ReplicaStamp(role: .follower, version: 40, ageMilliseconds: 800)
        #expect(reads.served?.stamp == stamp)
        reads.forgetServed()
        #expect(reads.served == nil)
    }

    @Test mutating func aReadThatRequiresTheLeaderHasNoOption() {
        reads.requireLeader()
        note(40, in: 1)
        #expect(versions == [nil, nil])
    }
}
