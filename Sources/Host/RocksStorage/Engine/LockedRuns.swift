/// The `DeletedRuns` of a `RocksEngine`, which the writing thread and all scans share.
internal import Storage
private import Synchronization

final class LockedRuns: SharedRuns {
    private let runs = Mutex(DeletedRuns())
    /// A copy of their state, so that an event loop takes a view without waiting for a large write.
    private let state = Atomic<UInt64>(0)

    /// For a view that is taken after this call.
    var ofNextView: RunsOfView { RunsOfView(self, state: state.load(ordering: .acquiring)) }

    func use<Result: Sendable>(_ body: (inout DeletedRuns) -> Result) -> Result {
        runs.withLock { body(&$0) }
    }

    /// Runs `write`, which passes the batch to RocksDB.
    /// - Parameter batch: nil for a write that may change any key.
    // Hot path: every write.
    func changing<Result>(
        _ batch: WriteBatch?, _ write: () throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        guard batch.map(DeletedRuns.isChanged) ?? true else { return try write() }
        runs.withLock { $0.beginWrite(batch) }
        defer {
            runs.withLock { runs in
                runs.endWrite()
                state.store(runs.state, ordering: .releasing)
            }
        }
        return try write()
    }
}
