/// Tells the two kinds of TSV apart. Spreadsheets quote cells as in CSV, but in the format that
/// IANA has registered, and that databases write, a quotation mark is an ordinary character.
///
/// Input that is valid with quoting is always read with it.
internal import Base

enum BareQuotes {
    private static let tab: UInt8 = 0x09

    /// The first line that is invalid with quoting, if all rows are complete without it.
    /// - Parameter isWhole: false if more input follows, which may close a quote.
    static func firstLine(in sample: Bytes, isWhole: Bool, _ layout: CSVLayout) -> Int? {
        guard layout.hasQuotes, sample.contains(tab), sample.contains(UInt8(ascii: "\"")) else {
            return nil
        }
        var bare = layout
        bare.hasQuotes = false
        guard let header = CSVHeader.find(in: sample, bare), header.separator == tab,
            header.names.count > 1, !header.names.contains(where: { $0.hasPrefix("\"") })
        else { return nil }
        func rows(hasQuotes: Bool) -> [CSVRow] {
            var splitter = CSVSplitter(separator: tab, hasQuotes: hasQuotes, bytesMax: sample.count)
            splitter.append(sample)
            var rows: [CSVRow] = []
            while let row = splitter.next() ?? (isWhole ? splitter.last() : nil) {
                if row.line > header.line, !row.isBlank { rows.append(row) }
            }
            return rows
        }
        let width = header.names.count
        // An open quote in the last line may also be the place where the file was cut off.
        let invalid = rows(hasQuotes: true).first { row in
            row.fault == .textAfterQuote
                || (row.fault != nil && row.containsRows(of: width, separator: tab))
        }
        guard let invalid, rows(hasQuotes: false).allSatisfy({ $0.cells.count == width }) else {
            return nil
        }
        return invalid.line
    }
}
