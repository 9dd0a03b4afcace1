/// Lets reads with `ReadTier.cached` use the blocks that the kernel has in memory
/// (KernelCache.cpp), which costs less than a hand-over to a reader thread.
private import CRocksExtras
internal import Storage

package enum KernelCache {
    /// The unpacked bytes for one turn of an event loop: a few milliseconds with ZSTD. Reader
    /// threads take the further reads.
    package static let bytesPerTurn = 1 << 20

    /// Replaces what the calling thread may still read. A new thread has nothing.
    package static func allow(byteCount: Int) { crocks_allow_kernel_reads(byteCount) }
}

/// How far one read may go.
enum ReadDepth {
    case blockCache, kernelCache, disk

    var budget: ScanBudget { self == .disk ? .unlimited : .inline }
}

extension RocksDatabase {
    /// Runs a read of a client, including the creation of its iterator. Its visitor may make
    /// further reads with any tier.
    @inline(__always)
    func reading<Result>(
        _ tier: ReadTier, _ read: (ReadDepth) throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        let outer = crocks_exchange_read_mode(tier == .disk ? CROCKS_MAY_WAIT : CROCKS_AT_ONCE)
        defer { _ = crocks_exchange_read_mode(outer) }
        guard tier == .cached else { return try read(.disk) }
        return try read(tuning.files.canReadKernelCache ? .kernelCache : .blockCache)
    }
}

extension RocksEngine {
    /// Whether the calling thread may now use the kernel's cache. It is false once the file system
    /// has refused such reads altogether.
    package var canReadKernelCache: Bool { database.tuning.files.canReadKernelCache }
}
