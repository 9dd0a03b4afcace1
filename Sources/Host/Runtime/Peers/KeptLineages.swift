/// Begins this start in the store's `LineageRecord`, and saves the record for the next one.
internal import Base
internal import Dispatch
internal import Peers
internal import RocksStorage
internal import Storage

final class KeptLineages: Sendable {
    let atStart: LineageRecord
    /// Whether the files were copied or moved, and no operator has confirmed that.
    let isSuspect: Bool
    let directory: DataDirectory
    let log: RocksLog
    private let writer = DispatchQueue(label: "lineages")

    /// Precedes the first write to the log. Blocks.
    init(in directory: DataDirectory, log: RocksLog) throws(StorageError) {
        var record = LineageRecord(cluster: directory.identity.cluster)
        var isCopy = false
        if let file = try directory.readLineage() {
            do throws(DecodeError) {
                let found = try LineageRecord(decoding: file.record)
                if found.cluster == record.cluster { (record, isCopy) = (found, file.isCopy) }
            } catch {
                throw .corrupt("the file \(directory.path)/\(DataDirectory.lineageName): \(error)")
            }
        }
        record.begin(id: .random(in: 1 ... .max), at: log.syncedPosition, isMoved: isCopy)
        try directory.writeLineage(record.encoded)
        isSuspect = !(try directory.takeMoveConfirmation()) && record.isMoved
        (atStart, self.directory, self.log) = (record, directory, log)
    }

    /// Does not block. `done` runs on another thread.
    func save(_ record: LineageRecord, done: @escaping @Sendable (StorageError?) -> Void) {
        writer.async { [directory] in
            do throws(StorageError) {
                try directory.writeLineage(record.encoded)
                done(nil)
            } catch {
                done(error)
            }
        }
    }

    /// Returns when the writes have ended.
    func finish() async {
        await withCheckedContinuation { done in writer.async { done.resume() } }
    }
}
