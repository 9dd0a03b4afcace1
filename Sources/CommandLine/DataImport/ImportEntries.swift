/// The entries of the input of `martlet import`, which is JSON or a table.
///
/// The content decides, because a pipe has no file name: JSON begins with a bracket.
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

struct ImportEntries {
    private(set) var input: ImportInput
    private(set) var advice: ImportAdvice
    private let options: ImportOptions
    /// What each row needs of `options`, whose members are slow to read.
    private let keyPrefix: Bytes
    private let lacksKeys: Bool
    private let surveyedLines: Int
    /// One of the three readers exists once the start of the input has been read.
    private var documents: ImportDocuments?
    private var records: ImportRecords?
    private var table: CSVReader?
    /// The types of the rows so far, and with `--types` those of all rows from the first reading.
    private var survey: TableTypes?
    private var types: TableTypes?

    /// The lines that decide whether `--types` is advised.
    private static let sampleLines = 1_000

    /// With `--types`, this reads and checks the whole input. It does the same with a file that is
    /// not UTF-8, whose last line may show that the assumed encoding is wrong.
    /// - Parameter shouldCheck: checks the whole input in any case.
    init(
        _ source: ImportInput.Source, options: ImportOptions, shouldCheck: Bool
    ) throws(CommandFailure) {
        var types: TableTypes?
        let isFile = source.isFile
        let isUTF8 = isFile ? try ImportInput.isUTF8(source) : true
        if options.types || shouldCheck || !isUTF8 {
            types = try source.rewinding { () throws(CommandFailure) in
                let input = isFile ? ImportInput(trusting: source) : try ImportInput(source)
                var entries = Self(input, options)
                var progress = ProgressLine()
                defer { progress.clear() }
                while let entry = try entries.next() {
                    if entry.line % 10_000 == 0 { progress.show("\(entry.line) lines checked") }
                }
                return options.types ? entries.survey : nil
            }
        }
        self.init(ImportInput(trusting: source), options)
        self.types = types
    }

    private init(_ input: ImportInput, _ options: ImportOptions) {
        self.input = input
        self.options = options
        keyPrefix = Bytes((options.keyPrefix ?? "").utf8)
        lacksKeys = options.lacksKeys
        surveyedLines = options.types ? .max : Self.sampleLines
        advice = ImportAdvice(source: input.source, options: options)
    }

    /// Reads a whole input without storing it. Returns nil unless each row has a key of its own.
    static func trial(
        of text: Bytes, from source: ImportInput.Source, _ options: ImportOptions
    ) -> RowKeys? {
        var entries = Self(ImportInput(exhausted: source), options)
        return entries.uniqueKeys(after: text) { _ in false }
    }

    /// The same for a file of any size.
    /// - Parameter isEnough: ends the trial early, with the keys up to that row.
    static func trial(
        of source: ImportInput.Source, _ options: ImportOptions,
        until isEnough: (RowKeys) -> Bool = { _ in false }
    ) throws(CommandFailure) -> RowKeys? {
        try source.rewinding { () throws(CommandFailure) in
            var entries = Self(ImportInput(trusting: source), options)
            return entries.uniqueKeys(after: try entries.input.sample(), until: isEnough)
        }
    }

    private mutating func uniqueKeys(after start: Bytes, until isEnough: (RowKeys) -> Bool)
        -> RowKeys?
    {
        var seen = SeenKeys()
        do throws(CommandFailure) {
            try chooseReader(start)
            // Keys do not depend on the types of the columns.
            survey = nil
            while let entry = try next() {
                guard seen.insert(entry.key), seen.isExact else { return nil }
                if let keys, isEnough(keys) { break }
            }
        } catch {
            // If the mistake has another cause than the keys, the next import reports it.
            return nil
        }
        return keys
    }

    /// Whether the values are rows whose members have types.
    var hasTypes: Bool { types != nil || records?.keys != nil }

    /// The number of rows without a key.
    var skipped: Int { readerWarnings.first { $0.kind == .keyless }?.count ?? 0 }

    private var keys: RowKeys? { table?.keys ?? records?.keys }

    private var readerWarnings: [CSVReader.Warning] {
        table?.warnings ?? [records?.warning].compactMap(\.self)
    }

    /// Names the columns other than the key that `--types` would have converted.
    var typesAdvice: Diagnosis? {
        let keyNames = options.keyNames.map { $0.lowercased() }
        let names = survey?.convertedNames.filter { !keyNames.contains($0.lowercased()) }
        guard let names, !names.isEmpty else { return nil }
        return Diagnosis(
            .warning, "types_unused",
            "the cells of \(CSVReader.shown(names)) are stored as text, which no query can sum",
            advice: advice.command { $0.types = true })
    }

    /// Whether a warning says that rows may be missing.
    var mayLackRows: Bool {
        readerWarnings.contains { [.quotedRows, .doubtfulHeader].contains($0.kind) }
    }

    var warnings: [Diagnosis] {
        readerWarnings.map { advice.diagnosis($0, otherEncoding: table?.otherEncoding) }
    }

    /// The warnings about how a complete table was stored.
    var refinements: [Diagnosis] {
        let found = types?.warnings(advice) ?? []
        guard options.keys != nil, keys?.hasUnevenNumbers == true else { return found }
        let option =
            options.padKeys == nil ? "--pad-keys \(RowKeys.digitsDefault)" : "a larger --pad-keys"
        return found + [
            Diagnosis(
                .warning, "keys_unsorted", "the numbers in the keys sort as text: 1, 10, 2",
                advice: "\(option)   # with a new --prefix, because it changes the keys")
        ]
    }

    func warnOfIgnoredOptions() {
        if let table {
            warnOfIgnored(
                ["--row-names": options.rowNames && table.members.first?.isNamed == true],
                "on a header that is not one cell shorter than the rows")
        } else {
            warnOfIgnored(
                [
                    "--types": options.types, "--text-column": !options.textColumn.isEmpty,
                    "--decimal-mark": options.decimalMark != nil,
                ], "on JSON, whose values keep their types")
        }
    }

    /// Notes that the returned entries are written before any advice can be followed.
    mutating func noteStored() { advice.hasStored = true }

    /// Notes that every numbered row is this input's own, so that advice may replace it.
    mutating func noteComplete() { advice.options.replace = options.rowNumbers }

    /// Returns nil at the end of complete input.
    mutating func next() throws(CommandFailure) -> ImportEntry? {
        if documents == nil, records == nil, table == nil { try begin() }
        let found = try read()
        // Rows and records without keys have been refused by now, with advice for their columns.
        guard !lacksKeys else { throw unusedOptionsRefusal }
        guard var entry = found else { return nil }
        if !entry.key.isEmpty { entry.key.insert(contentsOf: keyPrefix, at: 0) }
        guard 1...Limits.keyBytes ~= entry.key.count else {
            let fact = "a key has 1 to \(Limits.keyBytes) bytes, and not \(entry.key.count)"
            throw refused(entry.line, fact, "correct the line and repeat the command")
        }
        guard entry.value.count <= Limits.valueBytes else {
            let fact = "its value is larger than \(ByteSize(bytes: Limits.valueBytes))"
            throw refused(entry.line, fact, "divide it among several keys")
        }
        return entry
    }

    private mutating func read() throws(CommandFailure) -> ImportEntry? {
        if documents != nil { return try documents?.next(from: &input, advice) }
        if records != nil { return try records?.next(from: &input, advice) }
        guard var entry = try nextRow(), let cells = table?.cells else { return nil }
        if let types {
            guard let object = types.object(cells) else {
                throw refused(entry.line, "the file has changed meanwhile", "repeat the command")
            }
            entry.value = object
        } else if entry.line <= surveyedLines {
            survey?.add(cells, line: entry.line)
        }
        return entry
    }

    private mutating func begin() throws(CommandFailure) {
        // Entries need no sample, and a pipe may deliver them slowly.
        let isStream = options.keys == nil && !options.isForTable && !input.source.isFile
        let start = try input.sample { isStream && ImportStart($0).isBracketed }
        if let (fact, advice) = input.source.wrapping(of: start) { throw refused(1, fact, advice) }
        (advice.sample, advice.canTry) = (
            start, input.isAtEnd && start.count < CSVReader.startBytes
        )
        try chooseReader(start)
        if !input.source.isFile, !TextScan.isUTF8(start) { try checkEncodingOfStart() }
    }

    /// A pipe cannot be read twice, but the part that has arrived can.
    private func checkEncodingOfStart() throws(CommandFailure) {
        guard var copy = table else { return }
        do throws(CSVMistake) {
            while try copy.next() != nil {}
            if input.isAtEnd { _ = try copy.last() }
        } catch {
            // Any other mistake is reported when the rows before it are written.
            if case .convertEncoding = error.remedy { throw refused(error) }
        }
    }

    private mutating func chooseReader(_ start: Bytes) throws(CommandFailure) {
        let kind = ImportStart(start)
        let mayBeJSON = kind.isBracketed && !options.isForTable
        guard !kind.isBlank, !options.namesAsKeys, options.records == nil,
            !mayBeJSON || (options.keys != nil && !ImportRecords.areFirst(in: start, options))
        else { return beginJSON(start) }
        // Any text is a table if no column is required.
        if options.rowNumbers { try refuseLaterJSON(start) }
        do throws(CSVMistake) {
            table = try CSVReader(start: start, layout: options.layout)
        } catch {
            guard !mayBeJSON else { return beginJSON(start) }
            if options.keys == nil, kind.isAssignments { throw assignmentsRefusal }
            try refuseLaterJSON(start)
            throw refused(error)
        }
        advice.hasRowsAboveHeader = table?.headerPlace != .first
        table?.shouldMakeObjects = !options.types
        if let table, options.keys != nil, types == nil {
            survey = try TableTypes(of: table, options: options)
        }
    }

    private mutating func beginJSON(_ start: Bytes) {
        if options.keys == nil, !options.namesAsKeys {
            documents = ImportDocuments(start: start, source: input.source)
        } else {
            records = ImportRecords(start: start, options: options)
        }
    }

    private func refuseLaterJSON(_ start: Bytes) throws(CommandFailure) {
        guard !options.isForTable, ImportStart(start).hasLaterJSON else { return }
        throw refused(
            1, "text precedes the JSON, such as a comment or a Markdown fence",
            "remove that text, and repeat the command; if the input is a table, add --separator")
    }

    private mutating func nextRow() throws(CommandFailure) -> ImportEntry? {
        while true {
            do throws(CSVMistake) {
                if let entry = try table?.next() { return entry }
            } catch { throw refused(error) }
            guard let text = try input.next() else { break }
            table?.append(text)
        }
        do throws(CSVMistake) { return try table?.last() } catch { throw refused(error) }
    }

    private func refused(_ mistake: CSVMistake) -> CommandFailure {
        refused(mistake.line, mistake.fact, advice.remedy(mistake.remedy))
    }

    private var unusedOptionsRefusal: CommandFailure {
        CommandFailure(
            Diagnosis(
                .error, "usage",
                "--types, --records and --pad-keys need --key-column, --key-columns or "
                    + "--row-numbers", advice: advice.wholeRows), .usage)
    }

    /// The rules for quotes and variables differ between the programs that read such files. The
    /// filter passes a line that is no assignment on, so that the import refuses it.
    private var assignmentsRefusal: CommandFailure {
        let filter =
            ##"ltrimstr("\ufeff") | select(test("^\\s*(#|$)") | not) | "##
            + #"(capture("^\\s*(export +)?(?<key>[^\\s=]+)=(?<value>[^\r]*)") "#
            + "| {key, value}) // {key: .}"
        return refused(
            1, "the input has lines of NAME=value, as a .env file does",
            input.source.command(
                after: "jq -Rc \(shellQuoted(filter))", because: "keeps the quotes"))
    }

    private func refused(_ line: Int, _ fact: String, _ advice: String) -> CommandFailure {
        CommandFailure(
            Diagnosis(.error, "invalid_line", "line \(line): \(fact)", advice: advice), .dataWrong)
    }
}
