// The order in which the snapshots of several regions are sent to several stores.
import Base
import Peers
import Raft
import Replication
import Testing

@Suite struct SnapshotQueueTests {
    private func request(_ region: UInt64, to store: UInt32, term: Term = 1) -> SnapshotRequest {
        SnapshotRequest(
            group: GroupID(region), to: ReplicaID(on: StoreID(store)), term: term,
            beat: Beat(round: 1, sentAt: .origin), atLeast: 5)
    }

    private func filled() -> SnapshotQueue {
        var queue = SnapshotQueue()
        for region: UInt64 in [7, 1, 4] {
            for store: UInt32 in [2, 3] { queue.add(request(region, to: store)) }
        }
        return queue
    }

    private func drain(_ queue: inout SnapshotQueue, _ store: UInt32) -> [SnapshotRequest] {
        var taken: [SnapshotRequest] = []
        while let next = queue.takeNext(for: StoreID(store)) { taken.append(next) }
        return taken
    }

    @Test func aRepeatedRequestKeepsItsPosition() {
        var queue = filled()
        let repeated = request(7, to: 2, term: 9)
        queue.add(repeated)
        #expect(drain(&queue, 2) == [repeated, request(1, to: 2), request(4, to: 2)])
        #expect(drain(&queue, 3) == [7, 1, 4].map { request($0, to: 3) })
    }

    @Test func removalsLeaveOtherRegionsAndStores() {
        var queue = filled()
        queue.removeAll(of: GroupID(1))
        queue.removeAll(for: StoreID(3))
        #expect(drain(&queue, 2) == [7, 4].map { request($0, to: 2) })
        #expect(drain(&queue, 3).isEmpty)
    }
}
