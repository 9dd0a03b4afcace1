// The absence of a store across the terms of region 1.
import Base
import Placement
import Replication
import Testing

struct AbsenceTests {
    private let cluster = FakeCluster.active(stores: 4) { _, settings in
        (settings.balances, settings.replaceAfterSeconds) = (false, 60)
    }

    private var state: ClusterOverview.Store.State { cluster.overview.stores[2].state }

    init() {
        cluster.run(seconds: 2)
        cluster.stores[3]?.isUp = false
        cluster.run(seconds: 6)
    }

    @Test(arguments: [1, 5, 25]) func itAddsUp(secondsPerTerm: Int) {
        for _ in 0..<50 / secondsPerTerm {
            cluster.elect()
            #expect(state == .down)
            cluster.run(seconds: secondsPerTerm)
        }
        #expect(cluster.orders.isEmpty)
        cluster.run(seconds: 6)
        cluster.elect()
        #expect(state == .dead && cluster.counts == [12, 12, 0, 12])
    }

    @Test func aReportEndsIt() {
        cluster.stores[3]?.isUp = true
        cluster.run(seconds: 1)
        cluster.elect()
        #expect(state == .up)
    }

    @Test func aTimeWithoutWritesCountsAsOneStep() {
        (cluster.holdsWrites, cluster.obeys) = (true, { _ in false })
        cluster.wait(.seconds(100))
        cluster.elect()
        #expect(state == .down && cluster.overview.stores[2].replacedInSeconds == 51)
    }

    @Test func aDeadStoreCausesNoFurtherWrites() {
        cluster.run(seconds: 70)
        let count = cluster.writeCount
        cluster.run(seconds: 20)
        #expect(cluster.writeCount == count)
    }
}
