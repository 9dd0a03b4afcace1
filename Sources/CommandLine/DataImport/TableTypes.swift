/// Chooses the types of a table's columns, and converts its rows.
///
/// A column has a type only if all its cells have it. A sample would not do: the postcode with a
/// leading zero may be in the last row, when the others are stored already.
internal import Base
internal import CommandSupport
internal import JSONBytes
internal import QueryEngine
internal import Settings
internal import Terminal

struct TableTypes {
    /// A cell for a message.
    private struct Example {
        let cell: Bytes
        let line: Int

        /// More than a message shows, so that the cut is marked.
        private static let bytesMax = 256

        init(_ cell: Bytes, _ line: Int) {
            (self.cell, self.line) = (Bytes(cell.prefix(Self.bytesMax)), line)
        }

        var text: String { "\(CSVReader.shown(cell)) in line \(line)" }
    }

    private struct Column {
        let name: Bytes
        let isNamed: Bool
        var isKeptAsText = false
        var found = FoundColumn()
        /// The first cell without a type, or with another one than the cells before it.
        var misfit: Example?
        /// The first number such as 1.234, and whether one such as 1.5 explains its point.
        var unclear: Example?
        var hasClearPoint = false
        var nullWord: Example?
        /// The cells that resemble a typed value, less the others. Plain text needs no notice.
        var resemblance = 0

        var obstacle: Example? { misfit ?? (hasClearPoint ? nil : unclear) }
        var isTyped: Bool { found.count > 0 && obstacle == nil }

        mutating func add(_ cell: Bytes, line: Int, mark: ImportOptions.DecimalMark?) {
            let text = CellText(cell)
            guard !text.isNull else {
                if nullWord == nil, !text.isEmpty { nullWord = Example(cell, line) }
                return
            }
            let value = text.value(mark)
            resemblance += value != nil || text.resemblesValue ? 1 : -1
            guard misfit == nil else { return }
            guard let value else { return misfit = Example(cell, line) }
            let kinds = found.kinds
            found.add(value)
            if found.kinds != kinds, [.text, .json].contains(found.type) {
                misfit = Example(cell, line)
            } else if mark == nil, !hasClearPoint, text.hasPoint {
                hasClearPoint = text.number(.comma) == nil
                unclear = unclear ?? Example(cell, line)
            }
        }
    }

    private var columns: [Column]
    private let mark: ImportOptions.DecimalMark?

    init(of table: CSVReader, options: ImportOptions) throws(CommandFailure) {
        mark = options.decimalMark
        columns = table.members.map { Column(name: Bytes($0.name.utf8), isNamed: $0.isNamed) }
        let names = table.members.map(\.name)
        for name in options.textColumn {
            guard let index = names.firstIndex(of: name) ?? table.column(name), index < names.count
            else {
                throw CommandFailure(
                    Diagnosis(
                        .error, "column_unknown", "there is no column \(CSVReader.shown([name]))",
                        advice: "--text-column with one of \(CSVReader.shown(names))"), .usage)
            }
            columns[index].isKeptAsText = true
        }
    }

    /// The columns in which `--types` stores no strings.
    var convertedNames: [String] {
        columns.filter {
            $0.isTyped && ![.date, .timestamp, .localTimestamp].contains($0.found.type)
        }
        .map { String(decoding: $0.name, as: UTF8.self) }
    }

    mutating func add(_ cells: [Bytes], line: Int) {
        for index in columns.indices where !columns[index].isKeptAsText {
            columns[index].add(cells[index], line: line, mark: mark)
        }
    }

    /// Returns nil for a row that does not fit the added ones.
    func object(_ cells: [Bytes]) -> Bytes? {
        var members: [JSONText.Member] = []
        for (column, cell) in zip(columns, cells) where column.isNamed || !cell.isEmpty {
            let text = CellText(cell)
            let value: JSONText? =
                !column.isTyped ? JSONText(string: cell) : text.isNull ? .null : text.value(mark)
            guard let value else { return nil }
            members.append((column.name, value))
        }
        return JSONText(members: members).bytes
    }

    func warnings(_ commands: ImportAdvice) -> [Diagnosis] {
        columns.compactMap { column in
            let name = CSVReader.shown(column.name)
            if column.isTyped, let word = column.nullWord {
                return Diagnosis(
                    .warning, "null_assumed", "in \(name), cells such as \(word.text) become null",
                    advice:
                        "--text-column \(shellQuoted(TextTable.printable(column.name)))"
                        + "   # keeps them"
                )
            }
            guard let example = column.obstacle, column.resemblance >= 0 else { return nil }
            let (reason, advice) = explain(example.cell, commands)
            return Diagnosis(
                .warning, "column_stays_text", "\(name) stays text: \(example.text) \(reason)",
                advice: advice)
        }
    }

    private func explain(_ cell: Bytes, _ commands: ImportAdvice) -> (String, String?) {
        let text = String(decoding: cell, as: UTF8.self)
        let marks = ImportOptions.DecimalMark.allCases.filter { CellText(cell).number($0) != nil }
        let dependsOnMark = text.contains(",") || (text.contains(".") && marks.contains(.comma))
        if mark == nil, dependsOnMark, let mark = marks.first {
            let command = commands.command { $0.decimalMark = mark }
            return (
                "depends on the decimal mark", command + (marks.count > 1 ? "   # or comma" : "")
            )
        }
        if text.contains(/^ *[0-9]{1,2}[-.\/][0-9]{1,2}[-.\/][0-9]{2,4}(?: |$)/) {
            return (
                "does not begin with the year", "save the dates as 2026-12-24, and import again"
            )
        }
        if text.contains(/^ *[0-9]{4}[-\/].*:[0-9]{2}\.[0-9]{6}0*[1-9]/) {
            return (
                "has more than six digits after the second",
                "round the times to microseconds, and import again"
            )
        }
        if text.contains(/^ *[0+][0-9]+ *$/) { return ("would lose its first character", nil) }
        return (
            "has no type, or another one than the cells above",
            "write all as 1234.5, true or 2026-12-24T18:00:00Z, or leave the cell empty"
        )
    }
}
