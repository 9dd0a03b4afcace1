/// The facts in a snapshot that a replica needs before it accepts the snapshot.
///
/// Every split entry stores its own log position in the data of the parent. A snapshot thereby
/// proves which splits are committed, and `Replica.commitSplits` applies them from the local log.
/// The number of these records is at most the number of regions.
internal import Base
package import Raft
internal import Raw
internal import Storage
internal import Transactions

package struct SnapshotSummary: Hashable, Sendable {
    /// The region as of the snapshot.
    package var region: RegionDescriptor
    /// The positions of the region's split entries, oldest first.
    package var splits: [LogPosition]

    package init(region: RegionDescriptor, splits: [LogPosition] = []) {
        self.region = region
        self.splits = splits
    }
}

/// The records of the splits of one region: a prefix, the index and the term, with an empty raw
/// value. Frozen.
struct SplitRecords {
    private let prefix: Key

    init(of group: GroupID) {
        let name = "split/"
        prefix = group == .first ? SystemSpace.key(name) : RegionDescriptor.ownKey(name, of: group)
    }

    func add(_ position: LogPosition, to command: inout WriteBatch) {
        var key = prefix.bytes
        key.appendUInt64(position.index)
        key.appendUInt64(position.term)
        command.put(.raw, Key(key), RawRecord.encode([], expiresAt: nil))
    }

    /// Returns nil for the key of any other record.
    func position(in key: Key) throws(DecodeError) -> LogPosition? {
        guard key.bytes.starts(with: prefix.bytes) else { return nil }
        var cursor = ByteCursor(Bytes(key.bytes.dropFirst(prefix.bytes.count)))
        return LogPosition(index: try cursor.readUInt64(), term: try cursor.readUInt64())
    }
}
