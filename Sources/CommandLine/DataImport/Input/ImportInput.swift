/// One reading of the input of an import as UTF-8 text, which is unpacked if it is gzip.
///
/// It is read piece by piece, so that its size does not matter.
package import Base
package import CommandSupport
internal import HTTP
internal import Settings

package struct ImportInput {
    private var source: Source
    private let decoder: TextDecoder
    /// Bytes of a gzip file that are not unpacked yet.
    private var packed: ArraySlice<UInt8> = []
    private var gzip: GzipDecoder?
    private var isAtStart = true
    private var isAtEnd = false

    /// The number of bytes unpacked at a time. Each one expands to at most 1,032.
    private static let packedBytes = 4 << 10
    private static let gzipStart: Bytes = [0x1F, 0x8B]

    package init(_ source: Source) throws(CommandFailure) {
        self.source = source
        guard let decoder = TextDecoder(encoding: source.options?.encoding) else {
            throw CommandFailure(
                .usage, "usage", "--encoding is not the name of a known encoding",
                advice: "iconv -l   # lists the names")
        }
        self.decoder = decoder
    }

    /// Whether text was returned that no checksum has confirmed yet. gzip has one, at its end, and
    /// damaged data may unpack to valid entries.
    var isUnconfirmed: Bool { gzip?.isDone == false }

    /// The next piece of text, which is never empty; nil at the end.
    package mutating func next() throws(CommandFailure) -> Bytes? {
        while !isAtEnd {
            let piece = try isAtStart ? start() : unpacked()
            isAtEnd = piece == nil
            do throws(TextDecoder.Invalid) {
                let text = try decoder.text(piece)
                if !text.isEmpty { return text }
            } catch {
                throw notText(line: error.line)
            }
        }
        return nil
    }

    /// Reads the start, in which the header of a table is searched.
    mutating func sample() throws(CommandFailure) -> Bytes {
        var start = Bytes()
        while start.count < CSVReader.startBytes, let more = try next() { start += more }
        // A zero byte is valid UTF-8, but would become part of a name.
        guard !start.prefix(while: { $0 != 0x0A && $0 != 0x0D }).contains(0) else {
            throw notText(line: 1)
        }
        return start
    }

    /// Reads enough to recognize gzip, because a pipe may return one byte at a time.
    private mutating func start() throws(CommandFailure) -> Bytes? {
        isAtStart = false
        var piece = Bytes()
        while piece.count < Self.gzipStart.count, let more = try source.read() { piece += more }
        guard piece.starts(with: Self.gzipStart) else { return piece }
        (gzip, packed) = (GzipDecoder(), piece[...])
        return try unpacked()
    }

    private mutating func unpacked() throws(CommandFailure) -> Bytes? {
        guard gzip != nil else { return try source.read() }
        var text = Bytes()
        while text.isEmpty {
            if packed.isEmpty {
                guard let more = try source.read() else {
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
        guard packed.first == Self.gzipStart[0] else {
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

    private func notText(line: Int) -> CommandFailure {
        var named = source
        named.options?.encoding = "NAME"
        let command =
            source.options == nil
            ? "iconv -f NAME -t UTF-8 \(source.operand) | \(source.command)"
            : "\(named.command) \(source.operand)"
        let encoding = source.options?.encoding ?? "UTF-8"
        return CommandFailure(
            Diagnosis(
                .error, "encoding_invalid",
                "line \(line) is not text in \(encoding)"
                    + (source.options == nil ? "" : "; name the input's encoding with --encoding"),
                advice: command + "   # such as WINDOWS-1252 or UTF-16; unpack an archive first, "
                    + "and save a workbook as CSV"), .dataWrong)
    }

    private func failed(_ fact: String, _ code: String = "input_damaged") -> CommandFailure {
        let advice = "ls -l \(source.operand)   # then copy or export it again"
        return CommandFailure(Diagnosis(.error, code, fact, advice: advice), .dataWrong)
    }
}
