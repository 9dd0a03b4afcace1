/// Splits CSV or TSV (RFC 4180) into rows, so that an import of any size needs the memory of one
/// row.
///
/// Lines may end with LF, CRLF or CR. A quotation mark is special only at the start of a cell, and
/// spaces around a quoted cell are dropped. The splitter works on bytes, because UTF-8 and
/// Windows-1252 agree on all special characters.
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
    var line: Int
    var fault: Fault?

    var isBlank: Bool { cells.allSatisfy(\.isBlank) }

    /// Whether several of its lines would be complete rows if quotes had no meaning.
    func containsRows(of width: Int, separator: UInt8) -> Bool {
        func isLineEnd(_ byte: UInt8) -> Bool { byte == 0x0A || byte == 0x0D }
        guard cells.contains(where: { $0.isQuoted && $0.bytes.contains(where: isLineEnd) }) else {
            return false
        }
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
    var trimmed: Bytes {
        var rest = bytes.drop { $0 == 0x20 }
        while rest.last == 0x20 { rest.removeLast() }
        return Bytes(rest)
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
    private var row = CSVRow(line: 1)
    private var rowBytes = 0
    private var cell = CSVRow.Cell()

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

    /// The next row; nil if more input is needed.
    mutating func next() -> CSVRow? {
        while index < chunk.count {
            let byte = chunk[index]
            index += 1
            rowBytes += 1
            let completesLineEnd = byte == 0x0A && isAfterReturn
            isAfterReturn = byte == 0x0D
            let isLineEnd = byte == 0x0D || byte == 0x0A
            if isLineEnd, !completesLineEnd { line += 1 }
            if state == .quoted {
                if byte == Self.quote { state = .quote } else { cell.bytes.append(byte) }
            } else if completesLineEnd {
                rowBytes = 0
            } else if isLineEnd {
                return finishRow()
            } else {
                readOutsideQuotes(byte)
            }
            if rowBytes > bytesMax || row.cells.count >= Self.cellsMax {
                row.fault = state == .quoted ? .unclosedQuote : .tooLong
                return finishRow()
            }
        }
        return nil
    }

    /// The row at the end of the input, which no line break has ended; nil if there is none.
    mutating func last() -> CSVRow? {
        guard rowBytes > 0 else { return nil }
        if state == .quoted { row.fault = .unclosedQuote }
        return finishRow()
    }

    private mutating func readOutsideQuotes(_ byte: UInt8) {
        switch (state, byte) {
        case (_, separator): finishCell()
        case (.start, Self.quote) where hasQuotes:
            cell = CSVRow.Cell(isQuoted: true)
            state = .quoted
        case (.quote, Self.quote):
            cell.bytes.append(byte)
            state = .quoted
        case (.quote, 0x20), (.closed, 0x20): state = .closed
        case (.start, 0x20): cell.bytes.append(byte)
        default:
            if cell.isQuoted { row.fault = .textAfterQuote }
            appendPlainText()
            state = .plain
        }
    }

    /// Adds the last byte and the following ones of its cell at once, so that the cell grows once.
    private mutating func appendPlainText() {
        let (start, separator) = (index - 1, separator)
        let allowed = chunk[index...].prefix(max(0, bytesMax - rowBytes))
        index = allowed.prefix { $0 != separator && $0 != 0x0A && $0 != 0x0D }.endIndex
        rowBytes += index - start - 1
        cell.bytes += chunk[start..<index]
    }

    private mutating func finishCell() {
        row.cells.append(cell)
        cell = CSVRow.Cell()
        state = .start
    }

    private mutating func finishRow() -> CSVRow {
        finishCell()
        defer { (row, rowBytes) = (CSVRow(line: line), 0) }
        return row
    }
}
