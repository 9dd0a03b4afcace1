/// Converts single files of a store. Each shows by its beginning which key it has, if any, and is
/// replaced atomically. So every step can be repeated, and in either direction.
internal import Base
internal import Sealing
internal import Storage

struct FileConversion {
    /// The keys that files may have now; nil if the store is plain.
    private let keys: KeyRing?
    /// The key that they get; nil if they become plain.
    private let goal: KeyRing?
    private let plainFiles = RocksFiles(keys: nil)
    private let encryptedFiles: RocksFiles
    private let goalFiles: RocksFiles

    init(from keys: KeyRing?, to goal: KeyRing?) {
        (self.keys, self.goal) = (keys, goal)
        (encryptedFiles, goalFiles) = (RocksFiles(keys: keys), RocksFiles(keys: goal))
    }

    /// Fails unless the file is as a store outside of a conversion has it. Later, a file with a
    /// damaged header would pass for a plain one, and its key would be dropped.
    func verify(_ file: StoredFile) throws(StorageError) {
        guard let keys else {
            guard try keyID(of: file) != nil else { return }
            throw .corrupt("the file \(file.path) is encrypted, but its store is not")
        }
        if file.treatment == .encrypted { _ = try RocksFiles.Reader(file.path, in: encryptedFiles) }
        if file.treatment == .sealed { _ = try keys.unseal(read(file), from: file.path) }
    }

    func isNeeded(for file: StoredFile) throws(StorageError) -> Bool {
        switch file.treatment {
        case .plain, .foreign: false
        case .dropped: true
        case .report: goal != nil
        case .sealedByLine: file.byteCount > 0
        case .encrypted, .sealed: try keyID(of: file) != goal?.current.id && file.byteCount > 0
        }
    }

    /// The caller syncs the folder.
    func convert(_ file: StoredFile) throws(StorageError) {
        let fresh = file.path + SystemFiles.freshSuffix
        // A partial copy must not keep the disk full. If it stays, the next run drops it.
        defer { try? SystemFiles.removeFolder(fresh) }
        switch file.treatment {
        case .plain, .foreign: break
        case .dropped:
            try naming { () throws(SystemFailure) in try SystemFiles.removeFolder(file.path) }
        case .encrypted:
            let source = try keyID(of: file) == nil ? plainFiles : encryptedFiles
            try RocksFiles.Reader(file.path, in: source).copy(to: fresh, in: goalFiles)
            try naming { () throws(SystemFailure) in try SystemFiles.rename(fresh, to: file.path) }
        case .sealed:
            var bytes = try read(file)
            if let keys, KeyRing.keyID(of: bytes) != nil {
                bytes = try keys.unseal(bytes, from: file.path)
            }
            try replace(file, with: bytes, keys: goal)
        case .sealedByLine:
            let lines = try read(file).split(separator: 0x0A).compactMap { plain(line: Bytes($0)) }
            try replace(file, with: lines.flatMap { (goal?.seal(line: $0) ?? $0) + [0x0A] })
        case .report: try replace(file, with: DataDirectory.withoutKeyRanges(read(file)))
        }
    }

    private func plain(line: Bytes) -> Bytes? {
        if line.first == UInt8(ascii: "{") { return line }
        // A line that a crash has torn is left out, as by every reader.
        return try? keys?.unseal(line: line)
    }

    private func keyID(of file: StoredFile) throws(StorageError) -> UInt64? {
        if file.treatment == .sealed { return KeyRing.keyID(of: try read(file)) }
        guard file.treatment == .encrypted else { return nil }
        return try naming { () throws(SystemFailure) in try RocksFiles.keyID(ofFile: file.path) }
    }

    private func read(_ file: StoredFile) throws(StorageError) -> Bytes {
        try naming { () throws(SystemFailure) in
            try SystemFiles.readBeginning(file.path, bytesMax: Int(file.byteCount))
        }
    }

    private func replace(
        _ file: StoredFile, with bytes: Bytes, keys: KeyRing? = nil
    ) throws(StorageError) {
        let (folder, name) = (SystemFiles.parent(of: file.path), SystemFiles.name(of: file.path))
        try naming { () throws(SystemFailure) in
            try SystemFiles.replace(name, in: folder, with: bytes, keys: keys)
        }
    }
}
