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

package final class BackupFile: BackupSource {
    package let path: String
    /// The size of a plain file, which can be read more than once; nil for a pipe.
    package let byteCount: Int?
    private let descriptor: Int32
    /// Where the backup begins. Standard input may be in the middle of a file.
    private let start: off_t
    /// The bytes that `firstLine` has read, which are the next piece.
    private var readAhead: Bytes?

    /// Large enough to make system calls cheap, and one window of the node.
    private static let pieceBytes = Limits.streamWindowBytes

    /// - Parameter path: `-` is standard input.
    package init(_ path: String) throws(CommandFailure) {
        self.path = path
        descriptor = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        var status = stat()
        guard descriptor >= 0, fstat(descriptor, &status) == 0 else {
            throw Self.failure(.last, path)
        }
        start = lseek(descriptor, 0, SEEK_CUR)
        byteCount = status.st_mode & S_IFMT == S_IFREG ? Int(status.st_size - start) : nil
    }

    deinit { close(descriptor) }

    package static func all(_ paths: [String]) throws(CommandFailure) -> [BackupFile] {
        var files: [BackupFile] = []
        for path in paths { files.append(try BackupFile(path)) }
        return files
    }

    package var name: String { Self.name(path) }

    private static func name(_ path: String) -> String {
        path == "-" ? "standard input" : TextTable.printable(path)
    }

    /// Looks at the first line without checking it. A pipe must not have been read before.
    package func firstLine() throws(CommandFailure) -> FirstLine? {
        try rewind()
        var bytes = Bytes()
        while bytes.count < Limits.backupLineBytes, let piece = try nextPiece() {
            bytes += piece
            if piece.contains(FirstLine.end) { break }
        }
        readAhead = bytes.isEmpty ? nil : bytes
        return FirstLine(of: bytes)
    }

    package func nextPiece() throws(CommandFailure) -> Bytes? {
        if let piece = readAhead.take() { return piece }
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
        readAhead != nil || awaitReadiness(descriptor, POLLIN, until: deadline)
    }

    /// Returns to the beginning of a plain file.
    package func rewind() throws(CommandFailure) {
        guard byteCount != nil else { return }
        readAhead = nil
        if lseek(descriptor, start, SEEK_SET) < 0 { throw Self.failure(.last, path) }
    }

    /// How far a command is in this file.
    package func progress(_ verb: String, _ done: Int) -> String {
        let share = byteCount.map { " (\(done * 100 / max($0, 1)) %)" } ?? ""
        return "\(name): \(ByteSize(bytes: done)) \(verb)\(share)"
    }

    // MARK: Checks

    /// Reads and checks the whole file.
    package func verify() throws(CommandFailure) -> (header: BackupHeader, BackupReader.Progress) {
        var line = ProgressLine()
        defer { line.clear() }
        return try check { reader in
            line.show(progress("verified", reader.checked.byteCount))
            return false
        }
    }

    /// Reads the file only up to its first checksum.
    package func header() throws(CommandFailure) -> BackupHeader {
        try check { $0.checked.header != nil }.header
    }

    private func check(
        until isEnough: (BackupReader) -> Bool
    ) throws(CommandFailure) -> (header: BackupHeader, BackupReader.Progress) {
        var reader = BackupReader()
        while !isEnough(reader) {
            let piece = try nextPiece()
            do throws(Problem) {
                guard let piece else {
                    try reader.finish()
                    break
                }
                reader.append(piece)
                while try reader.next() != nil {}
            } catch {
                let filter = reader.wrapping?.filter
                throw refusal(
                    error.code, error.detail,
                    advice: filter.map { "\($0) < \(shellQuoted(path)) | martlet verify -" }
                        ?? "use another copy of this backup")
            }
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
