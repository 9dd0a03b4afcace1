/// Finds the log index up to which the data of each region is on disk. A log may be truncated only
/// up to there.
///
/// The positions change only when RocksDB flushes, so nothing is read between two flushes, however
/// many regions there are. Writes need no bookkeeping: each batch contains its applied record.
internal import Base
package import Raft
package import Replication
package import Storage

package struct FlushedPositions: Sendable {
    private var reported: [GroupID: LogIndex] = [:]
    /// RocksDB's number for the set of memtables and tables at the last complete read.
    private var superVersion: UInt64?

    package init() {}

    /// Whether no position has been returned yet.
    package var isEmpty: Bool { reported.isEmpty }

    /// The store has destroyed its replica of the region.
    package mutating func forget(_ group: GroupID) { reported[group] = nil }

    /// Returns the positions that have advanced since the last successful call. Blocks.
    package mutating func advance(
        in engine: RocksEngine
    ) throws(StorageError) -> [GroupID: LogIndex] {
        // Read first, so that the next call notices a flush that ends during this one.
        let current = engine.number("rocksdb.current-super-version-number", .meta)
        guard current != superVersion else { return [:] }
        var advanced: [GroupID: LogIndex] = [:]
        for group in try RecoveredReplica.storedGroups(in: engine) {
            let found = try engine.persistedGet(.meta, AppliedRecord.key(of: group))
            let index = try RecoveredReplica.decode(found, group)?.snapshot.position.index ?? 0
            if index > reported[group, default: 0] { advanced[group] = index }
        }
        reported.merge(advanced) { $1 }
        superVersion = current
        return advanced
    }
}
