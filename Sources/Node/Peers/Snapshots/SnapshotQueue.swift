/// The snapshots that wait to be sent. A store receives one at a time from this one, in the order
/// of the requests. If a request replaced the transfer in progress, two regions would interrupt
/// each other forever.
///
/// The queue contains at most one request for each region and store.
package import Raft
package import Replication

/// A request of a region's leader to send a snapshot.
package struct SnapshotRequest: Hashable, Sendable {
    package var group: GroupID
    package var to: ReplicaID
    package var term: Term
    package var beat: Beat
    package var atLeast: LogIndex

    package init(group: GroupID, to: ReplicaID, term: Term, beat: Beat, atLeast: LogIndex) {
        self.group = group
        self.to = to
        self.term = term
        self.beat = beat
        self.atLeast = atLeast
    }
}

package struct SnapshotQueue: Sendable {
    private var requests: [SnapshotRequest] = []

    package init() {}

    /// Adds a request, or replaces the one of the same region and store in its position.
    package mutating func add(_ request: SnapshotRequest) {
        let earlier = requests.firstIndex {
            $0.group == request.group && $0.to.store == request.to.store
        }
        if let earlier { requests[earlier] = request } else { requests.append(request) }
    }

    package mutating func takeNext(for store: StoreID) -> SnapshotRequest? {
        requests.firstIndex { $0.to.store == store }.map { requests.remove(at: $0) }
    }

    package mutating func removeAll(of group: GroupID) { requests.removeAll { $0.group == group } }

    package mutating func removeAll(for store: StoreID) {
        requests.removeAll { $0.to.store == store }
    }
}
