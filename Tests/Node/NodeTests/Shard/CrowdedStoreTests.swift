// Stores with so many regions that they cannot all send heartbeats or hold elections at once.
import Base
import Commands
import Node
import Raft
import Raw
import Replication
import Testing

@Suite struct CrowdedStoreTests {
    /// The regions other than region 1 that have sent messages.
    private final class Traffic {
        var groups: [GroupID] = []

        init(of cluster: RegionCluster, where matches: @escaping (RaftMessage) -> Bool) {
            cluster.drops = { [self] in
                if $0.group != .first, matches($0.message) { groups.append($0.group) }
                return false
            }
        }
    }

    private func crowdedCluster() throws -> RegionCluster {
        let cluster = try RegionCluster(3, splitAt: ["b", "c", "d", "e", "f", "g"]) {
            $0.regionsUncrowded = 3
            $0.campaignsAtOnce = 2
        }
        try cluster.pass(.seconds(5))
        return cluster
    }

    @Test func aRegionSleepsSoonAfterAWrite() throws {
        let cluster = try crowdedCluster()
        try cluster.put("a", "1")
        try cluster.pass(.milliseconds(500))
        let traffic = Traffic(of: cluster) { _ in true }
        try cluster.pass(.seconds(60))
        #expect(traffic.groups.isEmpty)
        #expect(try cluster.get("a") == .found("1"))
    }

    /// Store 3 notices nothing and sleeps on, so only the leader can bring it up to date.
    @Test func regionsSleepWithoutAnAbsentStoreAndFindItAgain() throws {
        let cluster = try crowdedCluster()
        cluster.disconnect(3)
        let version = try cluster.put("a", "1")
        try cluster.pass(.seconds(2))
        let traffic = Traffic(of: cluster) { _ in true }
        try cluster.pass(.seconds(5))
        #expect(traffic.groups.isEmpty)
        cluster.cut = []
        try cluster.pass(.seconds(5))
        #expect(cluster[3].status(at: "a")?.applied == version)
        traffic.groups = []
        try cluster.pass(.seconds(60))
        #expect(traffic.groups.isEmpty)
    }

    @Test func aRestartedStoreDeposesNoSleepingLeader() throws {
        let cluster = try crowdedCluster()
        cluster.disconnect(3)
        try cluster.pass(.seconds(2))
        let terms = cluster[1].statuses.map(\.term)
        cluster.cut = []
        try cluster[3].restart(at: cluster.now)
        // The leaders hear of the candidate only through the other follower.
        cluster.drops = {
            if case .preVote = $0.message.body { $0.message.to.number == 1 } else { false }
        }
        try cluster.pass(.seconds(5))
        #expect(cluster[3].hasCaughtUp)
        #expect(cluster[1].statuses.map(\.term) == terms)
    }

    @Test func electionsTakeTurnsAndAClientGoesFirst() throws {
        let cluster = try crowdedCluster()
        for store in cluster.stores {
            store.flush()
            try store.restart(at: cluster.now)
        }
        var campaigning: Set<GroupID> = []
        cluster.drops = {
            if $0.group != .first, $0.message.from.number == 1 { campaigning.insert($0.group) }
            return true
        }
        try cluster.pass(.milliseconds(1_850))
        #expect(campaigning.count == 2)
        let waiting = try #require(
            cluster[1].statuses.first { $0.group != .first && !campaigning.contains($0.group) })
        _ = cluster[1].send(.raw(.count(waiting.region.rawRange)), by: waiting.region.route)
        try cluster.settle()
        #expect(campaigning.contains(waiting.group))
        try cluster.pass(.seconds(4))
        #expect(campaigning.count == 6)
        cluster.drops = { _ in false }
        try cluster.pass(.seconds(3))
        #expect(cluster.stores.map(\.leaderCount).reduce(0, +) == 7)
    }

    @Test func aDrainMovesRegionsThatWouldSleepAgainAtOnce() throws {
        let cluster = try crowdedCluster()
        // The probes after these losses arrive nowhere.
        cluster.disconnect(2)
        cluster.disconnect(3)
        try cluster.pass(.milliseconds(50))
        cluster.cut = []
        try cluster.pass(.seconds(5))
        let id = cluster[1].ask(.yield)
        try cluster.pass(.seconds(2)) { cluster[1].results[id] != nil }
        #expect(cluster[1].results[id] == .done)
        #expect(cluster[1].leaderCount == 0)
    }
}
