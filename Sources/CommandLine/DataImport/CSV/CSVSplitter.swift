/// Splits CSV or TSV (RFC 4180) into rows, so that an import of any size needs the memory of one
/// row.
///
/// Lines may end with LF, CRLF or CR. A quotation mark is special only at the start of a cell, and
/// spaces around a quoted cell are dropped. An import splits its input several times, so the
/// splitter reuses the memory of earlier rows.
internal import Base

struct CSVRow: Hashable {
    struct Cell: Hashable {
        var bytes = Bytes()
        var isQuoted = false
    }

    enum Fault: Hashable {
        case textAfterQuote, unclosedQuote, tooLong
    }

    var cells: [Cell] = []
    /// The line on which the row begins, from 1.
    var line = 1
    var lastLine = 1
    /// The length of the row in the input.
    var byteCount = 0
    var fault: Fault?

    var isBlank: Bool { cells.allSatisfy(\.isBlank) }

    /// Whether several of its lines would be complete rows if quotes had no meaning.
    func containsRows(of width: Int, separator: UInt8) -> Bool {
        func isLineEnd(_ byte: UInt8) -> Bool { byte == 0x0A || byte == 0x0D }
        guard lastLine > line else { return false }
        let text = Bytes(cells.map(\.bytes).joined(separator: [separator]))
        let widths = text.split(whereSeparator: isLineEnd).map { line in
            line.count { $0 == separator } + 1
        }
        // Prose has commas, but hardly tabs.
        let complete = widths.count { $0 == width }
        return complete > 1 && (separator == 0x09 || complete == widths.count)
    }
}

extension CSVRow.Cell {
    var isBlank: Bool { bytes.allSatisfy { $0 == 0x20 || $0 == 0x09 } }

    /// The bytes without the spaces around them.
    var trimmed: Bytes { bytes.withUnsafeBytes { Bytes($0.withoutSpaces) } }
}

extension UnsafeRawBufferPointer {
    var withoutSpaces: Self {
        var (start, end) = (0, count)
        while start < end, self[start] == 0x20 { start += 1 }
        while start < end, self[end - 1] == 0x20 { end -= 1 }
        return Self(rebasing: self[start..<end])
    }
}

struct CSVSplitter {
    private enum State {
        /// Only spaces of the cell have been read.
        case start
        case plain
        case quoted
        /// After a quotation mark in a quoted cell, which ends the cell unless another follows.
        case quote
        /// In the spaces after a quoted cell.
        case closed
    }

    private let separator: UInt8
    private let hasQuotes: Bool
    private let bytesMax: Int
    private var chunk = Bytes()
    private var index = 0
    private var line = 1
    private var isAfterReturn = false

    private var state = State.start
    private var row = CSVRow(cells: [CSVRow.Cell()])
    /// The index of the current cell. Later cells of `row` are left from an earlier row.
    private var column = 0

    /// Spreadsheets have 16,384 columns. Each cell needs memory even if it is empty.
    private static let cellsMax = 65_536
    private static let quote = UInt8(ascii: "\"")

    /// - Parameter bytesMax: a longer row is returned incomplete, with a fault.
    init(separator: UInt8, hasQuotes: Bool, bytesMax: Int) {
        self.hasQuotes = hasQuotes
        self.separator = separator
        self.bytesMax = bytesMax
    }

    /// Adds input. Call it only after `next` has returned nil.
    mutating func append(_ bytes: Bytes) {
        precondition(index == chunk.count, "the last chunk was read to its end")
        chunk = bytes
        index = 0
    }

    /// Replaces `result` by the next row. Returns false if more input is needed.
    /// - Parameter isAtEnd: whether no input follows, so that a row needs no line break.
    mutating func next(into result: inout CSVRow, isAtEnd: Bool) -> Bool {
        let chunk = chunk
        if !chunk.withUnsafeBytes({ readRow(from: $0) }) {
            guard isAtEnd, row.byteCount > 0 else { return false }
            if state == .quoted { row.fault = .unclosedQuote }
        }
        row.cells.removeLast(row.cells.count - column - 1)
        swap(&row, &result)
        (row.line, row.lastLine, row.byteCount, row.fault) = (line, line, 0, nil)
        beginCell(0)
        return true
    }

    /// Returns false if the chunk ends before the row.
    private mutating func readRow(from chunk: UnsafeRawBufferPointer) -> Bool {
        while index < chunk.count {
            let byte = chunk[index]
            index += 1
            row.byteCount += 1
            let completesLineEnd = byte == 0x0A && isAfterReturn
            isAfterReturn = byte == 0x0D
            let isLineEnd = byte == 0x0D || byte == 0x0A
            if isLineEnd, !completesLineEnd { line += 1 }
            if state == .quoted {
                row.lastLine = line
                if byte == Self.quote {
                    state = .quote
                } else if isLineEnd {
                    row.cells[column].bytes.append(byte)
                } else {
                    appendText(of: chunk, upTo: Self.quote)
                }
            } else if completesLineEnd {
                row.byteCount = 0
            } else if isLineEnd {
                return true
            } else {
                readOutsideQuotes(byte, of: chunk)
            }
            if row.byteCount > bytesMax || column >= Self.cellsMax {
                row.fault = state == .quoted ? .unclosedQuote : .tooLong
                return true
            }
        }
        return false
    }

    private mutating func readOutsideQuotes(_ byte: UInt8, of chunk: UnsafeRawBufferPointer) {
        switch (state, byte) {
        case (_, separator): beginCell(column + 1)
        case (.start, Self.quote) where hasQuotes:
            row.cells[column].bytes.removeAll(keepingCapacity: true)
            row.cells[column].isQuoted = true
            state = .quoted
        case (.quote, Self.quote):
            row.cells[column].bytes.append(byte)
            state = .quoted
        case (.quote, 0x20), (.closed, 0x20): state = .closed
        case (.start, 0x20): row.cells[column].bytes.append(byte)
        default:
            if state == .quote || state == .closed { row.fault = .textAfterQuote }
            appendText(of: chunk, upTo: separator)
            state = .plain
        }
    }

    /// Adds the last byte and the following ones of its line at once, so that the cell grows once.
    private mutating func appendText(of chunk: UnsafeRawBufferPointer, upTo stop: UInt8) {
        let limit = min(chunk.count, index + max(0, bytesMax - row.byteCount))
        var end = index
        while end < limit, chunk[end] != stop, chunk[end] != 0x0A, chunk[end] != 0x0D { end += 1 }
        let text = UnsafeRawBufferPointer(rebasing: chunk[(index - 1)..<end])
        row.cells[column].bytes.append(contentsOf: text.assumingMemoryBound(to: UInt8.self))
        row.byteCount += end - index
        index = end
    }

    private mutating func beginCell(_ index: Int) {
        (column, state) = (index, .start)
        guard index < row.cells.count else { return row.cells.append(CSVRow.Cell()) }
        row.cells[index].bytes.removeAll(keepingCapacity: true)
        row.cells[index].isQuoted = false
    }
}
