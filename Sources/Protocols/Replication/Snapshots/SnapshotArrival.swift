/// The progress of an incoming snapshot, and the records that are written when it is installed.
///
/// One of them is a record that the snapshot was installed (`AppliedRecord.stagedKey`), which is on
/// disk before the log starts after the snapshot. After a crash between the two the data is ahead
/// of its log, as if log entries were lost. This record shows that none were (`RecoveredReplica`).
package import Base
package import Raft
package import Storage

package struct SnapshotArrival: Hashable, Sendable {
    package let group: GroupID
    package let snapshot: SnapshotIdentity
    package let origin: UInt64
    /// The next chunk. An interrupted transfer continues there.
    package private(set) var wanted: UInt64 = 0
    package private(set) var isComplete = false
    /// The region as of the snapshot. It is valid after the first chunk.
    package private(set) var region = RegionDescriptor.whole
    private var splits: [LogPosition] = []
    private var metadata: [Key: Bytes] = [:]

    package init(of group: GroupID, _ snapshot: SnapshotIdentity, origin: UInt64) {
        self.group = group
        self.snapshot = snapshot
        self.origin = origin
    }

    /// The puts of the chunk in the raw family, sorted by key and after those of all earlier
    /// chunks; nil if it is not the next chunk. A key outside the region's spans is an error,
    /// because it would overwrite the data of another region.
    package mutating func take(_ chunk: SnapshotChunk) throws(DecodeError) -> WriteBatch? {
        guard chunk.group == group, chunk.snapshot == snapshot, chunk.origin == origin,
            chunk.number == wanted, !isComplete
        else { return nil }
        let batch = try CommandRecord.decode(chunk.content)
        if chunk.number == 0 { region = try RegionDescriptor.written(by: batch) ?? .whole }
        guard region.route.region == group else {
            throw DecodeError(expected: "the descriptor of region \(group)", offset: 0)
        }
        let ranges = region.dataRanges
        let splitRecords = SplitRecords(of: group)
        var found: [LogPosition] = []
        var raw = WriteBatch()
        for operation in batch.operations {
            let key = Key(Bytes(batch.arena[operation.key]))
            let value = Bytes(batch.arena[operation.value])
            switch (operation.kind, operation.family) {
            case (.put, .raw) where ranges.contains { $0.contains(key) }:
                raw.put(.raw, key, value)
                if let split = try splitRecords.position(in: key) { found.append(split) }
            case (.put, .meta) where chunk.number == 0 && region.metadataKeys.contains(key):
                metadata[key] = value
            default: throw DecodeError(expected: "puts of keys of region \(group)", offset: 0)
            }
        }
        splits += found
        wanted += 1
        isComplete = chunk.isLast
        return raw
    }

    package var summary: SnapshotSummary {
        invariant(isComplete, "only a complete snapshot is announced to its replica")
        return SnapshotSummary(region: region, splits: splits)
    }

    /// The records that are written when the snapshot is installed.
    package var record: SnapshotRecord {
        invariant(isComplete, "only a complete snapshot is installed")
        var batch = WriteBatch()
        for key in region.metadataKeys {
            batch.delete(.meta, key)
            if let value = metadata[key] { batch.put(.meta, key, value) }
        }
        let applied = AppliedRecord(group: group, snapshot: snapshot)
        batch.put(.meta, AppliedRecord.key(of: group), applied.encoded)
        batch.put(.meta, AppliedRecord.stagedKey(of: group), applied.encoded)
        return SnapshotRecord(region: region, metadata: batch)
    }
}

extension AppliedRecord {
    /// The key of the record that a snapshot was installed and its log may not know it. The value
    /// equals the applied record at that time. The next apply deletes it. The key never changes.
    package static func stagedKey(of group: GroupID) -> Key {
        var bytes = Bytes("staged/".utf8)
        bytes.appendUInt64(group.number)
        return Key(bytes)
    }
}
