/// Finds the header of a table and its separator, in the first lines of the input.
///
/// The header is the row that names the wanted columns, and the separator is the one that makes it
/// so. Titles and a `sep=` line may precede it. If no column is wanted, `CSVSample` decides.
internal import Base
internal import CommandSupport

struct CSVHeader {
    let separator: UInt8
    /// The line of the header; in a table without one, the line before the first row.
    var line: Int
    /// The names of the columns, without spaces around them. A column may have none.
    var names: [String]
    /// Whether a space follows each separator. Spaces around cells are then layout, not data.
    let isPadded: Bool
    /// Why the table has a second reading, in which this line is not the header.
    private(set) var doubt: CSVMistake?

    /// The columns of entries. A table with any other column has rows, and loses none of them.
    private static let entryNames = [
        "key", "key_base64", "value", "value_base64", "ttl_seconds", "expires_at",
    ]

    static func find(in start: Bytes, _ layout: CSVLayout) -> CSVHeader? {
        if layout.names != nil || layout.headerLine != nil || layout.keys?.columns.isEmpty == true {
            return likeliest(in: start, layout).flatMap { $0.has(layout.keys) ? $0 : nil }
        }
        let matches = CSVSample.all(in: start, layout).flatMap { sample in
            sample.rows.map { (header: CSVHeader($0, separator: sample.separator), sample: sample) }
        }.filter { $0.header.has(layout.keys) }
        // A title may be the name of the key column, so a row with several names is preferred.
        let wide = matches.filter {
            (layout.hasRowNames ? $0.header.names.count : $0.header.width) > 1
        }
        let best = (wide.isEmpty ? matches : wide).min {
            ($0.header.line, $1.header.width) < ($1.header.line, $0.header.width)
        }
        guard var (header, sample) = best else { return nil }
        sample = header.names.count > 1 ? sample : CSVSample.likeliest(in: start, layout) ?? sample
        header.doubt = doubt(about: header.line, isNamed: true, in: sample, layout)
        return header
    }

    /// The header by the shape of the table, or with the names that the user has given.
    static func likeliest(in start: Bytes, _ layout: CSVLayout) -> CSVHeader? {
        guard let sample = CSVSample.likeliest(in: start, layout) else { return nil }
        let rows = layout.names == nil ? sample.body : sample.rows.drop(while: \.isRemark)
        guard let first = rows.first else { return nil }
        var header = CSVHeader(first, separator: sample.separator)
        guard let names = layout.names else {
            header.doubt = doubt(about: first.line, isNamed: false, in: sample, layout)
            return header
        }
        let widths = rows.map { names.isEmpty ? $0.cells.count : $0.width }
        let numbers = (1...widths.reduce(1, max)).dropFirst(names.count)
        header.names = names + numbers.map { "column_\($0)" }
        header.line -= 1
        return header
    }

    /// - Parameter isNamed: whether that line has the names of the wanted columns.
    private static func doubt(
        about line: Int, isNamed: Bool, in sample: CSVSample, _ layout: CSVLayout
    ) -> CSVMistake? {
        if let named = layout.headerLine {
            return named == line
                ? nil
                : CSVMistake(
                    line: named,
                    fact: "it cannot be the header, because no row with text begins there")
        }
        guard let first = sample.body.first else { return nil }
        if line >= first.line, sample.hasTableAsTitle {
            return CSVMistake(headerIn: line, or: sample.rows[0].line)
        }
        // The values of entries may be words and numbers in any order.
        let second = layout.keys == nil ? nil : sample.secondHeader?.line
        if line > first.line {
            return line == second ? nil : CSVMistake(headerIn: line, or: first.line)
        }
        guard !layout.hasHeader, !layout.hasRowNames, layout.keys != nil else { return nil }
        if sample.hasShortHeader || (sample.mayHaveSingleName && (!isNamed || line < first.line)) {
            let short = sample.mayHaveSingleName ? sample.rows[0] : first
            let fact =
                "the header has \(counted(short.cells.count, "cell", "cells")), and the rows have "
                + "one more; name that column, or put quotes around the cells that contain the "
                + "separator"
            return CSVMistake(line: short.line, fact: fact, remedy: .addRowNames)
        }
        if let second { return CSVMistake(headerIn: second, or: line) }
        guard !isNamed, sample.hasHeader != true else { return nil }
        return CSVMistake(
            line: line, fact: "it may be the header or the first row; give --header or --no-header",
            remedy: .chooseHeader(isLikely: sample.hasHeader == nil))
    }

    /// The index of a column. Letter case matters only if it distinguishes two columns.
    func column(_ name: String) -> Int? {
        names.firstIndex(of: name) ?? names.firstIndex { $0.lowercased() == name.lowercased() }
    }

    private var width: Int { names.count { !$0.isEmpty } }

    private func has(_ keys: RowKeys?) -> Bool {
        if let keys { return keys.columns.allSatisfy { column($0) != nil } }
        let named = names.prefix((names.lastIndex { !$0.isEmpty } ?? 0) + 1)
        return hasKeyAndValue && named.allSatisfy { Self.entryNames.contains($0.lowercased()) }
    }

    var hasKeyAndValue: Bool {
        ["key", "value"].allSatisfy { column($0) ?? column("\($0)_base64") != nil }
    }

    private init(_ row: CSVRow, separator: UInt8) {
        self.separator = separator
        line = row.line
        names = row.cells.map { String(decoding: $0.trimmed, as: UTF8.self) }
        let later = row.cells.dropFirst().filter { !$0.isBlank }
        isPadded = !later.isEmpty && later.allSatisfy { !$0.isQuoted && $0.bytes.first == 0x20 }
    }
}
