/// Finds the header of a table and its separator, in the first lines of the input.
///
/// Nothing is guessed from statistics: the header is the row that names the wanted columns, and the
/// separator is the one that makes it so. Titles and a `sep=` line may precede it.
internal import Base

struct CSVHeader {
    let separator: UInt8
    let line: Int
    /// The names of the columns, without spaces around them. A column may have none.
    let names: [String]
    /// Whether a space follows each separator. Spaces around cells are then layout, not data.
    let isPadded: Bool
    /// The number of rows above the header that contain text, without a `sep=` line.
    let titleRows: Int

    private static let separators = Bytes(",;\t|".utf8)
    /// The number of rows that are searched.
    private static let rowsMax = 100

    /// - Parameter keyColumn: nil for a table with the columns `key` and `value`.
    static func find(in start: Bytes, keyColumn: String?) -> CSVHeader? {
        let matches = candidates(in: start).filter { header in
            if let keyColumn { return header.column(keyColumn) != nil }
            return ["key", "value"].allSatisfy {
                header.column($0) ?? header.column("\($0)_base64") != nil
            }
        }
        // A title may be the name of the key column, so a row with several names is preferred.
        let wide = matches.filter { $0.width > 1 }
        return (wide.isEmpty ? matches : wide).min { ($0.line, $1.width) < ($1.line, $0.width) }
    }

    /// The first of the rows with the most names, to be shown if `find` has found none.
    static func likeliest(in start: Bytes) -> CSVHeader? {
        candidates(in: start).min { ($1.width, $0.line) < ($0.width, $1.line) }
    }

    /// The index of a column. Letter case matters only if it distinguishes two columns.
    func column(_ name: String) -> Int? {
        names.firstIndex(of: name) ?? names.firstIndex { $0.lowercased() == name.lowercased() }
    }

    private var width: Int { names.count { !$0.isEmpty } }

    private static func candidates(in start: Bytes) -> [CSVHeader] {
        let declared = declaredSeparator(in: start)
        return (declared.map { [$0] } ?? separators).flatMap { separator in
            var splitter = CSVSplitter(separator: separator, bytesMax: start.count)
            splitter.append(start)
            var headers: [CSVHeader] = []
            while headers.count < rowsMax, let row = splitter.next() ?? splitter.last() {
                guard !row.isBlank, declared == nil || row.line > 1 else { continue }
                headers.append(CSVHeader(row, separator: separator, titleRows: headers.count))
            }
            return headers
        }
    }

    /// Reads Excel's first line `sep=;`, which may be in quotes.
    private static func declaredSeparator(in start: Bytes) -> UInt8? {
        let line = start.prefix { $0 != 0x0A && $0 != 0x0D }.filter { $0 != UInt8(ascii: "\"") }
        let word = String(decoding: line.prefix(4), as: UTF8.self).lowercased()
        return word == "sep=" && line.count > 4 && line[4] < 0x80 ? line[4] : nil
    }

    private init(_ row: CSVRow, separator: UInt8, titleRows: Int) {
        self.separator = separator
        self.titleRows = titleRows
        line = row.line
        names = row.cells.map { cell in
            let name = cell.trimmed
            return String(validating: name, as: UTF8.self) ?? Windows1252.text(name)
        }
        let later = row.cells.dropFirst().filter { !$0.isBlank }
        isPadded = !later.isEmpty && later.allSatisfy { !$0.isQuoted && $0.bytes.first == 0x20 }
    }
}
