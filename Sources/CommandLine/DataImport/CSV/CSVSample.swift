/// The first rows of a table as one separator divides them, and what their shape suggests.
///
/// The shape is used only if no name of a column identifies the header. A wrong guess must lose no
/// row silently, so the reader warns about each line that it skips.
internal import Base

package struct CSVSample {
    /// Where a row that has the wanted names stands in the table.
    enum Place {
        /// Only titles precede it.
        case first
        /// The lines above it have the shape of rows, but may be notes such as `date,2026-12-24`.
        case belowRows
        /// It is a row of data below the real header.
        case data
    }

    let separator: UInt8
    /// The rows that contain text, without a `sep=` line.
    let rows: [CSVRow]
    /// The input after these rows.
    private let rest: CSVSplitter

    private static let separators = Bytes(",;\t|".utf8)
    /// If several separators fit equally, the one that is rarer within cells wins.
    private static let separatorsByRarity = Bytes("\t;|,".utf8)
    /// The number of rows that are examined.
    private static let rowsMax = 100

    /// Returns a sample for each possible separator.
    static func all(in start: Bytes, _ layout: CSVLayout) -> [CSVSample] {
        let declared = declaredSeparator(in: start)
        return ((layout.separator ?? declared).map { [$0] } ?? separators).map { separator in
            var splitter = CSVSplitter(
                separator: separator, hasQuotes: layout.hasQuotes, bytesMax: start.count)
            splitter.append(start)
            var rows: [CSVRow] = []
            while rows.count < rowsMax, let row = splitter.next() ?? splitter.last() {
                if !row.isBlank, declared == nil || row.line > 1 { rows.append(row) }
            }
            if layout.hasRowNames {
                let width = commonest(rows.map(\.cells.count)).value
                let index = rows.prefix { $0.cells.count != width }.count - 1
                if index >= 0, rows[index].cells.count == width - 1 {
                    rows[index].cells.insert(CSVRow.Cell(), at: 0)
                }
            }
            return CSVSample(separator: separator, rows: rows, rest: splitter)
        }
    }

    /// Returns the sample whose separator divides most rows alike.
    static func likeliest(in start: Bytes, _ layout: CSVLayout) -> CSVSample? {
        func rank(_ sample: CSVSample) -> (Int, Int) {
            let divided = sample.rows.filter { $0.cells.count > 1 }
            let alike = commonest(divided.filter { $0.fault == nil }.map(\.cells.count))
            let hasColumns =
                2 * divided.count > sample.rows.count || sample.body.first?.isWide == true
            let rarity = separatorsByRarity.firstIndex(of: sample.separator) ?? 0
            return (hasColumns ? divided.count + alike.count : -divided.count, -rarity)
        }
        return all(in: start, layout).max { rank($0) < rank($1) }
    }

    /// The rows below the titles. A title is a comment, a row of at most half the usual width, or a
    /// narrow row above an empty line.
    var body: ArraySlice<CSVRow> {
        let width = Self.commonest(rows.filter { !$0.isComment }.map(\.width)).value
        let first = rows.indices.first { index in
            let row = rows[index]
            let isApart = index + 1 < rows.count && rows[index + 1].line > row.line + 1
            return row.width >= width || !(row.isComment || isApart || 2 * row.width <= width)
        }
        return rows[(first ?? 0)...]
    }

    /// Whether the first row of the body names the columns; nil if nothing tells.
    package var hasHeader: Bool? {
        body.first.flatMap { CSVFirstRow($0, above: body.dropFirst()).isHeader }
    }

    /// Whether the text is evidently a table, with only one reading. Any text has one column, and
    /// the lines of prose or code have varying numbers of separators.
    package var isOrdinary: Bool {
        guard body.count > 1, let width = body.first?.cells.count, !hasQuotedRows else {
            return false
        }
        let alike = body.dropFirst().count { $0.cells.count == width }
        return 2 * alike >= body.count && (width > 1 || (hasHeader == true && body == rows[...]))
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

    func place(ofLine line: Int) -> Place {
        let body = body
        let above = body.prefix { $0.line < line }
        guard let row = body.dropFirst(above.count).first, let last = above.last,
            last.cells.count == row.cells.count, last.lastLine + 1 == line
        else { return .first }
        let resemblesData = above.count > 1 || row.cells.contains(where: \.isNumeric)
        let isWide = row.width > 2 && above.allSatisfy { $0.width >= row.width }
        return resemblesData && isWide && hasHeader == true && isOrdinary ? .data : .belowRows
    }

    /// Whether it is TSV in which quotes may swallow rows.
    package var hasQuotedRows: Bool {
        guard separator == 0x09, let width = body.first?.cells.count, width > 1 else {
            return false
        }
        let later = sequence(state: rest) { $0.next() ?? $0.last() }
        return (body + later).contains { $0.containsRows(of: width, separator: separator) }
    }

    /// The most frequent value, and of several the greatest.
    private static func commonest(_ values: [Int]) -> (value: Int, count: Int) {
        let counts = Dictionary(values.map { ($0, 1) }, uniquingKeysWith: +)
        let best = counts.max { ($0.value, $0.key) < ($1.value, $1.key) }
        return (best?.key ?? 0, best?.value ?? 0)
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

    fileprivate var lastLine: Int { line + cells.flatMap(\.bytes).count { $0 == 0x0A } }
    fileprivate var isWide: Bool { cells.count > 1 && fault == nil }
    fileprivate var isComment: Bool { cells[0].bytes.starts(with: "# ".utf8) }
}
