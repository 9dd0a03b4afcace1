// The total of the queues to other stores.
import Base
import Peers
import Testing

@Suite struct QueueShareTests {
    /// The lengths when that many stores take nothing, and each is offered records in turn.
    private func filled(_ count: Int) -> [Int] {
        var lengths = Array(repeating: 0, count: count)
        var total = 0
        let record = 128 << 10
        for _ in 0..<300 {
            for index in lengths.indices
            where QueueShare.admits(record, behind: lengths[index], total: { total }) {
                lengths[index] += record
                total += record
            }
        }
        return lengths
    }

    @Test func aFewSlowStoresGetTheirFullQueues() {
        #expect(filled(4).allSatisfy { $0 == Limits.peerQueueBytes })
    }

    @Test(arguments: [10, 30, 300]) func manyShareTheTotal(count: Int) {
        let lengths = filled(count)
        let total = lengths.reduce(0, +)
        #expect(total <= Limits.peerQueuesBytes && total > Limits.peerQueuesBytes / 2)
        #expect(QueueShare.admits(1 << 10, behind: 1 << 10) { total })
    }
}
