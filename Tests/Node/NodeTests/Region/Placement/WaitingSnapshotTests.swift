// Regions cost nothing while their snapshots wait, and continue however the wait ends.
import Base
import Node
import Raft
import Replication
import Testing

@Suite struct WaitingSnapshotTests {
    /// Store 4 has joined, and waits for four of the five regions of store 1.
    private func joining(isCrowded: Bool = false) throws -> RegionCluster {
        let cluster = try RegionCluster(3, splitAt: ["b", "c", "d", "e"]) {
            $0.leaderTenure = .seconds(5)
            if isCrowded { $0.regionsUncrowded = 1 }
        }
        try cluster.pass(.milliseconds(500))
        for store in cluster.stores { store.flush() }
        cluster.holdsSnapshots = true
        try cluster.addStore()
        cluster[1].ask(.add(StoreID(4)))
        // The new store asks for no other region before it has region 1.
        try cluster.pass(.seconds(1)) { !cluster[1].outgoing.isEmpty }
        for (message, batch) in exchange(&cluster[1].outgoing, with: []) {
            let index = cluster.deliver(message, batch)
            cluster[1].post(.snapshotEnded(message.group, to: message.message.to, at: index), to: 0)
        }
        try cluster.pass(.seconds(7))
        try #require(cluster[1].outgoing.count == 4)
        return cluster
    }

    private func votesEverywhere(_ store: RegionStore) -> Bool {
        store.statuses.count { $0.membership.isVoter($0.replica) } == 5
    }

    @Test(arguments: [false, true])
    func waitingRegionsAreSilentAndKeepTheirLeader(isCrowded: Bool) throws {
        let cluster = try joining(isCrowded: isCrowded)
        let visits = cluster[1].shard.counters.regionVisits
        var messages = 0
        cluster.drops = {
            if $0.group != .first { messages += 1 }
            return false
        }
        try cluster.pass(.seconds(10))
        #expect(messages == 0 && cluster[1].leaderCount == 5)
        // Each sweep visits region 1.
        #expect(cluster[1].shard.counters.regionVisits - visits < 2 * 10)
        try cluster.put("a", "1")
    }

    enum End: CaseIterable { case arrives, fails, announcementIsLost, receiverRestarts }

    @Test(arguments: End.allCases, [false, true])
    func theEndOfATransferWakesItsRegion(end: End, isCrowded: Bool) throws {
        let cluster = try joining(isCrowded: isCrowded)
        if end == .receiverRestarts { try cluster[4].restart(at: cluster.now) }
        for (message, batch) in exchange(&cluster[1].outgoing, with: []) {
            let index =
                switch end {
                case .arrives, .receiverRestarts: cluster.deliver(message, batch)
                case .announcementIsLost: cluster[1].shard.status(of: message.group)?.applied
                case .fails: LogIndex?.none
                }
            cluster[1].post(.snapshotEnded(message.group, to: message.message.to, at: index), to: 0)
        }
        cluster.holdsSnapshots = false
        try cluster.pass(.seconds(2))
        #expect(votesEverywhere(cluster[4]))
    }

    @Test func theNextLeaderSendsTheSnapshots() throws {
        let cluster = try joining()
        cluster.holdsSnapshots = false
        cluster.disconnect(1)
        try cluster.pass(.seconds(6))
        #expect(votesEverywhere(cluster[4]))
    }
}
