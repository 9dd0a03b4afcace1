/// Reads the rows below the header of a table, without empty rows and repetitions of the header.
internal import Base

struct CSVBody {
    let header: CSVHeader
    /// The current row. Its memory is reused for later rows.
    var row = CSVRow()
    /// Whether an empty line precedes the current row.
    private(set) var isBelowGap = false
    var warnings = CSVWarnings()
    private let names: [Bytes]
    private let allowsQuotedRows: Bool
    private let removesSpaces: Bool
    private var splitter: CSVSplitter
    private var hasSeenGap = false

    /// - Parameter text: the start of the input, without a byte-order mark.
    init(_ text: Bytes, below header: CSVHeader, _ layout: CSVLayout) {
        self.header = header
        names = header.names.map { Bytes($0.utf8) }
        allowsQuotedRows = layout.hasQuotes == true
        // The values of entries are bytes, in which a space may matter.
        removesSpaces = !layout.shouldKeepSpaces && (header.isPadded || layout.keys != nil)
        splitter = CSVSplitter(
            separator: header.separator, hasQuotes: layout.hasQuotes ?? true,
            bytesMax: ImportEntry.textBytesMax)
        splitter.append(text)
    }

    mutating func append(_ bytes: Bytes) { splitter.append(bytes) }

    /// Moves to the next row. Returns false if more input is needed.
    mutating func advance(isAtEnd: Bool) throws(CSVMistake) -> Bool {
        while splitter.next(into: &row, isAtEnd: isAtEnd) {
            let line = row.line
            if line >= header.line { try checkQuotes() }
            if row.isBlank {
                hasSeenGap = line > header.line
            } else if line < header.line {
                guard line > 1 || !CSVSample.declaresSeparator(row) else { continue }
                warnings.add(.title, "line \(line) is above the table, and is not imported")
            } else if line > header.line, isHeader {
                warnings.add(.header, "line \(line) repeats the header and is not imported")
            } else if line > header.line {
                (isBelowGap, hasSeenGap) = (hasSeenGap, false)
                if removesSpaces { removeSpaces() }
                return true
            }
        }
        return false
    }

    private mutating func removeSpaces() {
        var hasRemoved = false
        for index in row.cells.indices where row.cells[index].hasStraySpace {
            row.cells[index].bytes = row.cells[index].trimmed
            hasRemoved = true
        }
        guard hasRemoved, !header.isPadded else { return }
        let line = row.line
        warnings.add(.spaces, "line \(line): the spaces around a cell are not imported")
    }

    private func checkQuotes() throws(CSVMistake) {
        let hasRows = row.containsRows(of: names.count, separator: header.separator)
        if let fault = row.fault {
            let mayBeBare = fault != .tooLong && (hasRows || header.separator == 0x09)
            throw CSVMistake(
                line: row.line, fact: fault.fact, remedy: mayBeBare ? .ignoreQuotes : .edit)
        }
        guard hasRows, !allowsQuotedRows else { return }
        throw CSVMistake(
            line: row.line,
            fact: "a quoted cell contains lines that resemble rows; give --quotes or --no-quotes",
            remedy: .chooseQuotes)
    }

    /// Files that were joined have several headers, and may have several byte-order marks. A single
    /// column may also contain its own name.
    private var isHeader: Bool {
        names.count > 1
            && row.cells.elementsEqual(names) { cell, name in
                cell.bytes.withUnsafeBytes { bytes in
                    let mark = CSVReader.byteOrderMark
                    let text = bytes.withoutSpaces
                    guard text.count == name.count + mark.count else {
                        return text.elementsEqual(name)
                    }
                    return text.first == mark[0] && text.elementsEqual(mark + name)
                }
            }
    }
}

/// The parts of a table that are not stored as written. The rows are the same without them.
package struct CSVWarnings: Sendable {
    /// The raw values are the codes of the messages.
    package enum Kind: String, Sendable {
        case title = "title_skipped"
        case header = "header_repeated"
        case sums = "sums_skipped"
        case footer = "footer_skipped"
        case spaces = "spaces_removed"
        case names = "columns_renamed"
    }

    /// At most one of each kind, whose fact describes the first occurrence.
    package private(set) var all: [(kind: Kind, fact: String, count: Int)] = []

    mutating func add(_ kind: Kind, _ fact: @autoclosure () -> String) {
        if let index = all.firstIndex(where: { $0.kind == kind }) {
            all[index].count += 1
        } else {
            all.append((kind, fact(), 1))
        }
    }
}

extension CSVRow.Cell {
    fileprivate var hasStraySpace: Bool { !isQuoted && (bytes.first == 0x20 || bytes.last == 0x20) }
}

extension CSVRow.Fault {
    fileprivate var fact: String {
        switch self {
        case .textAfterQuote:
            "text follows the closing quote of a cell; write a quote inside of quotes as \"\""
        case .unclosedQuote: "a quote is not closed; close it, or check that the file is complete"
        case .tooLong: "the row is too long for one entry; divide it"
        }
    }
}
