// A snapshot of the parent arrives at a store whose log has splits that it has not applied.
import Base
import Node
import Raft
import Raw
import Replication
import Storage
import Testing

@Suite struct SkippedSplitTests {
    private static func range(_ start: String, _ end: String) -> KeyRange {
        KeyRange(start: Key(utf8: start), end: Key(utf8: end))
    }

    /// Store 2 has acknowledged the splits at `m` and `t`, and a restart has made it forget their
    /// commit. It has missed the splits at `f` and `w`, and receives no further message.
    private func clusterWithUnappliedSplits() throws -> RegionCluster {
        let cluster = try RegionCluster(3)
        cluster[2].holdsApplies = true
        for key in ["a", "p"] { try cluster.put(key, "1") }
        for key in ["m", "t"] { try cluster.split(key) }
        cluster.disconnect(2)
        try cluster[2].restart(at: cluster.now)
        for key in ["f", "w"] { try cluster.split(key) }
        try #require(cluster[2].shard.groupStatus?.region == .whole)
        return cluster
    }

    private func deliverSnapshot(in cluster: RegionCluster) throws {
        let term = try #require(cluster[1].shard.groupStatus).term
        let (message, batch) = try cluster[1].snapshot(
            of: .first, to: ReplicaID(2), term: term,
            beat: Beat(round: 1, sentAt: cluster.now.instant))
        try #require(message.summary.splits.count == 3)
        cluster.deliver(message, batch)
    }

    @Test(arguments: 0..<7, [true, false])
    func committedSplitsSurviveTheSnapshotAndACrash(_ turns: Int, _ isFlushed: Bool) throws {
        let cluster = try clusterWithUnappliedSplits()
        let store = cluster[2]
        try deliverSnapshot(in: cluster)
        for _ in 0..<turns { try cluster.turn() }
        if isFlushed { store.engine.flush() }
        try store.restart(at: cluster.now)
        try deliverSnapshot(in: cluster)
        try cluster.settle()
        #expect(store.installed == [.first])
        #expect(store.status(at: "a")?.region.rawRange == Self.range("", "m"))
        #expect(store.status(at: "p")?.region.rawRange == Self.range("m", "t"))
        #expect(store.status(at: "u") == nil)
        for key in ["a", "p"] {
            #expect(
                try store.engine.get(.raw, RawSpace.key(Key(utf8: key)), tier: .disk) != .missing)
        }
        cluster.cut = []
        try cluster.pass(.seconds(6))
        #expect(store.starts == ["", "f", "m", "t", "w"])
    }

    /// Store 1 proposes a split that reaches no follower. Its successor splits at another key.
    @Test func aSplitThatWasNeverCommittedIsDiscarded() throws {
        let cluster = try RegionCluster(3)
        try cluster.put("a", "1")
        var isProposed = false
        cluster.drops = { message in
            let hasSplit = message.entries.contains {
                $0.contains(RegionDescriptor.key(of: .first).bytes)
            }
            isProposed = isProposed || hasSplit
            return hasSplit
        }
        cluster[1].ask(.split(at: Key(utf8: "m")))
        try cluster.settle()
        try #require(isProposed)
        cluster.disconnect(1)
        cluster.drops = { _ in false }
        try cluster.pass(.seconds(4))
        try cluster.split("f")
        try cluster.put("z", "1")
        try cluster.pass(.seconds(1))
        for store in cluster.stores { store.flush() }
        try cluster.settle()
        cluster.cut = []
        try cluster.pass(.seconds(6))
        #expect(cluster[1].installed.contains(.first))
        for store in cluster.stores { #expect(store.starts == ["", "f"]) }
        try cluster.move("a", to: 1)
        #expect(try cluster.get("a") == .found("1"))
    }
}
