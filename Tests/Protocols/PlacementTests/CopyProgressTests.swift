// A copy is judged by the bytes that it sends, and not by the compressed size of its region.
import Base
import Placement
import RegionPlanning
import Replication
import Testing

@Suite struct CopyProgressTests {
    private static let rate = Limits.snapshotBytesPerSecond
    private let cluster = FakeCluster.active(stores: 4, regions: 6, bytes: 1 << 20) { _, settings in
        settings.balances = false
    }

    /// Moves two regions of one leader to store 4, of which the first is sent for 900 seconds.
    private func copy(sentBytes: (_ seconds: UInt64) -> UInt64) throws -> [ClusterOverview.Move] {
        cluster.obeys = { if case .promote = $0.step { false } else { true } }
        cluster.run(seconds: 2)
        let leader = try #require(cluster.leader(of: 2))
        for region in cluster.userRegions.filter({ cluster.leader(of: $0) == leader }).prefix(2) {
            _ = cluster.ask(.move(GroupID(region), from: StoreID(3), to: StoreID(4)))
        }
        try #require(cluster.overview.moves.count == 2)
        for seconds in stride(from: 10 as UInt64, through: 900, by: 10) {
            let progress = CopyProgress(
                of: GroupID(2), to: StoreID(4), sentBytes: sentBytes(seconds))
            cluster.stores[leader]?.copies = [progress]
            cluster.run(seconds: 10)
        }
        return cluster.overview.moves
    }

    @Test(arguments: [rate, rate / 100])
    func anAdvancingCopyContinuesAndIsOverdueOnlyIfSlow(rate: UInt64) throws {
        let moves = try copy { $0 * rate }
        #expect(moves.map(\.sentBytes) == [900 * rate, 0])
        #expect(moves.allSatisfy { $0.reason.contains("overdue") == (rate < Self.rate) })
    }

    @Test func aCopyThatAlwaysBeginsAgainIsGivenUp() throws {
        #expect(try copy { $0 % 30 * Self.rate }.isEmpty)
        #expect(cluster.director.gauges.movesCancelled == 2)
    }
}
