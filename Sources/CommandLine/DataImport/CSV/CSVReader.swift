/// Reads the entries of a CSV or TSV file in pieces, as spreadsheets save it.
///
/// A table with two readings is a mistake. A line that is evidently no row becomes a warning.
package import Base
internal import Terminal

package struct CSVReader {
    private(set) var body: CSVBody
    /// The lines that are no data, from an earlier reading.
    var footer = CSVFooter()
    /// The number of rows that were skipped for lack of a key.
    private(set) var keyless = 0
    private let layout: CSVLayout
    private var columns: CSVColumns

    /// The amount of input in which the header is searched.
    package static let startBytes = 256 << 10
    static let byteOrderMark: Bytes = [0xEF, 0xBB, 0xBF]
    /// The number of names, and of characters of a cell, that a message shows.
    private static let shownMax = (names: 12, characters: 40)

    /// - Parameter start: the first `startBytes` of the input or more, or all of it.
    package init(start: Bytes, layout: CSVLayout) throws(CSVMistake) {
        guard let header = Self.header(start, layout: layout) else {
            throw Self.missingHeader(in: Self.searched(start), layout)
        }
        if let doubt = header.doubt { throw doubt }
        self.layout = layout
        columns = try CSVColumns(header, keys: layout.keys)
        body = CSVBody(Bytes(start.trimmingPrefix(Self.byteOrderMark)), below: header, layout)
        let renamed = columns.renamed
        if !renamed.isEmpty {
            body.warnings.add(
                .names, "columns with the name of an earlier one become \(Self.shown(renamed))")
        }
    }

    /// The shape of a table.
    package static func sample(_ start: Bytes, layout: CSVLayout) -> CSVSample? {
        CSVSample.likeliest(in: searched(start), layout)
    }

    /// The header that has the wanted columns.
    static func header(_ start: Bytes, layout: CSVLayout) -> CSVHeader? {
        CSVHeader.find(in: searched(start), layout)
    }

    private static func searched(_ start: Bytes) -> Bytes {
        Bytes(start.trimmingPrefix(byteOrderMark).prefix(startBytes))
    }

    package var keys: RowKeys { columns.keys }
    package var warnings: CSVWarnings { body.warnings }

    /// The members of a row as a JSON object.
    package var members: [(name: String, isNamed: Bool)] { columns.members }

    /// Adds input. Call it only after `next` has returned nil.
    package mutating func append(_ bytes: Bytes) { body.append(bytes) }

    /// The next entry; nil if more input is needed. Its cells are in `body.row`.
    /// - Parameter isAtEnd: whether no input follows.
    package mutating func next(isAtEnd: Bool) throws(CSVMistake) -> ImportEntry? {
        while try body.advance(isAtEnd: isAtEnd) {
            let line = body.row.line
            guard line < footer.firstLine else {
                body.warnings.add(.footer, "line \(line) is below the table, and is not imported")
                continue
            }
            guard !footer.sumLines.contains(line) else {
                body.warnings.add(.sums, "line \(line) has sums of other rows, and is not imported")
                continue
            }
            try columns.fit(&body.row, hasShortRows: layout.hasShortRows)
            if let entry = try columns.entry(body.row) { return entry }
            guard layout.shouldSkipKeyless else {
                throw CSVMistake(
                    line: line, fact: "its \(Self.shown(keys.columns)) is empty",
                    remedy: layout.keys == nil ? .edit : .numberRows)
            }
            keyless += 1
        }
        return nil
    }

    private static func missingHeader(in sample: Bytes, _ layout: CSVLayout) -> CSVMistake {
        guard let header = CSVHeader.likeliest(in: sample, layout) else {
            return CSVMistake(line: layout.headerLine ?? 1, fact: "no row with text follows")
        }
        let names = header.names.filter { !$0.isEmpty }
        let wanted = layout.keys?.columns ?? []
        let fact =
            wanted.isEmpty
            ? "no option says which key each row gets"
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
