/// Finds the header of a table and its separator, in the first lines of the input.
///
/// The header is the row that names the wanted columns, and the separator is the one that makes it
/// so. Titles and a `sep=` line may precede it. If no column is wanted, `CSVSample` decides.
internal import Base

struct CSVHeader {
    let separator: UInt8
    /// The line of the header; in a table without one, the line before the first row.
    var line: Int
    /// The names of the columns, without spaces around them. A column may have none.
    var names: [String]
    /// Whether a space follows each separator. Spaces around cells are then layout, not data.
    let isPadded: Bool
    /// The number of rows above the header that contain text, without a `sep=` line.
    let titleRows: Int
    /// Whether this row was chosen by its place, although it may be a row of data.
    private(set) var isDoubtful = false

    static func find(in start: Bytes, _ layout: CSVLayout) -> CSVHeader? {
        if layout.names != nil || layout.keys?.columns.isEmpty == true {
            return likeliest(in: start, layout).flatMap { $0.has(layout.keys) ? $0 : nil }
        }
        let matches = CSVSample.all(in: start, layout).flatMap { sample in
            sample.rows.enumerated().map {
                CSVHeader($1, separator: sample.separator, titleRows: $0)
            }
        }.filter { $0.has(layout.keys) }
        // A title may be the name of the key column, so a row with several names is preferred.
        let wide = matches.filter { (layout.hasRowNames ? $0.names.count : $0.width) > 1 }
        return (wide.isEmpty ? matches : wide).min { ($0.line, $1.width) < ($1.line, $0.width) }
    }

    /// The header by the shape of the table, or with the names that the user has given.
    static func likeliest(in start: Bytes, _ layout: CSVLayout) -> CSVHeader? {
        guard let sample = CSVSample.likeliest(in: start, layout), !sample.rows.isEmpty else {
            return nil
        }
        let index = layout.names == nil ? sample.body.startIndex : 0
        var header = CSVHeader(sample.rows[index], separator: sample.separator, titleRows: index)
        guard let names = layout.names else {
            header.isDoubtful = sample.hasHeader != true && !layout.hasRowNames
            return header
        }
        let widths = sample.rows.map { names.isEmpty ? $0.cells.count : $0.width }
        let numbers = (1...widths.reduce(1, max)).dropFirst(names.count)
        header.names = names + numbers.map { "column_\($0)" }
        header.line -= 1
        return header
    }

    /// The index of a column. Letter case matters only if it distinguishes two columns.
    func column(_ name: String) -> Int? {
        names.firstIndex(of: name) ?? names.firstIndex { $0.lowercased() == name.lowercased() }
    }

    private var width: Int { names.count { !$0.isEmpty } }

    private func has(_ keys: RowKeys?) -> Bool {
        if let keys { return keys.columns.allSatisfy { column($0) != nil } }
        return ["key", "value"].allSatisfy { column($0) ?? column("\($0)_base64") != nil }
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
