/// The steps of a `ReplicaDestruction` that concern the data. Every call blocks.
internal import Failpoints
internal import Injection
package import Replication
package import Storage

extension RocksEngine {
    /// Precedes the tombstone.
    package func begin(_ destruction: ReplicaDestruction) throws(StorageError) {
        try options.failpoints.check(.destroyBegin)
        if destruction.flushes { try flushTogether() }
        try options.failpoints.check(.destroyFlushed)
    }

    /// Follows the tombstone. The metadata is deleted last, because it is what makes a start repeat
    /// the destruction.
    package func finish(_ destruction: ReplicaDestruction) throws(StorageError) {
        try options.failpoints.check(.destroyMarked)
        for span in destruction.spans { try deleteKeys(in: span.range) }
        try options.failpoints.check(.destroyCleared)
        try write(destruction.metadata, sync: false)
        if destruction.flushes { try flushTogether() }
        try options.failpoints.check(.destroyDone)
    }
}
