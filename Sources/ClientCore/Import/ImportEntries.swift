/// The entries of the input of `martlet import`, which is JSON or a table.
///
/// The content decides, because a pipe has no file name: JSON begins with a bracket.
internal import Base
internal import Settings
internal import Terminal

struct ImportEntries {
    private(set) var input: ImportInput
    private(set) var advice: ImportAdvice
    private let options: ImportOptions
    private let keyPrefix: Bytes
    /// One of the three readers exists once the start of the input has been read.
    private var documents: ImportDocuments?
    private var records: ImportRecords?
    private var table: CSVReader?
    /// The types of the rows so far, and with `--types` those of all rows from the first reading.
    private var survey: TableTypes?
    private var types: TableTypes?

    /// White space and the bytes of a byte-order mark.
    private static let blanks: Set<UInt8> = [0x20, 0x09, 0x0A, 0x0D, 0xEF, 0xBB, 0xBF]

    /// The lines that decide whether `--types` is advised.
    private static let sampleLines = 1_000

    /// With `--types`, this reads and checks the whole input.
    init(_ source: ImportInput.Source, options: ImportOptions) throws(CommandFailure) {
        var types: TableTypes?
        if options.types {
            types = try source.rewinding { () throws(CommandFailure) in
                var entries = Self(try ImportInput(source), options)
                var progress = ProgressLine()
                defer { progress.clear() }
                while let entry = try entries.next() {
                    if entry.line % 10_000 == 0 { progress.show("\(entry.line) lines checked") }
                }
                return entries.survey
            }
        }
        self.init(try ImportInput(source), options)
        self.types = types
    }

    private init(_ input: ImportInput, _ options: ImportOptions) {
        self.input = input
        self.options = options
        keyPrefix = Bytes((options.keyPrefix ?? "").utf8)
        advice = ImportAdvice(source: input.source, options: options)
    }

    /// Reads a whole input without storing it. Returns nil unless each row has a key of its own.
    static func trial(
        of text: Bytes, from source: ImportInput.Source, _ options: ImportOptions
    ) -> RowKeys? {
        var entries = Self(ImportInput(exhausted: source), options)
        var seen = SeenKeys()
        do throws(CommandFailure) {
            try entries.chooseReader(text)
            while let entry = try entries.next() {
                guard seen.insert(entry.key) else { return nil }
            }
        } catch {
            // If the mistake has another cause than the keys, the next import reports it.
            return nil
        }
        return entries.keys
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

    var warnings: [Diagnosis] { readerWarnings.map(advice.diagnosis) }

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

    /// Notes that the returned entries are written before any advice can be followed.
    mutating func noteStored() { advice.hasStored = true }

    /// Notes that every numbered row is this input's own, so that advice may replace it.
    mutating func noteComplete() { advice.options.replace = options.rowNumbers }

    /// Returns nil at the end of complete input.
    mutating func next() throws(CommandFailure) -> ImportEntry? {
        if documents == nil, records == nil, table == nil { try begin() }
        guard var entry = try read() else { return nil }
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
        } else if options.types || entry.line <= Self.sampleLines {
            survey?.add(cells, line: entry.line)
        }
        return entry
    }

    private mutating func begin() throws(CommandFailure) {
        var start = Bytes()
        var first: UInt8?
        while start.count < CSVReader.startBytes, let more = try input.next() {
            start += more
            first = first ?? more.first { !Self.blanks.contains($0) }
            // Entries need no sample, and a pipe may deliver them slowly.
            if Self.isBracket(first), options.keys == nil, !options.isForTable, !input.source.isFile
            {
                break
            }
        }
        if let (fact, advice) = input.source.wrapping(of: start) { throw refused(1, fact, advice) }
        (advice.sample, advice.canTry) = (
            start, input.isAtEnd && start.count < CSVReader.startBytes
        )
        try chooseReader(start)
    }

    private mutating func chooseReader(_ start: Bytes) throws(CommandFailure) {
        let first = start.first { !Self.blanks.contains($0) }
        let mayBeJSON = Self.isBracket(first) && !options.isForTable
        guard first != nil, !options.namesAsKeys, options.records == nil,
            !mayBeJSON || (options.keys != nil && !ImportRecords.areFirst(in: start, options))
        else { return beginJSON(start) }
        // Any text is a table if no column is required.
        if options.rowNumbers { try refuseLaterJSON(start) }
        do throws(CSVMistake) {
            table = try CSVReader(start: start, layout: options.layout)
        } catch {
            guard !mayBeJSON else { return beginJSON(start) }
            if options.keys == nil, Self.isAssignments(start) { throw assignmentsRefusal }
            try refuseLaterJSON(start)
            throw refused(error)
        }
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

    private static func isBracket(_ byte: UInt8?) -> Bool { byte.map("{[".utf8.contains) ?? false }

    private func refuseLaterJSON(_ start: Bytes) throws(CommandFailure) {
        guard !options.isForTable, Self.hasLaterJSON(start) else { return }
        throw refused(
            1, "text precedes the JSON, such as a comment or a Markdown fence",
            "remove that text, and repeat the command; if the input is a table, add --separator")
    }

    private static func hasLaterJSON(_ start: Bytes) -> Bool {
        String(decoding: start.prefix(1 << 10), as: UTF8.self).contains(/\R\[?\s*\{\s*"[^"]+"\s*:/)
    }

    /// Whether the first line that is not a comment is `NAME=value`.
    private static func isAssignments(_ start: Bytes) -> Bool {
        let lines = String(decoding: start, as: UTF8.self).split(whereSeparator: \.isNewline)
        let first = lines.first { !$0.contains(/^\u{FEFF}?\s*(#|$)/) }
        return first?.contains(/^\u{FEFF}?(?!(?i:sep)=)(export +)?[A-Za-z_][A-Za-z0-9_.]*=/)
            ?? false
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

extension ImportInput.Source {
    /// Recognizes text inside of an archive or an HTTP response.
    fileprivate func wrapping(of start: Bytes) -> (fact: String, advice: String)? {
        // The header of a tar archive has this at its end.
        if start.dropFirst(257).starts(with: "ustar".utf8), start.prefix(257).contains(0) {
            return ("the input is a tar archive", command(after: "tar -xOf"))
        }
        guard start.starts(with: "HTTP/".utf8) else { return nil }
        return (
            "the input begins with the header of an HTTP response",
            command(after: "sed '1,/^\\r*$/d'", because: "or curl without -i")
        )
    }
}
