/// The entries of the input of `martlet import`, which is JSON or a table.
///
/// The content decides, because a pipe has no file name: JSON begins with a bracket.
internal import Base
internal import Settings
internal import Terminal

struct ImportEntries {
    private(set) var input: ImportInput
    private let options: ImportOptions
    private let keyPrefix: Bytes
    /// One of the three readers exists once the start of the input has been read.
    private var documents: ImportDocuments?
    private var records: ImportRecords?
    private var table: CSVReader?
    /// The types of the rows so far, and with `--types` those of all rows from the first reading.
    private var survey: TableTypes?
    private var types: TableTypes?
    private var looksLikeAssignments = false

    /// White space and the bytes of a byte-order mark.
    private static let blanks: Set<UInt8> = [0x20, 0x09, 0x0A, 0x0D, 0xEF, 0xBB, 0xBF]

    /// The lines that decide whether `--types` is advised.
    private static let sampleLines = 1_000

    /// With `--types`, this reads and checks the whole input.
    init(_ source: ImportInput.Source, options: ImportOptions, keyPrefix: Bytes)
        throws(CommandFailure)
    {
        var types: TableTypes?
        if options.types {
            types = try source.rewinding { () throws(CommandFailure) in
                var entries = Self(try ImportInput(source), options, keyPrefix)
                var progress = ProgressLine()
                defer { progress.clear() }
                while let entry = try entries.next() {
                    if entry.line % 10_000 == 0 { progress.show("\(entry.line) lines checked") }
                }
                return entries.survey
            }
        }
        self.init(try ImportInput(source), options, keyPrefix)
        self.types = types
    }

    private init(_ input: ImportInput, _ options: ImportOptions, _ keyPrefix: Bytes) {
        self.input = input
        self.options = options
        self.keyPrefix = keyPrefix
    }

    /// Whether the values are rows whose members have types.
    var hasTypes: Bool { types != nil || (records != nil && options.keyColumn != nil) }

    /// Names the columns other than the key that `--types` would have converted.
    var typesAdvice: Diagnosis? {
        let names = survey?.convertedNames.filter {
            $0.lowercased() != options.keyColumn?.lowercased()
        }
        guard let names, !names.isEmpty else { return nil }
        return Diagnosis(
            .warning, "types_unused",
            "the cells of \(CSVReader.shown(names)) are stored as text, which no query can sum",
            advice: options.command(for: input.source) { $0.types = true })
    }

    var warnings: [Diagnosis] {
        let found = table?.warnings ?? [records?.warning].compactMap(\.self)
        return (types?.warnings(for: input.source) ?? [])
            + found.map { warning in
                let more = warning.count > 1 ? " (\(warning.count) such lines)" : ""
                return Diagnosis(
                    .warning, warning.kind.rawValue, warning.fact + more,
                    advice: warning.kind == .encoding
                        ? conversion(because: "if that is wrong") : nil)
            }
    }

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
        if documents != nil { return try documents?.next(from: &input) }
        if records != nil { return try records?.next(from: &input) }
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
        let keyColumn = options.keyColumn
        var start = Bytes()
        var first: UInt8?
        var hasBracket: Bool { first.map("{[".utf8.contains) ?? false }
        var isJSON: Bool { keyColumn == nil && hasBracket }
        while !isJSON, start.count < CSVReader.startBytes, let more = try input.next() {
            start += more
            first = first ?? more.first { !Self.blanks.contains($0) }
        }
        if let (fact, advice) = input.source.wrapping(of: start) { throw refused(1, fact, advice) }
        guard first != nil, !isJSON, !options.namesAsKeys, options.records == nil,
            !hasBracket || !ImportRecords.areFirst(in: start, keyColumn: keyColumn)
        else { return beginJSON(start) }
        looksLikeAssignments = keyColumn == nil && Self.isAssignments(start)
        do throws(CSVMistake) {
            table = try CSVReader(start: start, keyColumn: keyColumn)
        } catch {
            guard !hasBracket else { return beginJSON(start) }
            guard !looksLikeAssignments, Self.hasLaterJSON(start) else { throw refused(error) }
            throw refused(
                1, "text precedes the JSON, such as a comment or a Markdown fence",
                "remove the lines that are not JSON, and repeat the command")
        }
        table?.shouldMakeObjects = !options.types
        if let table, keyColumn != nil, types == nil {
            survey = try TableTypes(of: table, options: options)
        }
    }

    private mutating func beginJSON(_ start: Bytes) {
        if options.keyColumn == nil, !options.namesAsKeys {
            documents = ImportDocuments(start: start, source: input.source)
        } else {
            records = ImportRecords(start: start, options: options)
        }
    }

    private static func hasLaterJSON(_ start: Bytes) -> Bool {
        String(decoding: start.prefix(1 << 10), as: UTF8.self).contains(/\R\[?\s*\{\s*"[^"]+"\s*:/)
    }

    /// Whether the first line that is not a comment is `NAME=value`.
    private static func isAssignments(_ start: Bytes) -> Bool {
        let lines = String(decoding: start, as: UTF8.self).split(whereSeparator: \.isNewline)
        let first = lines.first { !$0.contains(/^\u{FEFF}?\s*(#|$)/) }
        return first?.contains(/^\u{FEFF}?(export +)?[A-Za-z_][A-Za-z0-9_.]*=/) ?? false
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
        let source = input.source
        if looksLikeAssignments {
            // The rules for quotes and variables differ between the programs that read such files.
            let filter = #"capture("^(export +)?(?<key>[\\w.]+)=(?<value>[^\r]*)") | {key, value}"#
            return refused(
                1, "the input has lines of NAME=value, as a .env file does",
                source.command(after: "jq -Rc \(shellQuoted(filter))", because: "keeps the quotes"))
        }
        let advice =
            switch mistake.remedy {
            case .edit: "correct the line and repeat the command"
            case .convertEncoding: conversion(because: "with the encoding of the file")
            case .nameKeyColumn(let name):
                options.command(for: source) { $0.keyColumn = name }
                    + "   # stores rows as JSON; or add the first line key,value"
            }
        return refused(mistake.line, mistake.fact, advice)
    }

    private func conversion(because reason: String) -> String {
        input.source.command(after: "iconv -t UTF-8 -f WINDOWS-1251", because: reason)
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
