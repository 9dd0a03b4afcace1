/// One reading of the entries of an import, whose input is JSON or a table.
///
/// The content decides, because a pipe has no file name: JSON begins with a bracket.
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

struct ImportEntries {
    private(set) var input: ImportInput
    var advice: ImportAdvice
    /// One of the three readers exists.
    private var documents: ImportDocuments?
    private var records: ImportRecords?
    private(set) var table: CSVReader?
    /// Makes the values of whole rows. Without it they stay empty.
    private(set) var types: TableTypes?
    /// The number of entries that a later one with their key has superseded.
    private(set) var superseded = 0
    private let lastPlaces: [Fingerprint: Int]
    private var place = 0
    /// What each row needs of the options, whose members are slow to read.
    private let keyPrefix: Bytes
    private let lacksKeys: Bool

    /// The other parameters are the results of `ImportSurvey`.
    init(
        _ advice: ImportAdvice, footer: CSVFooter = CSVFooter(), types: TableTypes? = nil,
        lastPlaces: [Fingerprint: Int] = [:]
    ) throws(CommandFailure) {
        let options = advice.options
        (self.advice, self.types, self.lastPlaces) = (advice, types, lastPlaces)
        (keyPrefix, lacksKeys) = (Bytes((options.keyPrefix ?? "").utf8), options.lacksKeys)
        input = try ImportInput(advice.source)
        let start = try input.sample()
        if Self.isTable(advice) {
            table = try reader(ofTable: start)
            table?.footer = footer
        } else if options.keys == nil, !options.namesAsKeys {
            documents = ImportDocuments(start: start, source: advice.source)
        } else {
            records = ImportRecords(start: start, options: options)
        }
    }

    static func isTable(_ advice: ImportAdvice) -> Bool {
        let (start, options) = (advice.sample, advice.options)
        let kind = ImportStart(start)
        guard !kind.isBlank, !options.namesAsKeys, options.records == nil else { return false }
        guard kind.isBracketed, !options.isForTable else { return true }
        let isJSON = options.keys == nil ? kind.isJSON : ImportRecords.areFirst(in: start, options)
        return !isJSON && CSVReader.header(start, layout: options.layout) != nil
    }

    /// Reads a whole table to find its sums and notes. An entry may be called `total`, so entries
    /// have only the footer that the user names.
    static func footer(_ advice: ImportAdvice) throws(CommandFailure) -> CSVFooter {
        let options = advice.options
        guard isTable(advice), options.footerRows.map({ $0 > 0 }) ?? (options.keys != nil) else {
            return CSVFooter()
        }
        var entries = try Self(advice)
        guard let body = entries.table.take()?.body else { return CSVFooter() }
        var search = CSVFooterSearch(body, footerRows: options.footerRows)
        var isAtEnd = false
        while true {
            do throws(CSVMistake) {
                try search.read(isAtEnd: isAtEnd)
                if isAtEnd {
                    let footer = try search.footer()
                    return options.keys == nil ? CSVFooter(firstLine: footer.firstLine) : footer
                }
            } catch { throw advice.refusal(error) }
            if let text = try entries.input.next() {
                search.body.append(text)
            } else {
                isAtEnd = true
            }
        }
    }

    /// Whether the values are the whole rows of a table.
    var hasRows: Bool { table != nil && advice.options.keys != nil }
    var hasRecords: Bool { records?.keys != nil }
    /// The row of the last entry.
    var row: CSVRow? { table?.body.row }
    var keys: RowKeys? { table?.keys ?? records?.keys }
    /// The number of rows without a key.
    var skipped: Int { table?.keyless ?? records?.keyless ?? 0 }

    var warnings: [Diagnosis] {
        (table?.warnings.all ?? []).map { kind, fact, count in
            let more = count > 1 ? " (\(count) such lines)" : ""
            return Diagnosis(.warning, kind.rawValue, fact + more, advice: nil)
        }
    }

    /// Refuses the options that this kind of input cannot follow.
    func checkOptions() throws(CommandFailure) {
        let options = advice.options
        guard !hasRows else {
            return warnOfIgnored(
                ["--row-names": options.rowNames && table?.members.first?.isNamed == true],
                "on a header that is not one cell shorter than the rows")
        }
        guard !ImportStart(advice.sample).isBlank else { return }
        let circumstance =
            table == nil
            ? "on JSON, whose values keep their types" : "on entries, whose values are text"
        try refuseIgnored(
            [
                "--types": options.types && table != nil,
                "--no-types": options.noTypes && table == nil,
                "--text-column": !options.textColumn.isEmpty,
                "--decimal-mark": options.decimalMark != nil,
                "--date-order": options.dateOrder != nil, "--years-from": options.yearsFrom != nil,
            ], circumstance, advice: table == nil ? nil : advice.wholeRows)
        warnOfIgnored(["--types": options.types], circumstance)
    }

    /// Refuses an input in which every row was skipped.
    func checkEnd(count: Int) throws(CommandFailure) {
        guard count == 0, skipped > 0 else { return }
        let fact = "no row has a key in \(CSVReader.shown(advice.options.keyNames))"
        throw CommandFailure(
            Diagnosis(.error, "invalid_line", fact, advice: advice.keys()), .dataWrong)
    }

    /// Returns nil at the end of complete input.
    mutating func next() throws(CommandFailure) -> ImportEntry? {
        while let entry = try checkedEntry() {
            place += 1
            guard !lastPlaces.isEmpty, lastPlaces[Fingerprint(of: entry.key), default: 0] > place
            else { return entry }
            superseded += 1
        }
        return nil
    }

    private mutating func checkedEntry() throws(CommandFailure) -> ImportEntry? {
        var found = try read()
        // Rows and records without keys have been refused by now, with advice for their columns.
        guard !lacksKeys else { throw unusedOptionsRefusal }
        guard var entry = found.take() else { return nil }
        if !entry.key.isEmpty, !keyPrefix.isEmpty { entry.key.insert(contentsOf: keyPrefix, at: 0) }
        guard 1...Limits.keyBytes ~= entry.key.count else {
            let fact = "a key has 1 to \(Limits.keyBytes) bytes, and not \(entry.key.count)"
            throw advice.refusal(line: entry.line, fact, advice.remedy(.edit))
        }
        guard entry.value.count <= Limits.valueBytes else {
            let fact = "its value is larger than \(ByteSize(bytes: Limits.valueBytes))"
            throw advice.refusal(line: entry.line, fact, "divide it among several keys")
        }
        return entry
    }

    private mutating func read() throws(CommandFailure) -> ImportEntry? {
        if documents != nil { return try documents?.next(from: &input, advice) }
        if records != nil { return try records?.next(from: &input, advice) }
        guard var entry = try nextRow() else { return nil }
        guard types != nil, let row else { return entry }
        guard let object = types?.object(row) else {
            throw advice.refusal(
                line: entry.line, "the file has changed meanwhile", "repeat the command")
        }
        entry.value = object
        return entry
    }

    private mutating func nextRow() throws(CommandFailure) -> ImportEntry? {
        var isAtEnd = false
        while true {
            do throws(CSVMistake) {
                let entry = try table?.next(isAtEnd: isAtEnd)
                if entry != nil || isAtEnd { return entry }
            } catch { throw advice.refusal(error) }
            if let text = try input.next() { table?.append(text) } else { isAtEnd = true }
        }
    }

    private func reader(ofTable start: Bytes) throws(CommandFailure) -> CSVReader {
        let options = advice.options
        // Any text is a table if no column is required.
        if options.rowNumbers { try refuseLaterJSON(start) }
        do throws(CSVMistake) {
            return try CSVReader(start: start, layout: options.layout)
        } catch {
            if options.keys == nil, ImportStart(start).isAssignments { throw assignmentsRefusal }
            try refuseLaterJSON(start)
            throw advice.refusal(error)
        }
    }

    private func refuseLaterJSON(_ start: Bytes) throws(CommandFailure) {
        guard !advice.options.isForTable, ImportStart(start).hasLaterJSON else { return }
        throw advice.refusal(
            line: 1, "text precedes the JSON, such as a comment or a Markdown fence",
            "remove that text, and repeat the command; if the input is a table, add --separator")
    }

    private var unusedOptionsRefusal: CommandFailure {
        CommandFailure(
            Diagnosis(
                .error, "usage",
                "--records and --pad-keys need --key-column, --key-columns or --row-numbers",
                advice: advice.wholeRows), .usage)
    }

    /// The rules for quotes and variables differ between the programs that read such files. The
    /// filter passes a line that is no assignment on, so that the import refuses it.
    private var assignmentsRefusal: CommandFailure {
        let filter =
            ##"ltrimstr("\ufeff") | select(test("^\\s*(#|$)") | not) | "##
            + #"(capture("^\\s*(export +)?(?<key>[^\\s=]+)=(?<value>[^\r]*)") "#
            + "| {key, value}) // {key: .}"
        return advice.refusal(
            line: 1, "the input has lines of NAME=value, as a .env file does",
            advice.source.command(
                after: "jq -Rc \(shellQuoted(filter))", because: "keeps the quotes"))
    }
}
