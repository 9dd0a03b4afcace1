/// The last change of each key, in a temporary RocksDB, so that a restore needs the same memory for
/// any number of changes.
internal import API
internal import Base
package import CommandSupport
internal import Glibc
internal import RocksStorage
internal import Sealing
internal import Settings
internal import Storage
internal import Transactions

/// A new folder that only its owner may read.
package struct ScratchFolder: Sendable {
    let path: String

    /// - Parameter parent: nil for TMPDIR, or else /var/tmp, because /tmp is often in memory.
    package init(in parent: String?) throws(CommandFailure) {
        let usual = access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp"
        let parent =
            parent ?? environmentVariables()["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? usual
        path = "\(parent)/martlet-restore-\(UInt64.random(in: 0 ... .max).hex)"
        guard mkdir(path, 0o700) == 0 else { throw failure(SystemError.last.reason) }
    }

    /// Renames the folder first, so that a running compaction can add no file.
    package func remove() {
        let doomed = path + ".old"
        guard rename(path, doomed) == 0 else {
            // The handler of a signal may have removed it already.
            if errno != ENOENT { warn(ofRemaining: path, SystemError.last.reason) }
            return
        }
        do throws(SystemError) {
            for entry in try DirectoryStore.entries(of: doomed) {
                unlink("\(doomed)/\(entry.name)")
            }
            guard rmdir(doomed) == 0 else { throw SystemError.last }
        } catch {
            warn(ofRemaining: doomed, error.reason)
        }
    }

    private func warn(ofRemaining folder: String, _ reason: String) {
        report(
            Diagnosis(
                .warning, "temp_dir_unusable", "\(folder): \(reason)",
                advice: "rm -r \(shellQuoted(folder))"), format: .text)
    }

    fileprivate func failure(_ reason: String) -> CommandFailure {
        CommandFailure(
            .disk, "temp_dir_unusable", "\(path): \(reason)",
            advice: "--temp-dir FOLDER   # with room for the changes since the last full backup")
    }
}

final class SortedChanges {
    private let engine: RocksEngine
    private let folder: ScratchFolder
    private var batch = WriteBatch()
    private var record = Bytes()
    /// The number of changes that were added.
    private(set) var count = 0

    /// The family that gives its keys no meaning.
    private static let family = ColumnFamily.meta
    /// A record has the version, the expiry or zero, and the value. That of a deletion is empty.
    private static let headerBytes = 16

    /// - Parameter isEncrypted: under a key that exists only in this process.
    init(in folder: ScratchFolder, isEncrypted: Bool) throws(CommandFailure) {
        // This gives three memtables of 16 MiB. Each block is read once, so it needs little cache.
        let share = MachineResources(memoryBytes: 2 << 30, cores: 2, fileDescriptors: 512)
        var options = RocksOptions(for: share, diskBytes: .max)
        options.cacheBytes = 8 << 20
        options.dataKeys = isEncrypted ? KeyRing(.random()) : nil
        self.folder = folder
        do {
            engine = try RocksEngine(
                path: folder.path, options: options, creating: true, lease: folder)
        } catch {
            throw folder.failure(error.reason)
        }
    }

    /// Replaces the earlier changes of the key. `write` must follow.
    // Hot path: once per change.
    func add(_ change: Change) {
        record.removeAll(keepingCapacity: true)
        if change.kind == .put {
            record.appendUInt64(change.position.version.rawValue)
            record.appendUInt64(change.expiresAt?.milliseconds ?? 0)
            record += change.value
        }
        batch.put(Self.family, change.position.key, record)
        count += 1
    }

    func write() throws(CommandFailure) {
        guard !batch.isEmpty else { return }
        do { try engine.write(batch, sync: false) } catch { throw folder.failure(error.reason) }
        batch = WriteBatch()
    }

    /// The first changes of a range. A deleted key has the version zero.
    func page(of range: KeyRange) throws(CommandFailure) -> VersionedPage {
        var page = VersionedPage()
        guard !range.isEmpty else { return page }
        do {
            _ = try engine.view().scan(Self.family, range, reverse: false, tier: .disk) {
                key, record in
                guard page.count < Limits.entriesPerBlock, page.contentBytes < Limits.bytesPerBlock
                else {
                    page.rest = KeyRange(start: Key(Bytes(key)), end: range.end)
                    return .stop
                }
                func number(at offset: Int) -> UInt64 {
                    record.isEmpty
                        ? 0
                        : record.loadUnaligned(fromByteOffset: offset, as: UInt64.self).bigEndian
                }
                page.append(
                    key: key,
                    value: UnsafeRawBufferPointer(rebasing: record.dropFirst(Self.headerBytes)),
                    version: Timestamp(rawValue: number(at: 0)),
                    expiresAt: number(at: 8) == 0 ? nil : WallTime(milliseconds: number(at: 8)))
                return .more
            }
        } catch {
            throw folder.failure(error.reason)
        }
        return page
    }
}
