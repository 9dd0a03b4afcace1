/// Collects an incoming snapshot in memory and installs it with one batch. Production uses
/// `SnapshotFiles` instead.
package import Base
package import Raft
package import Replication
package import Storage

package struct SnapshotStage: Sendable {
    package private(set) var arrival: SnapshotArrival
    private var content = WriteBatch()

    package var snapshot: SnapshotIdentity { arrival.snapshot }
    package var origin: UInt64 { arrival.origin }
    package var wanted: UInt64 { arrival.wanted }
    package var isComplete: Bool { arrival.isComplete }

    package init(of group: GroupID, _ snapshot: SnapshotIdentity, origin: UInt64) {
        arrival = SnapshotArrival(of: group, snapshot, origin: origin)
    }

    /// Returns false if this is not the expected chunk.
    package mutating func add(_ chunk: SnapshotChunk) throws(DecodeError) -> Bool {
        guard let batch = try arrival.take(chunk) else { return false }
        content.append(batch)
        return true
    }

    /// The batch that installs the snapshot.
    package var batch: WriteBatch {
        var batch = WriteBatch()
        for range in arrival.region.dataRanges { batch.deleteRange(.raw, range) }
        batch.append(content)
        batch.append(arrival.record.metadata)
        return batch
    }
}
