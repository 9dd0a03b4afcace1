/// What the user has said about a table. The rest is found in its first lines.

package struct CSVLayout: Hashable, Sendable {
    /// How each row gets a key, under which it is stored as a JSON object. Nil for a table with the
    /// columns `key` and `value`.
    package var keys: RowKeys?
    /// The names of the columns if the table has no header. Columns beyond them are numbered.
    package var names: [String]?
    /// Whether the first row below the titles is the header, even if it resembles data.
    package var hasHeader = false
    /// The line of the header. All lines above it are titles.
    package var headerLine: Int?
    /// The number of rows at the end that are no data. With 0, even sums are data.
    package var footerRows: Int?
    /// Whether the header lacks a cell for the first column, as R writes it.
    package var hasRowNames = false
    package var separator: UInt8?
    /// If false, a quotation mark is an ordinary character. If nil, it encloses cells, but those
    /// may not contain lines that resemble rows.
    package var hasQuotes: Bool?
    package var shouldKeepSpaces = false
    /// Whether the cells that a row lacks at its end count as empty.
    package var hasShortRows = false
    package var shouldSkipKeyless = false

    package init(keys: RowKeys? = nil) { self.keys = keys }
}
