// How a store finds the leader of region 1, and what waits for it.

import Base
import Node
import Placement
import Raft
import Replication
import Testing

@Suite struct ClusterContactTests {
    let start = Instant(nanoseconds: 1_000_000_000)

    func state(revision: UInt64) -> ClusterState {
        var state = ClusterState()
        (state.revision, state.isActive) = (revision, true)
        for store: UInt32 in 1...5 { state.stores[StoreID(store)] = StoreRecord() }
        state.system = Membership(voters: [ReplicaID(1), ReplicaID(2)], number: 1)
        return state
    }

    @Test func onlyANewerActiveStateIsAdopted() {
        var contact = ClusterContact(nil)
        #expect(contact.adopt(ClusterState()) == false)
        #expect(contact.adopt(state(revision: 3)) == true)
        #expect(contact.adopt(state(revision: 3)) == false)
        #expect(contact.adopt(state(revision: 2)) == false)
    }

    @Test func aStoreThatKnowsNoMemberOfRegion1AsksAllStoresInTheEnd() throws {
        var contact = ClusterContact(state(revision: 1))
        var asked: Set<UInt32> = []
        for _ in 0..<15 {
            let target = try #require(contact.target)
            asked.insert(target.number)
            contact.doubt(target)
        }
        #expect(asked == [1, 2, 3, 4, 5])
    }

    @Test func theLeaderStaysUntilItIsDoubtedItself() {
        var contact = ClusterContact(state(revision: 1))
        #expect(contact.hear(leader: StoreID(4)) == true)
        contact.doubt(StoreID(1))
        #expect(contact.target == StoreID(4))
        #expect(contact.systemLocation?.leader == StoreID(4))
        contact.doubt(StoreID(4))
        #expect(contact.target != StoreID(4))
    }

    @Test func aKeyIsLookedUpAgainOnlyAfterItsAnswerOrAPause() {
        var lookups = RecentLookups()
        let key = Key(utf8: "ra")
        #expect(lookups.begin(key, at: start) == true)
        #expect(lookups.begin(key, at: start) == false)
        #expect(lookups.begin(key, at: start + Limits.leaderRetry) == true)
        lookups.end(key)
        #expect(lookups.begin(key, at: start + Limits.leaderRetry) == true)
    }

    @Test func electionsWaitForTheTimeOfRegion1ButNotForLong() {
        var time = ClusterTime()
        time.awaitsStart = true
        #expect(time.holdsElections(at: start) == true)
        var alone = time
        #expect(alone.holdsElections(at: start + Limits.leaderWait) == false)
        time.hear(WallTime(milliseconds: 5_000), at: start)
        #expect(time.holdsElections(at: start) == false)
        var clock = GroupClock(ownFor: .zero)
        clock.guide = time.guide
        let later = Now(instant: start + .seconds(2), wall: WallTime(milliseconds: 900_000))
        #expect(clock.read(later, as: .leader).wall == WallTime(milliseconds: 7_000))
    }
}
