/// Parses the requests of an HTTP/1.1 connection (RFC 9112): the head, the framing of the body and
/// the start of the next request.
///
/// A general decoder returns each header field as two strings, but this server uses one or two
/// fields of a request; that took a sixth of the time of a small GET. The parser is strict wherever
/// two parsers could interpret the same bytes differently, because request smuggling relies on
/// that: a line ends in CRLF only, no white space precedes a colon, lines are not folded, and CRLF
/// follows each chunk. `HTTP1Head` interprets the head, and the session acts on it.
internal import API
internal import Base
private import Glibc

struct HTTP1Parser: Sendable {
    enum Part {
        /// A complete header section.
        case head(HTTP1Head)
        /// Bytes of the body, valid as long as the input.
        case body(UnsafeRawBufferPointer)
        /// The request is complete.
        case end
    }

    enum Failure: Error, Hashable {
        case targetTooLong
        case headersTooLarge
        case bodyTooLarge(Int)
        case versionNotSupported
        /// A sentence that describes the error.
        case malformed(String)
    }

    private enum State {
        case requestLine
        case fields
        case headEnded
        /// The remaining bytes of the body.
        case body(Int)
        case chunkSize
        /// The remaining bytes of the chunk.
        case chunk(Int)
        case chunkEnd
        case trailers
        case requestEnded
    }

    /// Maximum size of the request line. It allows for a target above the limit, so that this error
    /// gets its own response.
    private static let requestLineBytesMax = Limits.headerBytes + Limits.targetBytes
    /// Maximum size of a chunk's line with its extensions, and of all extensions of a body.
    /// Extensions are ignored, so large ones only serve to keep a server busy.
    private static let chunkLineBytesMax = 1024
    private static let extensionBytesMax = 16 << 10

    private var state = State.requestLine
    private var head = HTTP1Head()
    private var credentials = CredentialReader()
    /// The start of a line that is not complete.
    private var partial: Bytes = []
    /// Size of the fields in the current section.
    private var fieldBytes = 0
    private var fieldCount = 0
    private var extensionBytes = 0

    /// Size of the last complete head: its target and its fields.
    var headBytes: Int { head.target.count + fieldBytes }

    /// Size of the incomplete head so far.
    var partBytes: Int {
        if case .fields = state { headBytes + partial.count } else { partial.count }
    }

    /// Whether a head has started and is not complete.
    var isInHead: Bool {
        switch state {
        case .requestLine: !partial.isEmpty
        case .fields: true
        default: false
        }
    }

    /// Takes the next part from the front of `input`. Returns nil if all input was taken and more
    /// is needed. After a failure nothing more can be read, because the start of the next request
    /// is unknown.
    // Hot path: every request.
    mutating func next(_ input: inout UnsafeRawBufferPointer) throws(Failure) -> Part? {
        while true {
            switch state {
            case .requestLine, .fields, .chunkSize, .chunkEnd, .trailers:
                guard try readLine(&input) else { return nil }
            case .headEnded:
                state = head.isChunked ? .chunkSize : .body(head.contentLength ?? 0)
                if case .body(0) = state { state = .requestEnded }
                return .head(head)
            case .body(let remaining):
                guard let bytes = take(&input, remaining) else { return nil }
                let rest = remaining - bytes.count
                state = rest == 0 ? .requestEnded : .body(rest)
                return .body(bytes)
            case .chunk(let remaining):
                guard let bytes = take(&input, remaining) else { return nil }
                let rest = remaining - bytes.count
                state = rest == 0 ? .chunkEnd : .chunk(rest)
                return .body(bytes)
            case .requestEnded:
                state = .requestLine
                // An idle connection keeps no data of its last request.
                head = HTTP1Head()
                return .end
            }
        }
    }

    private func take(
        _ input: inout UnsafeRawBufferPointer, _ limit: Int
    ) -> UnsafeRawBufferPointer? {
        guard !input.isEmpty else { return nil }
        let count = min(limit, input.count)
        defer { input = UnsafeRawBufferPointer(rebasing: input[count...]) }
        return UnsafeRawBufferPointer(rebasing: input[..<count])
    }

    // MARK: Lines

    /// Reads one line from the front of `input`; returns false if the line is not complete.
    private mutating func readLine(_ input: inout UnsafeRawBufferPointer) throws(Failure) -> Bool {
        guard let start = input.baseAddress, !input.isEmpty else { return false }
        let found = memchr(start, Int32(UInt8(ascii: "\n")), input.count)
        let count = found.map { start.distance(to: $0) } ?? input.count
        guard partial.count + count <= lineLimit else { throw tooLong(input[..<count]) }
        let piece = UnsafeRawBufferPointer(rebasing: input[..<count])
        input = UnsafeRawBufferPointer(rebasing: input[min(count + 1, input.count)...])
        guard found != nil else {
            partial.append(contentsOf: piece)
            return false
        }
        guard !partial.isEmpty else {
            try endLine(piece)
            return true
        }
        let line = partial + piece
        partial.removeAll(keepingCapacity: false)
        // Typed throws do not pass through `withUnsafeBytes`.
        try line.withUnsafeBytes { line -> Result<Void, Failure> in
            do throws(Failure) {
                return .success(try endLine(line))
            } catch {
                return .failure(error)
            }
        }.get()
        return true
    }

    private mutating func endLine(_ line: UnsafeRawBufferPointer) throws(Failure) {
        guard line.last == UInt8(ascii: "\r") else {
            // An empty line before a request is ignored (RFC 9112 §2.2).
            if line.isEmpty, case .requestLine = state { return }
            throw .malformed("A line of the request does not end in CRLF.")
        }
        let text = UnsafeRawBufferPointer(rebasing: line.dropLast())
        switch state {
        case .requestLine: if !text.isEmpty { try beginHead(text) }
        case .fields: try takeField(text)
        case .chunkSize: try beginChunk(text)
        case .chunkEnd:
            guard text.isEmpty else { throw Self.chunkTooLong }
            state = .chunkSize
        case .trailers: try takeTrailer(text)
        case .headEnded, .body, .chunk, .requestEnded:
            invariant(false, "no line is read here")
        }
    }

    private static let chunkTooLong = Failure.malformed("A chunk is longer than its size says.")

    private var lineLimit: Int {
        switch state {
        case .requestLine: Self.requestLineBytesMax
        case .chunkSize: Self.chunkLineBytesMax
        case .chunkEnd: 1
        default: Limits.headerBytes
        }
    }

    private func tooLong(_ rest: Slice<UnsafeRawBufferPointer>) -> Failure {
        let space = UInt8(ascii: " ")
        switch state {
        case .requestLine:
            // The length of the target is unknown because its end has not arrived.
            return partial.contains(space) || rest.contains(space)
                ? .targetTooLong
                : .malformed("The first line has no space: a method, a target and a version.")
        case .chunkSize: return .malformed("The line with a chunk's size is too long.")
        case .chunkEnd: return Self.chunkTooLong
        default: return .headersTooLarge
        }
    }

    // MARK: Sections

    private mutating func beginHead(_ line: UnsafeRawBufferPointer) throws(Failure) {
        head = try HTTP1Head(requestLine: line)
        fieldBytes = 0
        fieldCount = 0
        extensionBytes = 0
        state = .fields
    }

    private mutating func takeField(_ line: UnsafeRawBufferPointer) throws(Failure) {
        guard !line.isEmpty else {
            state = .headEnded
            return
        }
        try count(line)
        let (name, value) = try HTTP1Grammar.field(line)
        guard let field = WireField.recognise(name) else { return }
        guard case .authorization = field else { return head.take(field, value) }
        head.credential = credentials.read(
            UnsafeRawBufferPointer(value), after: head.credential, into: &head.headers)
    }

    private mutating func count(_ line: UnsafeRawBufferPointer) throws(Failure) {
        fieldBytes += line.count
        fieldCount += 1
        guard fieldBytes <= Limits.headerBytes, fieldCount <= Limits.headerFields else {
            throw .headersTooLarge
        }
    }

    private mutating func beginChunk(_ line: UnsafeRawBufferPointer) throws(Failure) {
        let (size, digits) = try HTTP1Grammar.chunkSize(line)
        extensionBytes += line.count - digits
        guard extensionBytes <= Self.extensionBytesMax else {
            throw .malformed("The extensions of the chunks are too long.")
        }
        guard size <= Limits.bodyBytes || head.isBodyStreamed else { throw .bodyTooLarge(size) }
        fieldBytes = 0
        fieldCount = 0
        state = size == 0 ? .trailers : .chunk(size)
    }

    /// Checks a trailer; its content is not used. A trailer with framing fields is refused, because
    /// another parser of the same bytes may use it.
    private mutating func takeTrailer(_ line: UnsafeRawBufferPointer) throws(Failure) {
        guard !line.isEmpty else {
            state = .requestEnded
            return
        }
        try count(line)
        let field = try HTTP1Grammar.field(line)
        switch WireField.recognise(field.name) {
        case .contentLength, .transferEncoding:
            throw .malformed("A trailer says how the request is framed.")
        default: break
        }
    }
}
