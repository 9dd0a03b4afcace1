/// Splits JSON input into its documents, so that an import of any size needs the memory of one
/// entry.
///
/// Documents may follow each other on lines or without any separator, be the elements of an array,
/// or be indented. The entries of a page (`{"entries":[…],"next_cursor":"…"}`) are returned one by
/// one, and then the page itself with an empty list. The splitter reads only brackets, strings and
/// commas, because the JSON parser checks each document. An invalid byte ends the document, so that
/// the parser reports the position of the mistake.
internal import Terminal

package struct DocumentSplitter {
    package struct Document: Hashable, Sendable {
        package var text: [UInt8]
        /// The line on which it begins, from 1.
        package var line: Int
    }

    /// The brackets that are open around the next document.
    private enum Frame {
        case array(line: Int)
        /// A page whose entries are being read, with its text so far.
        case page(Document)
    }

    private let bytesMax: Int
    /// The name of a page's list, with its quotes; empty if the input has no pages.
    private var entriesName = [UInt8]("\"entries\"".utf8)
    private var canNestPages = true
    private var chunk: [UInt8] = []
    private var index = 0
    private var line = 1
    private var frames: [Frame] = []

    /// The document that is being read; nil between documents.
    private var document: Document?
    /// The open brackets in this document.
    private var depth = 0
    private var isInString = false
    private var isEscaped = false
    /// The last byte outside of strings that is not white space, such as the closing quotation mark
    /// of a string.
    private var previous: UInt8 = 0
    /// The position in the document where the name of the current top-level member begins.
    private var nameStart: Int?
    /// Whether the last name was `entriesName`.
    private var isNamedEntries = false

    private static let framesMax = 16

    /// - Parameter bytesMax: a longer document is returned incomplete.
    package init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// Splits records, whose members may have any name.
    /// - Parameter list: the member of the pages that has the records; nil without pages.
    package init(bytesMax: Int, recordsIn list: String?) {
        self.bytesMax = bytesMax
        entriesName = list.map { [UInt8](JSONObject.quoted($0).utf8) } ?? []
        canNestPages = false
    }

    /// Whether the last document is in the list of a page.
    package var isInPage: Bool { frames.contains { if case .page = $0 { true } else { false } } }

    /// Adds input. Call it only after `next` has returned nil.
    package mutating func append(_ bytes: [UInt8]) {
        precondition(index == chunk.count, "the last chunk was read to its end")
        chunk = bytes
        index = 0
    }

    /// The line on which the current document or array begins; nil between documents. At the end of
    /// the input, that document or array is incomplete.
    package var unfinished: Int? {
        if let document { return document.line }
        return switch frames.last {
        case .array(let line): line
        case .page(let page): page.line
        case nil: nil
        }
    }

    /// The next document; nil if more input is needed.
    package mutating func next() -> Document? {
        while index < chunk.count {
            if document == nil { readBetween() }
            if document != nil, let finished = readDocument() { return finished }
        }
        return nil
    }

    /// The word at the end of the input, which no line break has ended; nil if there is none.
    package mutating func last() -> Document? { depth == 0 && !isInString ? finish() : nil }

    /// Skips the separators between two documents and begins the next one.
    private mutating func readBetween() {
        while index < chunk.count, document == nil {
            let byte = chunk[index]
            switch byte {
            case 0x0A: line += 1
            // Commas separate elements. Concatenated files can contain a byte-order mark here.
            case 0x20, 0x09, 0x0D, UInt8(ascii: ","), 0xEF, 0xBB, 0xBF: break
            case UInt8(ascii: "[") where frames.count < Self.framesMax:
                frames.append(.array(line: line))
            case UInt8(ascii: "]") where !frames.isEmpty:
                guard case .page(let page)? = frames.popLast() else { break }
                document = page
                document?.text.append(byte)
                (depth, previous) = (1, byte)
            default:
                document = Document(text: [], line: line)
                (depth, previous) = (0, UInt8(ascii: ","))
                return
            }
            index += 1
        }
    }

    /// Reads until the end of the document or of the chunk, or until an invalid byte. Nil if the
    /// document is incomplete, or if its entries are returned first.
    private mutating func readDocument() -> Document? {
        let start = index
        while index < chunk.count {
            let byte = chunk[index]
            if isInString {
                // A string cannot contain a line break, so its closing quotation mark is missing.
                guard byte != 0x0A else { return finish(from: start) }
                index += 1
                if readString(byte) { checkName(from: start) }
                continue
            }
            index += 1
            switch byte {
            case 0x0A:
                line += 1
                // An invalid word ends with its line.
                if depth == 0 { return finish(from: start) }
            case 0x20, 0x09, 0x0D: break
            case UInt8(ascii: "\""):
                guard mayBeginValue else { return finish(from: start) }
                isInString = true
                let isName = depth == 1 && previous != UInt8(ascii: ":")
                nameStart = isName ? position(from: start) - 1 : nil
                if isName { isNamedEntries = false }
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                guard mayBeginValue else { return finish(from: start) }
                if byte == UInt8(ascii: "["), depth == 1, isNamedEntries,
                    frames.count < Self.framesMax, canNestPages || !isInPage
                {
                    if let page = finish(from: start) { frames.append(.page(page)) }
                    return nil
                }
                depth += 1
                previous = byte
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                depth -= 1
                previous = byte
                if depth <= 0 { return finish(from: start) }
            default: previous = byte
            }
        }
        document?.text += chunk[start...]
        return document.map { $0.text.count > bytesMax } == true ? finish() : nil
    }

    /// Whether a string or a bracket may follow: after an opening bracket, a comma or a colon.
    private var mayBeginValue: Bool { "{[,:".utf8.contains(previous) }

    /// The size of the document so far, including the part from `start` on that is not in its text
    /// yet.
    private func position(from start: Int) -> Int {
        (document?.text.count ?? 0) + index - start
    }

    /// Reads a byte of a string, and skips the following ones without special meaning. True at the
    /// closing quotation mark.
    private mutating func readString(_ byte: UInt8) -> Bool {
        if isEscaped {
            isEscaped = false
        } else if byte == UInt8(ascii: "\"") {
            isInString = false
            previous = byte
            return true
        } else if byte == UInt8(ascii: "\\") {
            isEscaped = true
            return false
        }
        while index < chunk.count, chunk[index] != UInt8(ascii: "\""),
            chunk[index] != UInt8(ascii: "\\"), chunk[index] != 0x0A
        { index += 1 }
        return false
    }

    /// Records whether the string that has just ended is the name of a page's list.
    private mutating func checkName(from start: Int) {
        guard let nameStart, position(from: start) - nameStart == entriesName.count else {
            return
        }
        let end = chunk[start..<index].suffix(entriesName.count)
        let beginning = document?.text.suffix(entriesName.count - end.count) ?? ArraySlice()
        isNamedEntries = entriesName.elementsEqual(beginning + end)
    }

    private mutating func finish(from start: Int? = nil) -> Document? {
        defer {
            document = nil
            depth = 0
            (isInString, isEscaped, isNamedEntries, nameStart) = (false, false, false, nil)
        }
        if let start { document?.text += chunk[start..<index] }
        return document
    }
}
