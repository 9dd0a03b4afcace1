/// The progress of `GET /v1/scan?stream=true`: which page is read next, and its lines of JSON.
///
/// The first page fixes the version of all others. A page is written in parts, so the memory
/// depends neither on the range nor on the escapes in a value. Entries and common prefixes are
/// written in the order of their keys. Therefore a cursor can continue after any line, and not only
/// after a page.
///
/// Writing many small entries takes as long as reading them, so the next page is read meanwhile.
/// If that read fails, it is repeated when its page is needed.
package import Base
package import Commands
internal import JSONBytes
internal import Raw
internal import Transactions

package struct ScanStream: PagedStream {
    package enum Step: Hashable, Sendable {
        /// Lines to send. The last one may continue in the next part.
        case part(Bytes)
        /// The request for the next page, whose outcome goes to `receive`.
        case read(CommandRequest)
        /// The next page is being read.
        case wait
        /// The last line of a complete scan, with its version and its count.
        case complete(Bytes)
        /// The last line of an interrupted scan, with its cursor.
        case interrupted(Bytes)
    }

    /// A value whose line has begun.
    private struct LongValue: Sendable {
        let isText: Bool
        /// The bytes in the page's arena that are not written yet.
        var rest: Range<Int>
        /// The text of a `value_json`. `rest` then refers to it, and not to the page.
        var embedded: Bytes?
    }

    private enum NextPage: Sendable {
        case unread
        /// It is being read, and the stream has nothing else to write.
        case awaited
        case readingAhead
        case read(VersionedPage)
        case failedAhead
    }

    /// The time for each page.
    package let timeout: Duration
    private let format: AnswerFormat
    private let partBytes: Int
    private var rule: ReadRule?
    /// Its range begins with `page`, or with the next page if there is none.
    private var cursor: ScanCursor
    private var page = VersionedPage()
    private var nextPage = NextPage.awaited
    private var nextEntry = 0
    private var nextPrefix = 0
    private var longValue: LongValue?
    private var hasLongValue = false
    private var hasLastPage = false
    private var isInterrupted = false
    /// The number of entries and common prefixes in the pages so far.
    private var count = 0

    /// nil if the request does not ask for a stream.
    /// - Parameter partBytes: at least 4, the size of the longest character.
    package init?(
        _ request: CommandRequest, timeout: Duration, partBytes: Int = Limits.scanPartBytes
    ) {
        guard case .versioned(.stream(let cursor)) = request.answer.lane else { return nil }
        self.cursor = cursor
        self.timeout = timeout
        self.partBytes = partBytes
        format = request.answer
        rule = request.rule
        rule?.dropDemands()
    }

    package mutating func receive(_ outcome: Outcome) {
        guard case .transaction(let read) = outcome, case .page(let page)? = read.results.first
        else { return invariant(false, "the outcome of a scan is a page") }
        cursor.version = read.version
        if isReadingAhead { nextPage = .read(page) } else { begin(page) }
    }

    package var isReadingAhead: Bool { if case .readingAhead = nextPage { true } else { false } }

    package mutating func readAhead() -> CommandRequest? {
        guard case .unread = nextPage, !isInterrupted, let rest = page.rest,
            let version = cursor.version, page.count >= Limits.entriesPerPage,
            page.contentBytes <= Limits.readAheadPageBytes,
            // An interrupted stream has to complete a long line, and no read may be open then.
            !hasLongValue
        else { return nil }
        nextPage = .readingAhead
        return request(for: rest, at: version)
    }

    package mutating func failAhead() { nextPage = .failedAhead }

    /// Makes the scan end with a cursor as soon as its current line is complete.
    package mutating func interrupt() { isInterrupted = true }

    /// Whether the parts so far end within a line.
    package var isWithinLine: Bool { longValue != nil }

    /// What follows the parts so far. The first page must have been received.
    package mutating func next() -> Step {
        guard let version = cursor.version else {
            invariant(false, "a stream begins with a page")
            return .interrupted([])
        }
        if let longValue { return .part(writePiece(of: longValue)) }
        if isPageWritten, hasLastPage {
            return .complete(
                Self.line {
                    $0.member("version", quoted: version.rawValue)
                    $0.member("count", count)
                })
        }
        if isPageWritten { dropPage() }
        if isInterrupted {
            let rest = cursor.continued(at: unwritten, version: version)
            return .interrupted(Self.line { $0.member("next_cursor", rest.text) })
        }
        guard isPageWritten else { return .part(writeLines(at: version)) }
        switch exchange(&nextPage, with: .awaited) {
        case .unread, .failedAhead: return .read(request(for: cursor.rest, at: version))
        case .awaited, .readingAhead: return .wait
        case .read(let page):
            begin(page)
            return next()
        }
    }

    // MARK: The position

    private func request(for range: KeyRange, at version: Timestamp) -> CommandRequest {
        let rest = cursor.continued(at: range, version: version)
        let scan = Transaction.Scan(rest.scan(limit: Limits.entriesPerPage))
        let read = Transaction(then: [.scan(scan)], asOf: .version(version), use: .page)
        var request = CommandRequest(commands: [.transaction(read)], answer: format)
        request.rule = rule
        return request
    }

    private mutating func begin(_ page: VersionedPage) {
        invariant(isPageWritten, "a page begins after the previous one is written")
        self.page = page
        nextPage = .unread
        hasLastPage = page.rest == nil
        hasLongValue = page.entries.contains { $0.value.count > partBytes }
        count += page.count
    }

    private var isPageWritten: Bool { nextEntry + nextPrefix == page.count }

    private mutating func dropPage() {
        if let rest = page.rest { cursor.rest = rest }
        page = VersionedPage()
        nextEntry = 0
        nextPrefix = 0
    }

    /// Whether the next line is a common prefix, and not an entry.
    private var isAtPrefix: Bool {
        guard nextPrefix < page.commonPrefixes.count else { return false }
        guard nextEntry < page.entries.count else { return true }
        let key = page.arena[page.entries[nextEntry].key]
        let isLess = page.commonPrefixes[nextPrefix].bytes.lexicographicallyPrecedes(key)
        return isLess != cursor.isReverse
    }

    /// The keys that have no line yet.
    private var unwritten: KeyRange {
        guard !isPageWritten else { return cursor.rest }
        let next =
            isAtPrefix
            ? KeyRange(prefix: page.commonPrefixes[nextPrefix])
            : KeyRange(only: Key(Bytes(page.arena[page.entries[nextEntry].key])))
        return cursor.rest.intersection(
            cursor.isReverse ? KeyRange(end: next.end) : KeyRange(start: next.start))
    }

    // MARK: Lines

    private static func line(_ writeMembers: (inout JSONWriter) -> Void) -> Bytes {
        var json = JSONWriter()
        json.beginObject()
        writeMembers(&json)
        json.endObject()
        json.endLine()
        return json.bytes
    }

    // Hot path: the loop runs once per entry.
    private mutating func writeLines(at version: Timestamp) -> Bytes {
        let page = page
        let writer = VersionedWriter(answer: format, version: version)
        var json = JSONWriter(reservingCapacity: min(page.byteCount * 2, partBytes + partBytes / 8))
        return page.arena.withUnsafeBytes { arena in
            while !isPageWritten, json.bytes.count < partBytes {
                if isAtPrefix {
                    json.writeLine(
                        commonPrefix: page.commonPrefixes[nextPrefix],
                        forcesBase64: format.forcesBase64)
                    nextPrefix += 1
                    continue
                }
                let entry = VersionedPage.EntryBytes(page.entries[nextEntry], in: arena)
                guard entry.value.count <= partBytes else { return beginLongLine(entry, &json) }
                writer.writeEntry(entry, keysOnly: cursor.isKeysOnly, to: &json)
                json.endLine()
                nextEntry += 1
            }
            return json.bytes
        }
    }

    private static let quote = UInt8(ascii: "\"")

    /// Writes the line of an entry up to the opening quote of its value.
    private mutating func beginLongLine(
        _ entry: VersionedPage.EntryBytes, _ json: inout JSONWriter
    ) -> Bytes {
        json.beginObject()
        json.twin("key", "key_base64", entry.key, alwaysBase64: format.forcesBase64)
        var embedded = Bytes()
        if format.encoding == .json, CompactJSON.withEmbeddable(entry.value, { embedded += $0 }) {
            longValue = LongValue(isText: false, rest: embedded.indices, embedded: embedded)
            json.name("value_json")
            return json.bytes
        }
        let isText = !format.forcesBase64 && TextScan.isUTF8(entry.value)
        longValue = LongValue(isText: isText, rest: page.entries[nextEntry].value)
        if isText { json.name("value") } else { json.name("value_base64") }
        return json.bytes + [Self.quote]
    }

    /// Writes the next piece of a long value, and after the last piece the end of its line.
    private mutating func writePiece(of value: LongValue) -> Bytes {
        let piece = value.rest.lowerBound..<endOfPiece(of: value)
        let unquoted = text(of: piece, in: value)
        guard piece.upperBound == value.rest.upperBound else {
            longValue?.rest = piece.upperBound..<value.rest.upperBound
            return unquoted
        }
        let entry = page.entries[nextEntry]
        longValue = nil
        nextEntry += 1
        let members = Self.line { json in
            json.member("version", quoted: entry.version.rawValue)
            if let expiresAt = entry.expiresAt { json.member("expires_at", expiresAt.rfc3339) }
        }
        let end = value.embedded == nil ? "\"," : ","
        return unquoted + Bytes(end.utf8) + members.dropFirst()
    }

    private func text(of piece: Range<Int>, in value: LongValue) -> Bytes {
        if let embedded = value.embedded { return Bytes(embedded[piece]) }
        var json = JSONWriter(reservingCapacity: piece.count * 3 / 2)
        page.arena.withUnsafeBytes { arena in
            let bytes = UnsafeRawBufferPointer(rebasing: arena[piece])
            if value.isText { json.string(bytes) } else { json.base64(bytes) }
        }
        return Bytes(json.bytes.dropFirst().dropLast())
    }

    /// A piece consists of whole characters, or of whole groups of three bytes for base64.
    private func endOfPiece(of value: LongValue) -> Int {
        guard value.rest.count > partBytes else { return value.rest.upperBound }
        guard value.isText else { return value.rest.lowerBound + partBytes / 3 * 3 }
        var end = value.rest.lowerBound + partBytes
        while UTF8.isContinuation(page.arena[end]) { end -= 1 }
        return end
    }
}

extension CommandRequest {
    /// Whether this is a page of a streamed scan or query.
    // Hot path: twice for every request for keys.
    package var isStreamed: Bool {
        switch answer.lane {
        case .versioned(.stream), .versioned(.queryStream): true
        default: false
        }
    }
}

extension Problem {
    package static let tooManyScanStreams = Problem(
        .overloaded,
        "This core of the node already streams \(Limits.scanStreamsPerCore) scans. Repeat the "
            + "request when one has ended, ask another node, or read pages: a scan without "
            + "stream=true, or a query with POST.",
        limit: Limits.scanStreamsPerCore)

    package static let streamOfStoppingNode = Problem(
        .notReady, "This node is stopping and begins no more streams. Ask another node.")
}
