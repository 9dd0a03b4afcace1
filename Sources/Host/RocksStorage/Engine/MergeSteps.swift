/// The steps of a merge that concern the data. Every call blocks.
///
/// Requests wait for these flushes, so they do not wait for a compaction.
internal import Failpoints
internal import Injection
package import Storage

extension RocksEngine {
    /// Flushes the freezes of the sources.
    package func secureFreezes() throws(StorageError) {
        try options.failpoints.check(.mergeFrozen)
        try flushTogether(mayStall: true)
        try options.failpoints.check(.mergeSecured)
    }

    /// Writes the data of a merged region.
    package func plant(_ data: WriteBatch) throws(StorageError) {
        try options.failpoints.check(.mergeBegin)
        try write(data, sync: false)
        try options.failpoints.check(.mergeWritten)
        try flushTogether(mayStall: true)
        try options.failpoints.check(.mergeFlushed)
    }
}
