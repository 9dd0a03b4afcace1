/// A backup that a command reads: a file, a pipe, or standard input.
package import API
package import Base
package import CommandSupport
internal import Glibc
internal import Settings
internal import Terminal

/// The bytes of a backup that a restore sends.
package protocol BackupSource: AnyObject {
    var name: String { get }
    /// The next bytes; nil at the end.
    func nextPiece() throws(CommandFailure) -> Bytes?
    func isReadable(before deadline: ContinuousClock.Instant) -> Bool
    func rewind() throws(CommandFailure)
    func progress(_ verb: String, _ done: Int) -> String
}

/// The first line of a backup, as a node reads it and as the commands do.
package struct BackupBeginning {
    package let header: BackupHeader
    package let line: FirstLine
}

package final class BackupFile: BackupSource {
    package let path: String
    /// The size of a plain file, which can be read more than once; nil for a pipe.
    package let byteCount: Int?
    private let descriptor: Int32
    /// Where the backup begins. Standard input may be in the middle of a file.
    private let start: off_t
    /// The bytes that `beginning` has read, which are the next piece.
    private var readAhead: Bytes?
    private let key: BackupKey
    /// nil until the first bytes have shown how the file is stored.
    private var isSealed: Bool?
    private var unsealer = SealedBackup.Reader()

    /// Large enough to make system calls cheap, and one window of the node.
    private static let pieceBytes = Limits.streamWindowBytes

    static let adviceOnDamage = "use an unchanged copy of this backup"

    /// - Parameter path: `-` is standard input.
    package init(_ path: String, key: BackupKey) throws(CommandFailure) {
        (self.path, self.key) = (path, key)
        descriptor = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        var status = stat()
        guard descriptor >= 0, fstat(descriptor, &status) == 0 else {
            throw Self.failure(.last, path)
        }
        start = lseek(descriptor, 0, SEEK_CUR)
        byteCount = status.st_mode & S_IFMT == S_IFREG ? Int(status.st_size - start) : nil
    }

    deinit { close(descriptor) }

    package static func all(_ paths: [String], key: BackupKey) throws(CommandFailure)
        -> [BackupFile]
    {
        var files: [BackupFile] = []
        for path in paths { files.append(try BackupFile(path, key: key)) }
        return files
    }

    package var name: String { Self.name(path) }

    private static func name(_ path: String) -> String {
        path == "-" ? "standard input" : TextTable.printable(path)
    }

    /// Reads up to the first checksum, which covers the first line. These bytes are read again.
    package func beginning() throws(CommandFailure) -> BackupBeginning {
        try rewind()
        var bytes = Bytes()
        let header = try check { reader, piece in
            bytes += piece
            return reader.checked.header != nil
        }.header
        readAhead = bytes
        guard let line = FirstLine(of: bytes) else {
            throw refusal(.backupInvalid, "Line 1 is not JSON.", advice: Self.adviceOnDamage)
        }
        return BackupBeginning(header: header, line: line)
    }

    package func nextPiece() throws(CommandFailure) -> Bytes? {
        if let piece = readAhead.take() { return piece }
        if isSealed == nil {
            var start = Bytes()
            while start.count < SealedBackup.magic.count, let more = try readStored() {
                start += more
            }
            isSealed = start.starts(with: SealedBackup.magic)
            guard isSealed == true else { return start.isEmpty ? nil : start }
            unsealer.input = Bytes(start.dropFirst(SealedBackup.magic.count))
        }
        guard isSealed == true else { return try readStored() }
        if !unsealer.hasPiece, let more = try readStored() {
            unsealer.input += more
            // The caller decides how long it waits for the rest.
            guard unsealer.hasPiece else { return [] }
        }
        guard !unsealer.input.isEmpty else { return nil }
        return try unsealer.next(of: name, with: key.keys(toRead: name))
    }

    private func readStored() throws(CommandFailure) -> Bytes? {
        var piece = Bytes(repeating: 0, count: Self.pieceBytes)
        while true {
            let count = read(descriptor, &piece, piece.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw Self.failure(.last, path) }
            piece.removeLast(piece.count - count)
            return count == 0 ? nil : piece
        }
    }

    package func isReadable(before deadline: ContinuousClock.Instant) -> Bool {
        readAhead != nil || unsealer.hasPiece || awaitReadiness(descriptor, POLLIN, until: deadline)
    }

    /// Returns to the beginning of a plain file.
    package func rewind() throws(CommandFailure) {
        guard byteCount != nil else { return }
        (readAhead, isSealed, unsealer) = (nil, nil, SealedBackup.Reader())
        if lseek(descriptor, start, SEEK_SET) < 0 { throw Self.failure(.last, path) }
    }

    /// How far a command is in this file.
    package func progress(_ verb: String, _ done: Int) -> String {
        let total = isSealed == true ? nil : byteCount
        let share = total.map { " (\(done * 100 / max($0, 1)) %)" } ?? ""
        return "\(name): \(ByteSize(bytes: done)) \(verb)\(share)"
    }

    // MARK: Checks

    /// Reads and checks the whole file.
    package func verify() throws(CommandFailure) -> (header: BackupHeader, BackupReader.Progress) {
        var line = ProgressLine()
        defer { line.clear() }
        return try check { reader, _ in
            line.show(progress("verified", reader.checked.byteCount))
            return false
        }
    }

    /// - Parameter isEnough: gets the reader after each piece, and that piece.
    private func check(
        until isEnough: (BackupReader, Bytes) -> Bool
    ) throws(CommandFailure) -> (header: BackupHeader, BackupReader.Progress) {
        var reader = BackupReader()
        while true {
            let piece = try nextPiece()
            do throws(Problem) {
                reader.append(piece ?? [])
                while try reader.next() != nil {}
                if piece == nil { try reader.finish() }
            } catch {
                throw refusal(error.code, error.detail, advice: Self.adviceOnDamage)
            }
            guard let piece, !isEnough(reader, piece) else { break }
        }
        return (reader.checked.header ?? BackupHeader(), reader.checked)
    }

    /// Fails unless this file can be restored directly after another one.
    package func check(
        _ header: BackupHeader, follows earlier: (file: BackupFile, header: BackupHeader)
    ) throws(CommandFailure) {
        guard let cause = header.obstacle(toFollowing: earlier.header) else { return }
        throw refusal(
            .backupChain, "does not follow \(earlier.file.name): \(cause)",
            advice: "name the full backup first, and then each incremental one in order")
    }

    private func refusal(_ code: ProblemCode, _ fact: String, advice: String) -> CommandFailure {
        CommandFailure(
            Diagnosis(
                .error, code.rawValue, "\(name): \(TextTable.printable(fact))", advice: advice),
            .dataWrong)
    }

    private static func failure(_ error: SystemError, _ path: String) -> CommandFailure {
        let status: ExitStatus =
            switch error.number {
            case EACCES, EPERM: .notAllowed
            case EIO: .disk
            default: .usage
            }
        return CommandFailure(
            Diagnosis(
                .error, "input_unreadable", "\(name(path)): \(error.reason)",
                advice: "ls -l \(shellQuoted(path))"), status)
    }
}
