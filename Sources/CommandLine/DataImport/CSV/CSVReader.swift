/// Reads the entries of a CSV or TSV file in pieces, as spreadsheets save it.
///
/// A row with two readings is a mistake. What is read in one way but may surprise, such as a
/// skipped title, becomes a warning.
package import Base
internal import Terminal

package struct CSVReader {
    package struct Warning: Hashable, Sendable {
        /// The raw values are the codes of the messages.
        package enum Kind: String, Sendable {
            case title = "title_skipped"
            case columns = "columns_ignored"
            case encoding = "encoding_assumed"
            case header = "header_repeated"
            case spaces = "spaces_kept"
            case names = "columns_renamed"
            case doubtfulHeader = "header_assumed"
            case quotedRows = "rows_in_quotes"
            case bareQuotes = "quotes_kept"
            case keyless = "rows_skipped"
            case empty = "empty_rows_skipped"
            case total = "total_imported"
        }

        package var kind: Kind
        /// Describes the first occurrence.
        package var fact: String
        package var count = 1
    }

    private enum Encoding {
        case undecided, utf8, windows1252
    }

    /// At most one of each kind.
    package private(set) var warnings: [Warning] = []
    let headerPlace: CSVSample.Place
    private let header: CSVHeader
    private let hasShortHeader: Bool
    private let layout: CSVLayout
    private var columns: CSVColumns
    private var splitter: CSVSplitter
    private var encoding: Encoding
    /// The encoding that the input may have instead, if it is read as Windows-1252.
    package private(set) var otherEncoding: String?
    /// The row of the last entry, with at least a cell for each of `members`.
    package private(set) var cells: [Bytes] = []
    /// If false, the values of whole rows stay empty, for a caller that makes them from `cells`.
    package var shouldMakeObjects = true

    /// The amount of input in which the header is searched.
    package static let startBytes = 256 << 10
    /// The number of names, and of characters of a cell, that a message shows.
    private static let shownMax = (names: 12, characters: 40)
    /// The labels that spreadsheets give to a row of sums.
    private static let totals = Set(
        ["Total", "TOTAL", "Totals", "Grand Total", "Sum", "Summe", "Ergebnis"].map {
            Bytes($0.utf8)
        })
    private static let byteOrderMark: Bytes = [0xEF, 0xBB, 0xBF]

    /// - Parameter start: the first `startBytes` of the input or more, or all of it.
    package init(start: Bytes, layout: CSVLayout) throws(CSVMistake) {
        let text = Bytes(start.trimmingPrefix(Self.byteOrderMark))
        let sample = Bytes(text.prefix(Self.startBytes))
        var layout = layout
        let isWhole = start.count < Self.startBytes
        let bareLine = BareQuotes.firstLine(in: sample, isWhole: isWhole, layout)
        if bareLine != nil { layout.hasQuotes = false }
        guard let header = CSVHeader.find(in: sample, layout) else {
            throw Self.missingHeader(in: sample, layout)
        }
        (self.header, self.layout) = (header, layout)
        let shape = layout.names == nil ? CSVSample.likeliest(in: sample, layout) : nil
        headerPlace = shape?.place(ofLine: header.line) ?? .first
        hasShortHeader = layout.keys != nil && shape?.hasShortHeader == true
        columns = try CSVColumns(header, keys: layout.keys)
        encoding = text.count < start.count ? .utf8 : .undecided
        splitter = CSVSplitter(
            separator: header.separator, hasQuotes: layout.hasQuotes,
            bytesMax: ImportEntry.textBytesMax)
        splitter.append(text)
        if let bareLine {
            warn(
                .bareQuotes, "a quote in line \(bareLine) encloses no cell, so all quotes are text")
        }
        if header.isDoubtful {
            warn(.doubtfulHeader, "line \(header.line) is taken as the header, but may be a row")
        }
        let renamed = columns.renamed
        if !renamed.isEmpty {
            warn(.names, "columns with the name of an earlier one become \(Self.shown(renamed))")
        }
        if header.titleRows > 0 {
            warn(.title, "the header is in line \(header.line); the text above it is not imported")
        }
        let ignored = columns.ignored
        if !ignored.isEmpty {
            warn(.columns, "only keys and values are imported, and not \(Self.shown(ignored))")
        }
    }

    /// The shape of a table, for advice.
    package static func sample(_ start: Bytes, layout: CSVLayout) -> CSVSample? {
        CSVSample.likeliest(
            in: Bytes(start.trimmingPrefix(byteOrderMark).prefix(startBytes)), layout)
    }

    package var keys: RowKeys { columns.keys }

    /// The members of a row as a JSON object.
    package var members: [(name: String, isNamed: Bool)] { columns.members }

    /// The index of a column, by the same rule as for the key column.
    package func column(_ name: String) -> Int? { header.column(name) }

    /// Adds input. Call it only after `next` has returned nil.
    package mutating func append(_ bytes: Bytes) { splitter.append(bytes) }

    /// The next entry; nil if more input is needed.
    package mutating func next() throws(CSVMistake) -> ImportEntry? {
        while let row = splitter.next() {
            if let entry = try entry(in: row) { return entry }
        }
        return nil
    }

    /// The entry at the end of the input, which no line break has ended; nil if there is none.
    package mutating func last() throws(CSVMistake) -> ImportEntry? {
        guard let row = splitter.last() else { return nil }
        return try entry(in: row)
    }

    private mutating func entry(in row: CSVRow) throws(CSVMistake) -> ImportEntry? {
        guard row.line >= header.line else { return nil }
        try checkQuotes(of: row)
        guard !row.isBlank else {
            // Only a table without a key can have a row in which every value is missing.
            if layout.keys?.columns.isEmpty == true, row.line > header.line, row.cells.count > 1 {
                warn(.empty, "line \(row.line) has only empty cells and is not imported")
            }
            return nil
        }
        var cells = try utf8(
            row.cells.map { header.isPadded && !$0.isQuoted ? $0.trimmed : $0.bytes },
            line: row.line)
        guard row.line > header.line else { return nil }
        guard !isHeader(cells) else {
            warn(.header, "line \(row.line) repeats the header and is not imported")
            return nil
        }
        while layout.hasShortRows, cells.count < columns.members.count { cells.append([]) }
        do throws(CSVMistake) {
            cells = try columns.fitted(cells, line: row.line)
        } catch  where hasShortHeader && error.remedy == .edit {
            throw CSVMistake(line: error.line, fact: error.fact, remedy: .addRowNames)
        }
        guard let entry = try columns.entry(cells, line: row.line, withObject: shouldMakeObjects)
        else {
            guard layout.shouldSkipKeyless else {
                throw CSVMistake(
                    line: row.line, fact: "its \(Self.shown(keys.columns)) is empty",
                    remedy: layout.keys == nil ? .edit : .numberRows)
            }
            warn(.keyless, Warning(skipping: row.line).fact)
            return nil
        }
        if !header.isPadded, row.cells.contains(where: \.hasStraySpace) {
            warn(.spaces, "line \(row.line): the spaces at the start or end of a cell are stored")
        }
        if Self.totals.contains(keys.columns.count == 1 ? entry.key : cells[0]) {
            let key = Self.shown(entry.key)
            warn(.total, "line \(row.line) may be a row of sums, and is stored with the key \(key)")
        }
        self.cells = cells
        return entry
    }

    /// A quoted cell that contains rows is valid, so it is only a warning if its row is complete.
    private mutating func checkQuotes(of row: CSVRow) throws(CSVMistake) {
        let hasRows = row.containsRows(of: header.names.count, separator: header.separator)
        if let fault = row.fault {
            let mayBeBare = fault != .tooLong && (hasRows || header.separator == 0x09)
            throw CSVMistake(
                line: row.line, fact: fault.fact, remedy: mayBeBare ? .ignoreQuotes : .edit)
        }
        guard hasRows else { return }
        let fact = "a quoted cell contains lines that resemble rows"
        guard row.cells.count >= columns.widthMin else {
            throw CSVMistake(line: row.line, fact: fact, remedy: .ignoreQuotes)
        }
        warn(.quotedRows, "line \(row.line): \(fact)")
    }

    /// Files that were joined have several headers, and may have several byte-order marks.
    private func isHeader(_ cells: [Bytes]) -> Bool {
        cells.elementsEqual(header.names) { cell, name in
            let text = CSVRow.Cell(bytes: cell).trimmed
            // `trimmingPrefix` is not specialised, and would take a sixth of an import's time.
            let skipped = text.starts(with: Self.byteOrderMark) ? Self.byteOrderMark.count : 0
            return text.dropFirst(skipped).elementsEqual(name.utf8)
        }
    }

    /// Converts a row. The first row that is not ASCII determines the encoding of the file.
    private mutating func utf8(_ cells: [Bytes], line: Int) throws(CSVMistake) -> [Bytes] {
        guard let example = cells.first(where: { $0.contains { $0 >= 0x80 } }) else { return cells }
        let found: Encoding = cells.allSatisfy { TextScan.isUTF8($0) } ? .utf8 : .windows1252
        guard encoding == .undecided || encoding == found else {
            throw CSVMistake(
                line: line,
                fact: "it has another encoding than the lines before; save the file as UTF-8",
                remedy: .convertEncoding(from: nil))
        }
        defer { encoding = found }
        guard found == .windows1252 else { return cells }
        guard cells.allSatisfy(Windows1252.isPlausible) else {
            throw CSVMistake(
                line: line, fact: "its encoding is neither UTF-8 nor Windows-1252",
                remedy: .convertEncoding(from: Windows1252.alternative(for: cells)))
        }
        if encoding == .undecided {
            otherEncoding = Windows1252.alternative(for: cells)
            let text = Self.shown([Windows1252.text(example)])
            warn(.encoding, "the input is read as Windows-1252, in which line \(line) has \(text)")
        }
        return cells.map { Bytes(Windows1252.text($0).utf8) }
    }

    private mutating func warn(_ kind: Warning.Kind, _ fact: @autoclosure () -> String) {
        if let index = warnings.firstIndex(where: { $0.kind == kind }) {
            warnings[index].count += 1
        } else {
            warnings.append(Warning(kind: kind, fact: fact()))
        }
    }

    private static func missingHeader(in sample: Bytes, _ layout: CSVLayout) -> CSVMistake {
        let header = CSVHeader.likeliest(in: sample, layout)
        let names = header?.names.filter { !$0.isEmpty } ?? []
        let wanted = layout.keys?.columns ?? []
        guard let header else { return CSVMistake(line: 1, fact: "every cell is empty") }
        if layout.names == nil, wanted.isEmpty,
            let shape = CSVSample.likeliest(in: sample, layout), shape.hasShortHeader
        {
            let (line, cells) =
                shape.mayHaveSingleName
                ? (shape.rows[0].line, "1 cell") : (header.line, "\(header.names.count) cells")
            let fact =
                "the header has \(cells), and the rows have one more; name that column, or put "
                + "quotes around the cells that contain the separator"
            return CSVMistake(line: line, fact: fact, remedy: .addRowNames)
        }
        let fact =
            wanted.isEmpty
            ? "the input is neither JSON nor a table with the columns \"key\" and \"value\""
            : "no header has the column \(shown(wanted.filter { header.column($0) == nil }))"
        return CSVMistake(
            line: max(1, header.line), fact: fact + "; this line has \(shown(names))",
            remedy: .nameKeyColumns(RowKeys.likelyColumns(for: wanted, among: names)))
    }

    package static func shown(_ key: Bytes) -> String {
        shown([String(decoding: key, as: UTF8.self)])
    }

    /// Quotes and shortens texts of the input for a message.
    package static func shown(_ texts: [String]) -> String {
        let quoted = texts.prefix(shownMax.names).map { text in
            let start = text.prefix(shownMax.characters)
            return JSONObject.quoted(start + (start.endIndex < text.endIndex ? "…" : ""))
        }
        return quoted.joined(separator: ", ") + (texts.count > shownMax.names ? ", …" : "")
    }
}

extension CSVReader.Warning {
    package init(skipping line: Int) {
        self.init(kind: .keyless, fact: "line \(line) has no key and is not imported")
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
