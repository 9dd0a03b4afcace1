/// The first rows of a table as one separator divides them, and what their shape suggests.
///
/// A wrong guess must lose no row. So only evident titles are skipped, and the reader refuses a
/// table in which another line may be the header.
internal import Base

package struct CSVSample {
    let separator: UInt8
    /// The rows that contain text, without a `sep=` line.
    let rows: [CSVRow]
    /// Whether the user has named the line of the header, with which `rows` then begin.
    private let beginsWithHeader: Bool

    private static let separators = Bytes(",;\t|".utf8)
    /// If several separators fit equally, the one that is rarer within cells wins.
    private static let separatorsByRarity = Bytes("\t;|,".utf8)
    /// The number of rows that are examined, apart from leading comments.
    private static let rowsMax = 100

    /// Returns a sample for each possible separator.
    static func all(in start: Bytes, _ layout: CSVLayout) -> [CSVSample] {
        let declared = declaredSeparator(in: start)
        return ((layout.separator ?? declared).map { [$0] } ?? separators).map { separator in
            var splitter = CSVSplitter(
                separator: separator, hasQuotes: layout.hasQuotes ?? true, bytesMax: start.count)
            splitter.append(start)
            let firstLine = layout.headerLine ?? (declared == nil ? 1 : 2)
            var (rows, row, comments) = ([CSVRow](), CSVRow(), 0)
            while rows.count < comments + rowsMax, splitter.next(into: &row, isAtEnd: true) {
                guard !row.isBlank, row.line >= firstLine else { continue }
                if comments == rows.count, row.isComment { comments += 1 }
                rows.append(row)
            }
            if layout.hasRowNames {
                let width = commonest(rows.map(\.cells.count)).value
                let index = rows.prefix { $0.cells.count != width }.count - 1
                if index >= 0, rows[index].cells.count == width - 1 {
                    rows[index].cells.insert(CSVRow.Cell(), at: 0)
                }
            }
            return CSVSample(
                separator: separator, rows: rows, beginsWithHeader: layout.headerLine != nil)
        }
    }

    /// Returns the sample whose separator divides most rows alike.
    static func likeliest(in start: Bytes, _ layout: CSVLayout) -> CSVSample? {
        func rank(_ sample: CSVSample) -> (Int, Int) {
            let rows = sample.unmarkedRows
            let divided = rows.filter { $0.cells.count > 1 }
            let alike = commonest(divided.filter { $0.fault == nil }.map(\.cells.count))
            let hasColumns =
                2 * divided.count > rows.count
                || (sample.body.first?.isWide == true && !divided.isEmpty)
            let rarity = separatorsByRarity.firstIndex(of: sample.separator) ?? 0
            return (hasColumns ? divided.count + alike.count : -divided.count, -rarity)
        }
        return all(in: start, layout).max { rank($0) < rank($1) }
    }

    /// The rows from the first one that is neither a comment nor a label with its value.
    private var unmarkedRows: ArraySlice<CSVRow> {
        rows[(rows.firstIndex { !$0.isComment && !$0.isLabelled } ?? 0)...]
    }

    /// The rows below the evident titles. Those are comments, labels with a value, rows of at most
    /// half the usual width, and rows of an unusual width above an empty line.
    var body: ArraySlice<CSVRow> {
        guard !beginsWithHeader else { return rows[...] }
        let width = Self.commonest(unmarkedRows.map(\.width)).value
        let count = Self.commonest(unmarkedRows.map(\.cells.count)).value
        let unusual = rows.prefix {
            $0.isComment || $0.isLabelled || $0.width < width || $0.cells.count > count
        }
        let apart = rows.indices.prefix(unusual.count + 1).last(where: isBelowGap) ?? 0
        let first = rows[apart...].firstIndex {
            !$0.isComment && !$0.isLabelled && 2 * $0.width > width
        }
        guard let first, first > 0 else { return rows[...] }
        // The header itself may resemble a title, as `# x,y` does.
        let above = rows[first - 1]
        let mayBeHeader = above.cells.count >= count && 2 * above.width > width
        guard mayBeHeader, isHeader(first) != true else { return rows[first...] }
        return rows[(above.isComment || isHeader(first) == false ? first - 1 : first)...]
    }

    /// Whether the first row of the body names the columns; nil if nothing tells.
    package var hasHeader: Bool? { rows.isEmpty ? nil : isHeader(body.startIndex) }

    /// Whether the first row cannot be a header: each of its words is a value in other rows too.
    package var beginsWithData: Bool {
        let body = body
        guard hasHeader == false, rows[..<body.startIndex].allSatisfy(\.isRemark) else {
            return false
        }
        return rows[body.startIndex].cells.enumerated().allSatisfy { column, cell in
            cell.isBlank || cell.isNumeric || body.dropFirst().cells(in: column).contains(cell)
        }
    }

    /// Whether the lines above the body have numbers at their start, as another table would.
    var hasTableAsTitle: Bool {
        rows[..<body.startIndex].count { !$0.isComment && $0.cells[0].isNumeric } > 1
    }

    /// A later row of the body that may be the header, because it has words above the numbers.
    var secondHeader: CSVRow? {
        let body = body
        let index = body.indices.dropFirst().first { index in
            let row = rows[index]
            let isPlaced = index == body.startIndex + 1 || isBelowGap(index) || row.hasColumnWord
            return isPlaced && row.cells != body.first?.cells
                && row.hasWords(aboveNumbersIn: body[(index + 1)...])
        }
        return index.map { rows[$0] }
    }

    private func isHeader(_ index: Int) -> Bool? {
        CSVFirstRow(rows[index], above: rows[(index + 1)...]).isHeader
    }

    private func isBelowGap(_ index: Int) -> Bool {
        index > 0 && rows[index].line > rows[index - 1].lastLine + 1
    }

    /// Whether the rows have one cell more than the header. Its first name may be missing, but each
    /// row may also have a decimal comma, so only the user can decide.
    var hasShortHeader: Bool {
        Self.beginsWithShortRow(body) || (mayHaveSingleName && hasHeader == false)
    }

    /// Whether the only title may be a short header: one name above rows of two cells.
    var mayHaveSingleName: Bool {
        body.startIndex == 1 && rows[0].cells.count == 1 && !rows[0].isComment
            && Self.beginsWithShortRow(rows[...]) && hasHeader != true
    }

    private static func beginsWithShortRow(_ rows: ArraySlice<CSVRow>) -> Bool {
        guard let count = rows.first?.cells.count else { return false }
        // The sample may end within its last row.
        let later = rows.dropFirst().dropLast(rows.count > 3 ? 1 : 0)
        return later.allSatisfy { $0.cells.count == count + 1 }
            && later.contains { $0.width > count }
    }

    /// The most frequent value, and of several the greatest.
    private static func commonest(_ values: [Int]) -> (value: Int, count: Int) {
        let counts = Dictionary(values.map { ($0, 1) }, uniquingKeysWith: +)
        let best = counts.max { ($0.value, $0.key) < ($1.value, $1.key) }
        return (best?.key ?? 0, best?.value ?? 0)
    }

    static func declaresSeparator(_ row: CSVRow) -> Bool {
        declaredSeparator(in: row.cells[0].bytes + separators) != nil
    }

    /// Reads Excel's first line `sep=;`, which may be in quotes.
    private static func declaredSeparator(in start: Bytes) -> UInt8? {
        let line = start.prefix { $0 != 0x0A && $0 != 0x0D }.filter { $0 != UInt8(ascii: "\"") }
        let word = String(decoding: line.prefix(4), as: UTF8.self).lowercased()
        return word == "sep=" && line.count > 4 && line[4] < 0x80 ? line[4] : nil
    }
}

extension CSVRow {
    /// The number of cells up to the last one with text.
    var width: Int { cells.lastIndex { !$0.isBlank }.map { $0 + 1 } ?? 0 }

    /// Whether it is a fence of Markdown, or a comment that cannot be a value such as `#ff0000`.
    var isRemark: Bool {
        guard isComment else { return cells.count == 1 && cells[0].bytes.starts(with: "```".utf8) }
        return cells[0].bytes.count == 1 || cells[0].bytes[1] == 0x20
    }

    /// Whether it is a label with its value, such as `Account:,Main`.
    var isLabelled: Bool {
        func isLabel(_ cell: Cell) -> Bool { cell.bytes.last == UInt8(ascii: ":") }
        return isLabel(cells[0]) && !cells.dropFirst().contains(where: isLabel)
    }

    fileprivate var isWide: Bool { cells.count > 1 && fault == nil }

    /// A first column may be called `#`.
    fileprivate var isComment: Bool {
        cells[0].bytes.first == UInt8(ascii: "#") && (cells[0].bytes.count > 1 || width == 1)
    }
}

extension Collection<CSVRow> {
    /// The cells of a column that have text.
    func cells(in column: Int) -> [CSVRow.Cell] {
        compactMap { $0.cells.dropFirst(column).first }.filter { !$0.isBlank }
    }
}
