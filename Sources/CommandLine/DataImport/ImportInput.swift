/// The input of `martlet import` as UTF-8 text: unpacked if it is gzip, converted if it is UTF-16.
///
/// It is read piece by piece, so that its size does not matter. Other formats are refused with the
/// command that unpacks them.
///
/// gzip has one checksum, at its end, and damaged data may unpack to valid entries. So a file is
/// checked completely before its first byte is returned. A pipe cannot be read twice.
package import Base
package import CommandSupport
internal import Glibc
internal import HTTP
internal import Settings
internal import Terminal

package struct ImportInput {
    /// A file or standard input, and the command that reads it.
    package struct Source {
        let descriptor: Int32
        /// The path that the user gave; nil for standard input.
        package let file: String?
        /// The command with the options that say where and how to write.
        let plainCommand: String
        /// The options that say how to read the input, with a space before each.
        var inputOptions = ""

        /// Opens the file.
        /// - Parameter prompt: what to print if the input is typed.
        package init(_ path: String?, command: String, prompt: () -> String) throws(CommandFailure)
        {
            file = path == "-" ? nil : path
            plainCommand = command
            descriptor = file.map { open($0, O_RDONLY | O_CLOEXEC) } ?? STDIN_FILENO
            guard descriptor >= 0 else { throw ImportInput.unreadable(self, .last) }
            if StandardStream.isInteractive(descriptor) { writeLine(prompt(), to: STDERR_FILENO) }
        }

        /// Calls `read`, and then returns to the same place. A pipe is first replaced by a copy.
        func rewinding<Value>(
            after read: () throws(CommandFailure) -> Value
        ) throws(CommandFailure) -> Value {
            if lseek(descriptor, 0, SEEK_CUR) < 0 { try replaceByCopy() }
            let offset = lseek(descriptor, 0, SEEK_CUR)
            let value = try read()
            guard lseek(descriptor, offset, SEEK_SET) >= 0 else { throw unreadable(self, .last) }
            return value
        }

        /// The copy has no name, so it ends with the process. /tmp may be in memory.
        private func replaceByCopy() throws(CommandFailure) {
            let folder = environmentVariables()["TMPDIR"] ?? "/var/tmp"
            func require(_ hasSucceeded: Bool) throws(CommandFailure) {
                guard !hasSucceeded else { return }
                let reason = SystemError.last.reason
                throw CommandFailure(
                    Diagnosis(
                        .error, "output_unwritable",
                        "--types needs a copy of the pipe in \(shellQuoted(folder)): \(reason)",
                        advice: "import a file, or set TMPDIR to a folder with space"), .disk)
            }
            var path = Array("\(folder)/martlet-XXXXXX".utf8CString)
            let copy = mkstemp(&path)
            try require(copy >= 0 && unlink(path) == 0)
            defer { close(copy) }
            var input = ImportInput(trusting: self)
            while let piece = try input.read() { try require(writeAll(piece, to: copy)) }
            try require(lseek(copy, 0, SEEK_SET) == 0 && dup2(copy, descriptor) >= 0)
        }

        /// Whether reading never waits for another program.
        var isFile: Bool {
            var status = stat()
            return fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        }

        /// The command with all its options.
        package var command: String { plainCommand + inputOptions }

        var operand: String {
            file.map { shellQuoted($0.hasPrefix("-") ? "./" + $0 : $0) } ?? "FILE"
        }

        /// Returns a pipeline that imports the output of `program`.
        package func command(after program: String, because reason: String? = nil) -> String {
            "\(program) \(operand) | \(command)" + (reason.map { "   # \($0)" } ?? "")
        }
    }

    private struct Format {
        var name: String
        var start: Bytes
        /// A command that unpacks a file to standard output.
        var unpacking: String
    }

    let source: Source
    /// Bytes of a gzip file that are not unpacked yet.
    private var packed: ArraySlice<UInt8> = []
    private var gzip: GzipDecoder?
    private var utf16: UTF16Reader?
    private var isAtStart = true
    /// A terminal returns more input after its end.
    private(set) var isAtEnd = false
    private var isChecked = false

    private static let chunkBytes = 1 << 20
    /// The number of bytes unpacked at a time. Each one expands to at most 1,032.
    private static let packedBytes = 4 << 10
    /// The length of the longest magic number.
    private static let startBytes = 4
    /// The start of an old Excel file, and a name near the start of a zipped workbook.
    private static let excelStart: Bytes = [0xD0, 0xCF, 0x11, 0xE0]
    private static let workbookNames = ["xl/worksheets/", "[Content_Types].xml", "opendocument.s"]

    private static let gzipFormat = Format(
        name: "gzip", start: [0x1F, 0x8B], unpacking: "gunzip -c")

    private static let formats = [
        Format(name: "zip", start: Bytes("PK\u{3}\u{4}".utf8), unpacking: "unzip -p"),
        Format(name: "xz", start: [0xFD, 0x37, 0x7A, 0x58], unpacking: "xz -dc"),
        Format(name: "Zstandard (zst)", start: [0x28, 0xB5, 0x2F, 0xFD], unpacking: "zstd -dc"),
        Format(name: "bzip2 (bz2)", start: Bytes("BZh".utf8), unpacking: "bzip2 -dc"),
        Format(name: "LZ4", start: [0x04, 0x22, 0x4D, 0x18], unpacking: "lz4 -dc"),
        Format(name: "7z", start: [0x37, 0x7A, 0xBC, 0xAF], unpacking: "7z x -so"),
        Format(name: "UTF-32", start: [0xFF, 0xFE, 0, 0], unpacking: "iconv -f UTF-32 -t UTF-8"),
        Format(name: "UTF-32", start: [0, 0, 0xFE, 0xFF], unpacking: "iconv -f UTF-32 -t UTF-8"),
    ]

    package init(_ source: Source) throws(CommandFailure) {
        self.source = source
        let offset = lseek(source.descriptor, 0, SEEK_CUR)
        var start = Bytes(repeating: 0, count: Self.gzipFormat.start.count)
        guard source.isFile, pread(source.descriptor, &start, start.count, offset) > 0,
            start == Self.gzipFormat.start
        else { return }
        _ = try Self.isUTF8(source)
        isChecked = true
    }

    /// Omits the check of a gzip file, for a caller that has made it or writes nothing.
    init(trusting source: Source) {
        self.source = source
        isChecked = source.isFile
    }

    /// Reads a whole file, which checks gzip and UTF-16, and returns whether its text is UTF-8.
    static func isUTF8(_ source: Source) throws(CommandFailure) -> Bool {
        try source.rewinding { () throws(CommandFailure) in
            var (input, text, isValid) = (Self(trusting: source), Bytes(), true)
            while let piece = try input.next() {
                guard isValid else { continue }
                // The last character may continue in the next piece. It has at most four bytes.
                text += piece
                let end = text.suffix(4).lastIndex { $0 & 0xC0 != 0x80 } ?? text.count
                let rest = Bytes(text[end...])
                text.removeLast(rest.count)
                (isValid, text) = (TextScan.isUTF8(text), rest)
            }
            return isValid && TextScan.isUTF8(text)
        }
    }

    /// An input that has been read to its end.
    package init(exhausted source: Source) {
        self.source = source
        (isAtStart, isAtEnd) = (false, true)
    }

    /// Whether text was returned that no checksum has confirmed yet, although the input has one.
    var isUnconfirmed: Bool { !isChecked && gzip?.isDone == false }

    /// The next piece of text, which is never empty; nil at the end.
    package mutating func next() throws(CommandFailure) -> Bytes? {
        while var piece = try isAtStart ? start() : unpacked() {
            if utf16 != nil {
                guard let text = utf16?.utf8(piece) else { throw failed("it is not valid UTF-16") }
                piece = text
            }
            if !piece.isEmpty { return piece }
        }
        guard utf16?.isComplete ?? true else {
            throw failed("the input ends in the middle of a character", "input_incomplete")
        }
        return nil
    }

    /// Reads the start, in which the header of a table is searched.
    /// - Parameter isEnough: ends the reading earlier.
    mutating func sample(
        until isEnough: (Bytes) -> Bool = { _ in false }
    ) throws(CommandFailure) -> Bytes {
        var start = Bytes()
        while start.count < CSVReader.startBytes, !isEnough(start), let more = try next() {
            start += more
        }
        return start
    }

    /// Reads the first piece and detects its format.
    private mutating func start() throws(CommandFailure) -> Bytes? {
        var piece = try first()
        if piece.starts(with: Self.gzipFormat.start) {
            gzip = GzipDecoder()
            packed = piece[...]
            piece = try first()
        }
        isAtStart = false
        try refuseWorkbook(piece)
        let formats = Self.formats + (gzip == nil ? [] : [Self.gzipFormat])
        if let format = formats.first(where: { piece.starts(with: $0.start) }) {
            throw CommandFailure(
                Diagnosis(
                    .error, "format_unsupported",
                    "the input is \(format.name)\(gzip == nil ? "" : " inside gzip"), "
                        + "which import cannot read",
                    advice: gzip == nil
                        ? source.command(after: format.unpacking)
                        : "gunzip -c \(source.operand) > unpacked; \(source.command) unpacked"),
                .dataWrong)
        }
        utf16 = UTF16Reader(start: piece)
        return piece.isEmpty ? nil : piece
    }

    private func refuseWorkbook(_ start: Bytes) throws(CommandFailure) {
        let isZipped =
            start.starts(with: "PK\u{3}\u{4}".utf8)
            && Self.workbookNames.contains { start.firstRange(of: $0.utf8) != nil }
        guard isZipped || start.starts(with: Self.excelStart) else { return }
        throw CommandFailure(
            Diagnosis(
                .error, "format_unsupported", "the input is a workbook, which import cannot read",
                advice: "save the sheet as \"CSV UTF-8\", and import that file"), .dataWrong)
    }

    /// Reads enough for a magic number, because a pipe may return one byte at a time.
    private mutating func first() throws(CommandFailure) -> Bytes {
        var piece = Bytes()
        while piece.count < Self.startBytes, let more = try unpacked() { piece += more }
        return piece
    }

    private mutating func unpacked() throws(CommandFailure) -> Bytes? {
        guard gzip != nil else { return try read() }
        var text = Bytes()
        while text.isEmpty {
            if packed.isEmpty {
                guard let more = try read() else {
                    if gzip?.isDone == true { return nil }
                    throw failed("the gzip file ends too early: it is cut off", "input_incomplete")
                }
                packed = more[...]
            }
            if gzip?.isDone == true { try beginMember() }
            try unpack(into: &text)
        }
        return text
    }

    /// Begins the next of several concatenated gzip members, and skips zero padding.
    private mutating func beginMember() throws(CommandFailure) {
        packed = packed.drop { $0 == 0 }
        guard !packed.isEmpty else { return }
        guard packed.first == Self.gzipFormat.start[0] else {
            throw failed("other data follows the gzip data")
        }
        gzip = GzipDecoder()
    }

    private mutating func unpack(into text: inout Bytes) throws(CommandFailure) {
        guard let gzip, !packed.isEmpty else { return }
        let piece = packed.prefix(Self.packedBytes)
        let outcome = piece.withUnsafeBytes { bytes in
            gzip.feed(bytes) {
                text.append(contentsOf: $0)
                return true
            }
        }
        switch outcome {
        case .taken, .stopped: packed.removeFirst(piece.count)
        case .failed(.trailing): packed.removeFirst(piece.count - gzip.unread)
        case .failed(.malformed), .failed(.truncated): throw failed("the gzip file is damaged")
        }
    }

    private mutating func read() throws(CommandFailure) -> Bytes? {
        guard !isAtEnd else { return nil }
        var chunk = Bytes(repeating: 0, count: Self.chunkBytes)
        var count = Glibc.read(source.descriptor, &chunk, chunk.count)
        while count < 0, errno == EINTR {
            count = Glibc.read(source.descriptor, &chunk, chunk.count)
        }
        guard count >= 0 else { throw Self.unreadable(source, .last) }
        isAtEnd = count == 0
        return isAtEnd ? nil : Bytes(chunk[..<count])
    }

    static func unreadable(_ source: Source, _ error: SystemError) -> CommandFailure {
        let name = source.file.map(shellQuoted) ?? "standard input"
        // Users of curl and Consul write @ in front of a file name.
        let isMarked = source.file?.hasPrefix("@") == true && error.number == ENOENT
        let operand = isMarked ? source.file.map { shellQuoted(String($0.dropFirst())) } : nil
        return CommandFailure(
            Diagnosis(
                .error, "input_unreadable", "\(name): \(error.reason)",
                advice: "\(source.command) \(operand ?? "FILE")"), .dataWrong)
    }

    private func failed(_ fact: String, _ code: String = "input_damaged") -> CommandFailure {
        let advice = "ls -l \(source.operand)   # then copy or export it again"
        return CommandFailure(Diagnosis(.error, code, fact, advice: advice), .dataWrong)
    }
}
