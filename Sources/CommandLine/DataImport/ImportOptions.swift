/// The options that say how `martlet import` reads its input.
internal import ArgumentParser
internal import Settings
internal import Terminal

package struct ImportOptions: ParsableArguments {
    enum DecimalMark: String, CaseIterable, ExpressibleByArgument {
        case point, comma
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

    @Flag(help: "With --row-numbers, overwrite other rows that have these numbers.")
    var replace = false

    @Flag(help: "With --row-numbers, delete the rows after the last one of the input.")
    var prune = false

    @Option(
        help: ArgumentHelp(
            "Fill the whole numbers in keys with zeros, so that they sort.", valueName: "digits"))
    var padKeys: Int?

    @Flag(help: "Skip and count the rows whose key is empty or missing.") var skipKeyless = false

    @Option(
        name: [.long, .customLong("prefix")],
        help: ArgumentHelp("Put this text before every key.", valueName: "prefix"))
    var keyPrefix: String?

    @Flag(help: "The table has no header. Its columns are column_1, column_2 and so on.")
    var noHeader = false

    @Flag(help: "The header lacks a cell for the first column, which becomes column_1.")
    var rowNames = false

    @Option(help: ArgumentHelp("Name the columns of a table without a header.", valueName: "a,b"))
    var columns: String?

    @Option(
        help: ArgumentHelp("The character between cells, or tab. [detected]", valueName: "char"))
    var separator: String?

    @Flag(help: "Read the quotation marks of a table as ordinary characters.") var noQuotes = false
    @Flag(help: "Take the cells that a row lacks at its end as empty.") var shortRows = false

    @Flag(help: "Store the numbers, Booleans and times of a CSV file with their types.")
    var types = false

    @Option(
        help: ArgumentHelp(
            "With --types, keep this column as text. It may be repeated.", valueName: "name"))
    var textColumn: [String] = []

    @Option(
        help: ArgumentHelp(
            "With --types, read 1,234.5 (point) or 1.234,5 (comma).", valueName: "mark"))
    var decimalMark: DecimalMark?

    @Option(
        help: ArgumentHelp(
            "Read the JSON records in this member, as in {\"data\":[…]}.", valueName: "name"))
    var records: String?

    @Flag(help: "Store each member of a JSON object under its name.") var namesAsKeys = false

    /// The digits of a number of 128 bits.
    static let digitsMax = 39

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
            types || (decimalMark == nil && textColumn.isEmpty),
            "--decimal-mark and --text-column need --types.")
        try require(
            !namesAsKeys || !lacksKeys, "--types, --records and --pad-keys need \(ways).")
        try require(rowNumbers || !(replace || prune), "--replace and --prune need --row-numbers.")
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

    /// The columns of the key. Scripts rely on the rule that the last `--key-column` wins.
    var keyNames: [String] { keyColumn.suffix(1) + keyColumns.flatMap(Self.names) }

    /// Nil unless the values are whole rows or records.
    var keys: RowKeys? {
        rowNumbers || !keyNames.isEmpty ? RowKeys(columns: keyNames, digits: padKeys) : nil
    }

    /// Whether an option is for rows or records, but none gives them keys.
    var lacksKeys: Bool { keys == nil && (types || records != nil || padKeys != nil) }

    /// Whether an option says that the input is no JSON.
    var isForTable: Bool {
        noHeader || rowNames || noQuotes || shortRows || columns != nil || separator != nil
    }

    var layout: CSVLayout {
        var layout = CSVLayout(keys: keys)
        layout.names = columns.map(Self.names) ?? (noHeader ? [] : nil)
        if let separator {
            let bytes = ["tab", "\\t"].contains(separator) ? [0x09] : [UInt8](separator.utf8)
            if bytes.count == 1, !"\"\r\n".utf8.contains(bytes[0]) { layout.separator = bytes[0] }
        }
        layout.hasQuotes = !noQuotes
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
        if rowNumbers { (skipKeyless, padKeys) = (false, nil) }
        if !rowNumbers { (replace, prune) = (false, false) }
    }

    /// The options as they are typed, with a space before each.
    var words: String {
        var valued: [(String, String?)] = [("prefix", keyPrefix), ("key-column", keyColumn.last)]
        valued += keyColumns.map { ("key-columns", $0) }
        valued += [
            ("pad-keys", padKeys?.description), ("records", records), ("columns", columns),
            ("separator", separator), ("decimal-mark", decimalMark?.rawValue),
        ]
        valued += textColumn.map { ("text-column", $0) }
        let flags = [
            ("row-numbers", rowNumbers), ("replace", replace), ("prune", prune),
            ("skip-keyless", skipKeyless), ("no-header", noHeader), ("no-quotes", noQuotes),
            ("short-rows", shortRows), ("types", types), ("names-as-keys", namesAsKeys),
            ("row-names", rowNames),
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
