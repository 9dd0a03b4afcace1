/// The options that say how `martlet import` reads its input.
internal import ArgumentParser
internal import Settings

struct ImportOptions: ParsableArguments {
    enum DecimalMark: String, CaseIterable, ExpressibleByArgument {
        case point, comma
    }

    @Option(
        help: ArgumentHelp(
            "Store each row or JSON record as a JSON object, under the key in this column.",
            valueName: "name"))
    var keyColumn: String?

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

    func validate() throws {
        if keyColumn == "" { throw ValidationError("--key-column needs the name of a column.") }
        if !types, decimalMark != nil || !textColumn.isEmpty {
            throw ValidationError("--decimal-mark and --text-column need --types.")
        }
        if keyColumn == nil, types || records != nil {
            throw ValidationError("--types and --records need --key-column.")
        }
        if keyColumn != nil, namesAsKeys {
            throw ValidationError("Give either --key-column or --names-as-keys.")
        }
    }

    /// The options as they are typed, with a space before each.
    var words: String {
        let valued =
            [
                ("key-column", keyColumn), ("records", records),
                ("decimal-mark", decimalMark?.rawValue),
            ] + textColumn.map { ("text-column", Optional($0)) }
        let given = valued.compactMap { name, value in
            value.map { " --\(name) \(shellQuoted($0))" }
        }
        return given.joined() + (types ? " --types" : "") + (namesAsKeys ? " --names-as-keys" : "")
    }

    /// Returns the command that reads the same input with changed options.
    func command(for source: ImportInput.Source, _ change: (inout Self) -> Void) -> String {
        var options = self
        change(&options)
        return "\(source.plainCommand)\(options.words) \(source.operand)"
    }
}
