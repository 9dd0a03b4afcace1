/// The interface of a storage engine: ordered bytes in column families, atomic batches, consistent
/// views and optional syncs.
///
/// There are two implementations, which pass the same tests: `RocksEngine` on disk, and
/// `MemoryEngine` in memory, which in simulations loses data that was not synced. Transactions,
/// expiry and regions are implemented in higher layers.
package import Base

/// A part of the store with its own options. The raw value is its name on disk and is frozen.
package enum ColumnFamily: String, CaseIterable, Hashable, Sendable {
    /// Raw keys and versions: an encoded key with its record.
    case raw
    /// Metadata of the store: the applied position and the table of stores.
    case meta
}

/// Where a read may look for its result.
package enum ReadTier: Hashable, Sendable {
    /// Only in memory, also the kernel's, and for a short time; otherwise the result is
    /// `notCached`. For event loops, which must not wait for the disk or for many deleted keys.
    case cached
    /// In memory and on disk, for threads that may block.
    case disk
}

package enum StorageError: Error, Hashable, Sendable {
    /// Data that was needed to write the batch could not be read. Nothing was written, and other
    /// batches can be.
    case unreadable(String)
    /// The device or the file system failed. No write may be repeated, because the contents of the
    /// disk are unknown until the store is opened again.
    case failed(String)
    /// The same because the disk is full: other programs have used the space that `DiskGuard` had
    /// reserved.
    case full(String)
    /// Stored data has a wrong checksum or format.
    case corrupt(String)
    /// The log lacks entries that were synced.
    case truncated(String)

    /// Whether no further writes are possible after this error of a write.
    package var endsWrites: Bool {
        switch self {
        case .unreadable: false
        case .failed, .full, .corrupt, .truncated: true
        }
    }

    package var reason: String {
        switch self {
        case .unreadable(let what), .failed(let what), .full(let what), .corrupt(let what),
            .truncated(let what):
            what
        }
    }
}

package enum Lookup: Hashable, Sendable {
    case found(Bytes)
    case missing
    /// Only with `ReadTier.cached`: the caller repeats the read with `.disk` where it may block.
    case notCached
}

package enum ScanOutcome: Hashable, Sendable {
    /// The scan reached the end of the range.
    case complete
    /// The visitor stopped the scan.
    case stopped
    /// Only with `ReadTier.cached`: the rest needs the disk or more than
    /// `Limits.entriesVisitedInline` visits. The entries visited so far are valid.
    case notCached
}

package enum ScanStep: Hashable, Sendable {
    case more
    case stop
}

/// Takes the eight bytes of a stored key that order its versions, and the record.
package typealias VersionVisitor = (
    _ order: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer
) -> Void

/// A consistent view of all earlier writes. Old data is kept while it exists, so it should be
/// released soon.
package protocol EngineView: AnyObject, Sendable {
    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup

    /// Visits the entries of `range` in key order, or in descending order with `reverse`. The bytes
    /// are valid only during the call of `visit`.
    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome

    /// A scan of the raw family that may block. It ends with `notCached` where the engine would
    /// step over more than `deletionsMax` deleted entries in a row.
    func scan(
        _ range: KeyRange, reverse: Bool, deletionsMax: Int?,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome

    /// Visits the records of one group (`VersionGroup`), from one of its stored keys on, which need
    /// not exist. Unlike `scan`, it does not read the tables that lack the group.
    func scanGroup(
        from start: Key, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome

    /// Visits the first record of `scanGroup` for a versioned key, if there is one. The engine may
    /// have it in a cache. Returns false if memory does not have it.
    func showVersion(
        from start: UnsafeRawBufferPointer, tier: ReadTier, _ visit: VersionVisitor
    ) throws(StorageError) -> Bool

    /// The same state for a read that may outlast this view, without the iterators that it keeps.
    var detached: any EngineView { get }

    /// A forward scan of the raw family that may block, and adds no blocks to the cache.
    func scanOnce(
        _ range: KeyRange,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError)

    /// The newest version in a group (`VersionGroup`): its record, then the eight bytes of its key
    /// that order the versions.
    func newest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup

    /// The runs of deleted versioned keys that scans may skip; nil if the view keeps none.
    var deletedRuns: RunsOfView? { get }

    /// Estimates the bytes that a range of the raw family occupies in tables. May block.
    func tableBytes(of range: KeyRange) throws(StorageError) -> UInt64

    /// Visits the entries of the raw family that are in no table yet, in key order.
    func scanUnflushed(
        _ range: KeyRange,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError)
}

extension EngineView {
    package var deletedRuns: RunsOfView? { nil }
    package var detached: any EngineView { self }

    package func scanOnce(
        _ range: KeyRange,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) {
        _ = try scan(.raw, range, reverse: false, tier: .disk, visit)
    }

    package func scan(
        _ range: KeyRange, reverse: Bool, deletionsMax: Int?,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        try scan(.raw, range, reverse: reverse, tier: .disk, visit)
    }
}

/// An engine without tables has all its entries in memory.
extension EngineView {
    package func tableBytes(of range: KeyRange) throws(StorageError) -> UInt64 { 0 }

    package func scanUnflushed(
        _ range: KeyRange,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) {
        _ = try scan(.raw, range, reverse: false, tier: .disk, visit)
    }
}

package protocol KeyValueEngine: AnyObject, Sendable {
    /// A point read of the newest state. The same as `view().get`, but faster.
    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup

    func view() -> any EngineView

    /// Changes when a write begins, and is nil during one. While it has the value from before a
    /// view was taken, that view equals a new one.
    var writeMark: UInt64? { get }

    /// Reads the newest state at each call, and is faster than a view. For reads of one key, and of
    /// data that cannot change meanwhile.
    var latest: any EngineView { get }

    /// Writes the batch atomically. Reads that start after it returns see the batch. With `sync`,
    /// the batch and all earlier writes are then on disk. Blocks; one caller at a time.
    func write(_ batch: WriteBatch, sync: Bool) throws(StorageError)
}
