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
    /// The requests for one store. They are indexed, because a join makes one for each region.
    private struct Line: Sendable {
        var requests: [Int: SnapshotRequest] = [:]
        var positions: [GroupID: Int] = [:]
        /// The positions whose turn has not come. Removed requests leave gaps in it.
        var waiting = 0..<0

        mutating func add(_ request: SnapshotRequest) {
            let position = positions[request.group] ?? waiting.upperBound
            (requests[position], positions[request.group]) = (request, position)
            waiting = waiting.lowerBound..<max(waiting.upperBound, position + 1)
        }

        mutating func takeNext() -> SnapshotRequest? {
            while let position = waiting.popFirst() {
                guard let request = requests[position] else { continue }
                remove(request.group)
                return request
            }
            return nil
        }

        mutating func remove(_ group: GroupID) {
            if let position = positions.removeValue(forKey: group) { requests[position] = nil }
        }
    }

    private var lines: [StoreID: Line] = [:]

    package init() {}

    /// Adds a request, or replaces the one of the same region and store in its position.
    package mutating func add(_ request: SnapshotRequest) {
        lines[request.to.store, default: Line()].add(request)
    }

    package mutating func takeNext(for store: StoreID) -> SnapshotRequest? {
        let next = lines[store]?.takeNext()
        if next == nil { lines[store] = nil }
        return next
    }

    package mutating func removeAll(of group: GroupID) {
        for store in Array(lines.keys) { lines[store]?.remove(group) }
    }

    package mutating func removeAll(for store: StoreID) { lines[store] = nil }
}
