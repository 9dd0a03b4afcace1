/// Chooses the types of a table's columns from all its rows.
///
/// A column gets a type if exactly one spelling fits all its cells. If several fit, an option
/// chooses, or else the other columns, because one program has written them all. Otherwise the
/// table is refused.
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

struct TableSurvey {
    private let members: [(name: String, isNamed: Bool)]
    /// Nil for a column that the user keeps as text.
    private var columns: [ColumnSurvey?]
    private let advice: ImportAdvice
    private let firstYear: Int
    private var scratch = Bytes()

    /// Checks the days of two-digit years until the user has named the century.
    private static let firstYearDefault = 1970

    init(of table: CSVReader, _ advice: ImportAdvice) throws(CommandFailure) {
        let options = advice.options
        (members, self.advice) = (table.members, advice)
        firstYear = options.yearsFrom ?? Self.firstYearDefault
        columns = Array(repeating: options.noTypes ? nil : ColumnSurvey(), count: members.count)
        let names = members.map(\.name)
        for name in options.textColumn {
            guard let index = names.firstIndex(of: name) ?? table.body.header.column(name),
                index < names.count
            else {
                throw CommandFailure(
                    Diagnosis(
                        .error, "column_unknown", "there is no column \(CSVReader.shown([name]))",
                        advice: "--text-column with one of \(CSVReader.shown(names))"), .usage)
            }
            columns[index] = nil
        }
    }

    mutating func add(_ row: CSVRow) {
        for index in columns.indices where columns[index]?.isSettled == false {
            row.cells[index].bytes.withUnsafeBytes { cell in
                columns[index]?.add(
                    cell.withoutSpaces, line: row.line, firstYear: firstYear, scratch: &scratch)
            }
        }
    }

    func types() throws(CommandFailure) -> TableTypes {
        var spellings: [Spellings?] = []
        for index in columns.indices { spellings.append(try spelling(ofColumn: index)) }
        return TableTypes(members, spellings: spellings, firstYear: firstYear)
    }

    /// Returns nil for a column of text.
    private func spelling(ofColumn index: Int) throws(CommandFailure) -> Spellings? {
        guard let column = columns[index], column.isTyped else { return nil }
        let name = members[index].name
        func refusal(_ fact: String, _ other: String, _ change: (inout ImportOptions) -> Void)
            -> CommandFailure
        {
            CommandFailure(
                Diagnosis(
                    .error, "column_ambiguous", "in the column \(CSVReader.shown([name])), \(fact)",
                    advice: advice.correction(because: other, change)), .dataWrong)
        }
        let asText = ImportOptions.word("text-column", TextTable.printable(name))
        if let conflict = column.conflict {
            let fact =
                "\(conflict.text) has another spelling than the cells above; correct it, or give "
                + "--text-column"
            throw refusal(fact, "keeps the column as text") { $0.textColumn.append(name) }
        }
        var fitting = column.fitting
        for preferred in [advice.options.spellings, evidentSpellings] {
            let chosen = fitting.intersection(preferred)
            if chosen.count == 1, preferred.intersection(fitting.alternatives) == chosen {
                fitting = chosen
            }
        }
        // No country writes both a decimal comma and the month before the day.
        if fitting == [.dayFirst, .monthFirst], hasOnlyDecimalCommas { fitting = .dayFirst }
        if fitting.count > 1, let example = column.dependent {
            guard fitting != .numbers else {
                let fact = "\(example.text) may have a fraction or thousands; give --decimal-mark"
                throw refusal(fact, "or comma; or\(asText)") { $0.decimalMark = .point }
            }
            let fact = "the date \(example.text) has several readings; give --date-order"
            let order: ImportOptions.DateOrder = fitting.contains(.dayFirst) ? .dmy : .mdy
            throw refusal(fact, "dmy, mdy or ymd; or\(asText)") { $0.dateOrder = order }
        }
        if let example = column.shortYear, advice.options.yearsFrom == nil {
            let fact = "the date \(example.text) has no century; give --years-from"
            throw refusal(fact, "for the years \(firstYear) to \(firstYear + 99); or\(asText)") {
                $0.yearsFrom = firstYear
            }
        }
        return fitting.first
    }

    private var hasOnlyDecimalCommas: Bool {
        evidentSpellings.intersection([.numbers, .monthFirst]) == .comma
    }

    /// The spellings of the columns that have only one reading.
    private var evidentSpellings: Spellings {
        columns.reduce(into: []) { all, column in
            guard let column, column.isTyped, column.dependent != nil, column.fitting.count == 1
            else { return }
            all.formUnion(column.fitting)
        }
    }

    var warnings: [Diagnosis] {
        zip(members, columns).compactMap { member, column in
            guard let column else { return nil }
            let name = CSVReader.shown([member.name])
            if column.isTyped, let word = column.nullWord {
                let fact = "in \(name), cells such as \(word.text) become null"
                return Diagnosis(.warning, "null_assumed", fact, advice: nil)
            }
            guard let example = column.misfit, column.resemblance >= 0 else { return nil }
            let (reason, advice) = Self.explain(example.cell)
            return Diagnosis(
                .warning, "column_stays_text", "\(name) stays text: \(example.text) \(reason)",
                advice: advice.map { "\($0), and import again with --replace" })
        }
    }

    private static func explain(_ cell: Bytes) -> (reason: String, advice: String?) {
        let text = String(decoding: cell, as: UTF8.self)
        if text.contains(/^[0-9]{4}[-\/].*:[0-9]{2}\.[0-9]{6}0*[1-9]/) {
            return ("has more than six digits after the second", "round the times to microseconds")
        }
        if text.contains(/^[0+][0-9]+$/) { return ("would lose its first character", nil) }
        return (
            "has no type, or another one than the cells above",
            "write all as 1234.5, true or 2026-12-24T18:00:00Z, or leave the cell empty"
        )
    }
}
