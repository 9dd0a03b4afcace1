/// The steps of a `ReplicaDestruction` that concern the data. Every call blocks.
internal import Failpoints
internal import Injection
package import Replication
package import Storage

extension RocksEngine {
    /// Precedes the tombstone.
    package func beginDestruction() throws(StorageError) {
        try options.failpoints.check(.destroyBegin)
        try flushTogether()
        try options.failpoints.check(.destroyFlushed)
    }

    /// Writes the data of a merged region in the place of its destroyed sources.
    package func plant(_ data: WriteBatch) throws(StorageError) {
        try write(data, sync: false)
        // Requests wait for this flush, so it does not wait for a compaction.
        try flushTogether(mayStall: true)
    }

    /// Follows the tombstone. The metadata is deleted last, because it is what makes a start repeat
    /// the destruction.
    package func finish(_ destruction: ReplicaDestruction) throws(StorageError) {
        try options.failpoints.check(.destroyMarked)
        for span in destruction.spans { try deleteKeys(in: span.range) }
        try options.failpoints.check(.destroyCleared)
        try write(destruction.metadata, sync: false)
        try flushTogether()
        try options.failpoints.check(.destroyDone)
    }
}
