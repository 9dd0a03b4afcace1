/// The file system below one database, plain or encrypted. Every reader and writer of RocksDB's
/// files has to use it, and it has to outlive them.
internal import Base
private import CRocksExtras
internal import Sealing
internal import Storage

final class RocksFiles {
    static let headerBytes = UInt64(CROCKS_HEADER_BYTES)

    private let pointer: OpaquePointer

    /// - Parameter keys: nil for plain files.
    init(keys: KeyRing?) {
        let all = keys?.all ?? []
        pointer = crocks_files_create(all.flatMap(\.bytes), all.count)
    }

    deinit { crocks_files_destroy(pointer) }

    var canReadKernelCache: Bool { crocks_can_read_kernel_cache(pointer) }

    func attach(to options: OpaquePointer) {
        guard crocks_use_files(options, pointer) else {
            fatalError("RocksDB's options are not where this program expects them")
        }
    }

    /// The key that the header of a file names, even if a crash has cut it off; nil if the file is
    /// plain or empty. No plain file of RocksDB begins like a header.
    static func keyID(ofFile path: String) throws(SystemFailure) -> UInt64? {
        let magic = Bytes(CROCKS_MAGIC.utf8)
        let start = try SystemFiles.readBeginning(
            path, bytesMax: magic.count + MemoryLayout<UInt64>.size)
        guard !start.isEmpty, zip(start, magic).allSatisfy(==) else { return nil }
        return start.dropFirst(magic.count).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Reads the contents of a file in order.
    final class Reader {
        private let pointer: OpaquePointer?
        private let files: RocksFiles

        init(_ path: String, in files: RocksFiles) throws(StorageError) {
            self.files = files
            pointer = try calling { crocks_reader_open(files.pointer, path, $0) }
        }

        deinit { crocks_reader_close(pointer) }

        /// Returns fewer bytes only at the end.
        func read(_ count: Int) throws(StorageError) -> Bytes {
            var bytes = Bytes(repeating: 0, count: count)
            let found = try calling { crocks_reader_read(pointer, &bytes, count, $0) }
            bytes.removeLast(count - found)
            return bytes
        }

        /// Writes the rest to a new file, and syncs that.
        func copy(to path: String, in target: RocksFiles) throws(StorageError) {
            try calling { crocks_reader_copy(pointer, target.pointer, path, $0) }
        }
    }
}
