/// The options that say how `martlet kv import` reads its input.
internal import ArgumentParser
internal import Settings
internal import Terminal

package struct ImportOptions: ParsableArguments {
    enum DecimalMark: String, CaseIterable, ExpressibleByArgument {
        case point, comma
    }

    enum DateOrder: String, CaseIterable, ExpressibleByArgument {
        case dmy, mdy, ymd
    }

    @Option(
        help: ArgumentHelp(
            "Store each row or JSON record as a JSON object, under the key in this column.",
            valueName: "name"))
    var keyColumn: [String] = []

    @Option(
        help: ArgumentHelp(
            "The same with a key of several columns, which slashes join.", valueName: "a,b"))
    var keyColumns: [String] = []

    @Flag(help: "The same with the number of the row as its key, from 0000000001.")
    var rowNumbers = false

    @Flag(help: "Overwrite the keys that have another value.") var replace = false

    @Flag(help: "Of several rows with one key, store only the last.") var keepLast = false

    @Flag(help: "With --row-numbers, delete the rows after the last one of the input.")
    var prune = false

    @Option(
        help: ArgumentHelp(
            "Fill the whole numbers in keys with zeros, so that they sort.", valueName: "digits"))
    var padKeys: Int?

    @Flag(help: "Skip and count the rows whose key is empty or missing.") var skipKeyless = false

    @Option(
        name: .customLong("prefix"),
        help: ArgumentHelp("Put this text before every key.", valueName: "prefix"))
    var keyPrefix: String?

    @Option(
        help: ArgumentHelp(
            "The encoding of the input, as iconv -l names it. [UTF-8]", valueName: "name"))
    var encoding: String?

    @Flag(help: "The first row of the table is its header.") var header = false

    @Option(help: ArgumentHelp("The header is in this line, below a title.", valueName: "line"))
    var headerLine: Int?

    @Option(
        help: ArgumentHelp(
            "Skip this many rows at the end. With 0, even sums are stored.", valueName: "count"))
    var footerRows: Int?

    @Flag(help: "The table has no header. Its columns are column_1, column_2 and so on.")
    var noHeader = false

    @Flag(help: "The header lacks a cell for the first column, which becomes column_1.")
    var rowNames = false

    @Option(help: ArgumentHelp("Name the columns of a table without a header.", valueName: "a,b"))
    var columns: String?

    @Option(
        help: ArgumentHelp("The character between cells, or tab. [detected]", valueName: "char"))
    var separator: String?

    @Flag(help: "Accept quoted cells whose lines resemble rows.") var quotes = false
    @Flag(help: "Read the quotation marks of a table as ordinary characters.") var noQuotes = false
    @Flag(help: "Take the cells that a row lacks at its end as empty.") var shortRows = false
    @Flag(help: "Store the spaces around the cells of a table.") var keepSpaces = false

    @Flag(help: "Give numbers, Booleans and times their types even if stored rows have text.")
    var types = false

    @Flag(help: "Store all cells of a table as text.") var noTypes = false

    @Option(help: ArgumentHelp("Keep this column as text. It may be repeated.", valueName: "name"))
    var textColumn: [String] = []

    @Option(
        help: ArgumentHelp(
            "In doubt, read 1,234.5 (point) or 1.234,5 (comma).", valueName: "mark"))
    var decimalMark: DecimalMark?

    @Option(
        help: ArgumentHelp(
            "In doubt, read the day, month and year of a date in this order.", valueName: "order"))
    var dateOrder: DateOrder?

    @Option(
        help: ArgumentHelp(
            "Read years of two digits as the hundred from this one on.", valueName: "year"))
    var yearsFrom: Int?

    @Option(
        help: ArgumentHelp(
            "Read the JSON records in this member, as in {\"data\":[…]}.", valueName: "name"))
    var records: String?

    @Flag(help: "Store each member of a JSON object under its name.") var namesAsKeys = false

    /// The digits of a number of 128 bits.
    static let digitsMax = 39
    /// All years after these have four digits too.
    private static let firstYears = 1000...9900

    package init() {}

    package func validate() throws {
        func require(_ condition: Bool, _ message: String) throws {
            if !condition { throw ValidationError(message) }
        }
        let ways = "--key-column, --key-columns or --row-numbers"
        let chosen = [!keyColumn.isEmpty, !keyColumns.isEmpty, rowNumbers, namesAsKeys]
        try require(chosen.count { $0 } <= 1, "Give only one of --names-as-keys, \(ways).")
        try require(!keyNames.contains(""), "--key-column needs the name of a column.")
        try require(layout.names?.contains("") != true, "--columns needs names, as in id,price.")
        try require(
            Set(keyColumn).count <= 1, "Give --key-column once, or --key-columns A,B for several.")
        try require(
            !noTypes || !(types || describesTypes),
            "--no-types keeps all cells as text; leave out the other options for types.")
        try require(!namesAsKeys || !lacksKeys, "--records and --pad-keys need \(ways).")
        try require(!prune || (keyNames.isEmpty && !namesAsKeys), "--prune needs --row-numbers.")
        try require(!quotes || !noQuotes, "Give only one of --quotes and --no-quotes.")
        try require(
            layout.names == nil || !(header || headerLine != nil),
            "--header and --header-line contradict --no-header and --columns.")
        try require(headerLine ?? 1 > 0, "--header-line counts from 1.")
        try require(footerRows ?? 0 >= 0, "--footer-rows is 0 or more.")
        try require(
            yearsFrom.map(Self.firstYears.contains) ?? true, "--years-from is a year such as 1970.")
        try require(!rowNames || layout.names == nil, "--row-names needs a table with a header.")
        try require(!skipKeyless || !keyNames.isEmpty, "--skip-keyless needs --key-column.")
        try require(
            (1...Self.digitsMax).contains(padKeys ?? 1),
            "--pad-keys is from 1 to \(Self.digitsMax).")
        try require(
            separator == nil || layout.separator != nil,
            "--separator is tab, or one ASCII character other than a quote.")
        try require(
            !isForTable || (records == nil && !namesAsKeys),
            "--records and --names-as-keys read JSON; leave out the options for tables.")
    }

    /// The columns of the key.
    var keyNames: [String] { keyColumn.suffix(1) + keyColumns.flatMap(Self.names) }

    /// Nil unless the values are whole rows or records.
    var keys: RowKeys? {
        rowNumbers || !keyNames.isEmpty ? RowKeys(columns: keyNames, digits: padKeys) : nil
    }

    /// Whether an option is for rows or records, but none gives them keys.
    var lacksKeys: Bool { keys == nil && (records != nil || padKeys != nil) }

    var describesHeader: Bool { header || headerLine != nil || rowNames || layout.names != nil }

    var describesTypes: Bool { !spellings.isEmpty || !textColumn.isEmpty || yearsFrom != nil }

    /// The spellings that the user has chosen.
    var spellings: Spellings {
        let marks: [DecimalMark?: Spellings] = [.point: .point, .comma: .comma]
        let orders: [DateOrder?: Spellings] = [
            .dmy: .dayFirst, .mdy: .monthFirst, .ymd: .yearFirst,
        ]
        return marks[decimalMark, default: []].union(orders[dateOrder, default: []])
    }

    /// Whether an option says that the input is no JSON.
    var isForTable: Bool {
        describesHeader || quotes || noQuotes || shortRows || keepSpaces || separator != nil
            || footerRows != nil
    }

    var layout: CSVLayout {
        var layout = CSVLayout(keys: keys)
        layout.names = columns.map(Self.names) ?? (noHeader ? [] : nil)
        if let separator {
            let bytes = ["tab", "\\t"].contains(separator) ? [0x09] : [UInt8](separator.utf8)
            if bytes.count == 1, !"\"\r\n".utf8.contains(bytes[0]) { layout.separator = bytes[0] }
        }
        (layout.hasHeader, layout.headerLine, layout.footerRows) = (header, headerLine, footerRows)
        layout.hasQuotes = quotes || noQuotes ? quotes : nil
        layout.shouldKeepSpaces = keepSpaces
        layout.hasRowNames = rowNames
        layout.hasShortRows = shortRows
        layout.shouldSkipKeyless = skipKeyless
        return layout
    }

    private static func names(_ list: String) -> [String] {
        list.split(separator: ",", omittingEmptySubsequences: false).map {
            String($0.drop { $0 == " " })
        }
    }

    /// Chooses the columns of the key, or row numbers if there are none.
    mutating func useKey(_ names: [String]) {
        keyColumn = names.count == 1 ? names : []
        keyColumns = names.count > 1 ? [names.joined(separator: ",")] : []
        rowNumbers = names.isEmpty
        if rowNumbers { (skipKeyless, keepLast, padKeys) = (false, false, nil) }
        if !rowNumbers { prune = false }
    }

    /// The options as they are typed, with a space before each.
    var words: String {
        var valued: [(String, String?)] = [("prefix", keyPrefix), ("key-column", keyColumn.last)]
        valued += keyColumns.map { ("key-columns", $0) }
        valued += [
            ("pad-keys", padKeys?.description), ("records", records), ("columns", columns),
            ("separator", separator), ("decimal-mark", decimalMark?.rawValue),
        ]
        valued += [
            ("date-order", dateOrder?.rawValue), ("years-from", yearsFrom?.description),
            ("encoding", encoding), ("header-line", headerLine?.description),
            ("footer-rows", footerRows?.description),
        ]
        valued += textColumn.map { ("text-column", $0) }
        let flags = [
            ("row-numbers", rowNumbers), ("replace", replace), ("prune", prune),
            ("skip-keyless", skipKeyless), ("no-header", noHeader), ("no-quotes", noQuotes),
            ("short-rows", shortRows), ("types", types), ("names-as-keys", namesAsKeys),
            ("row-names", rowNames), ("header", header), ("quotes", quotes), ("no-types", noTypes),
            ("keep-last", keepLast), ("keep-spaces", keepSpaces),
        ]
        var words = valued.map(Self.word).joined()
        for (name, isSet) in flags where isSet { words += " --\(name)" }
        return words
    }

    /// One option as it is typed, with a space before it; empty without a value.
    static func word(_ name: String, _ value: String?) -> String {
        value.map { " --\(name)\($0.hasPrefix("-") ? "=" : " ")\(shellQuoted($0))" } ?? ""
    }
}
