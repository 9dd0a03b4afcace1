/// Writes the commands that the messages of an import suggest. None of them may lose a row.
///
/// So a column is suggested as the key only after a trial with the whole input, and row numbers
/// otherwise. History: (1) the advice named the first column, (2) it had three different values,
/// (3) the user pasted the command, and three of 344 rows remained.
///
/// Each command has a prefix, because the ids of two tables would otherwise be the same keys.
internal import Base
internal import Settings
internal import Terminal

struct ImportAdvice {
    let source: ImportInput.Source
    var options: ImportOptions
    /// The start of the input.
    var sample = Bytes()
    /// Whether the sample is the whole input. It is false within a trial, which begins no other.
    var canTry = false
    /// Whether rows have been stored. Other keys beside theirs would double them.
    var hasStored = false
    /// Whether the lines above the header may be rows, which a key from that header would skip.
    var hasRowsAboveHeader = false

    static let completeNote = "stores every row"

    /// Returns the command that reads the same input with changed options.
    func command(because reason: String? = nil, _ change: (inout ImportOptions) -> Void) -> String {
        var options = options
        change(&options)
        return "\(source.plainCommand)\(options.words) \(source.operand)"
            + (reason.map { "   # \($0)" } ?? "")
    }

    /// Returns the command that gives each row a key of its own.
    /// - Parameters:
    ///   - columns: the likeliest columns of a key, if there are any.
    ///   - other: a further option that the user may prefer.
    func keys(trying columns: [String] = [], or other: String? = nil) -> String {
        var changed = options
        changed.useKey(columns)
        var notes = [Self.completeNote]
        if !columns.isEmpty {
            var tried = canTry ? ImportEntries.trial(of: sample, from: source, changed) : nil
            if tried?.hasUnevenNumbers == true, options.keys == nil, options.padKeys == nil {
                // With zeros, the number 1 gets the key of the code 0000000001.
                changed.padKeys = RowKeys.digitsDefault
                tried = ImportEntries.trial(of: sample, from: source, changed)
            }
            if tried == nil {
                let option = columns.count > 1 ? "--key-columns" : "--key-column"
                let names = shellQuoted(columns.joined(separator: ","))
                if !canTry { notes.append("or \(option) \(names), if that is unique") }
                changed.useKey([])
            }
        }
        if hasStored || changed.keyPrefix == nil { changed.keyPrefix = ownPrefix }
        if hasStored { notes[0] += " below a new prefix, and leaves the keys of this run" }
        if let other { notes.append("or \(other)") }
        return command(because: notes.joined(separator: "; ")) { $0 = changed }
    }

    /// Returns the command that stores the whole rows of a table that was read as entries.
    var wholeRows: String {
        hasRowsAboveHeader ? remedy(.nameKeyColumns([])) : keys(trying: ["key"])
    }

    /// The warning for a `--no-header` that the user has not chosen. Numbers alone are no header.
    var doubtAboutFirstRow: Diagnosis? {
        guard options.noHeader,
            let row = CSVReader.sample(sample, layout: options.layout)?.body.first,
            !row.cells.allSatisfy({ $0.isBlank || $0.isNumeric })
        else { return nil }
        return Diagnosis(
            .warning, "row_assumed", "line \(row.line) is stored as a row, but may be the header",
            advice: command(because: "if that line names the columns") {
                ($0.noHeader, $0.replace, $0.prune) = (false, true, true)
            })
    }

    /// A folder below the prefix, named after the file: `sales.2026/` for `sales.2026.csv.gz`.
    var ownPrefix: String {
        var parts = source.file?.split(separator: "/").last?.split(separator: ".") ?? []
        if parts.count > 1, parts.last == "gz" { parts.removeLast() }
        if parts.count > 1 { parts.removeLast() }
        return "\(options.keyPrefix ?? "")\(parts.isEmpty ? "rows" : parts.joined(separator: "."))/"
    }

    func remedy(_ remedy: CSVMistake.Remedy) -> String {
        switch remedy {
        case .edit, .convertEncoding(from: nil): return "correct the line and repeat the command"
        case .convertEncoding(let name?):
            return conversion(from: name, because: "a guess; iconv -l lists the encodings")
        case .numberRows: return keys(or: "--skip-keyless")
        case .ignoreQuotes:
            return command(because: "if the quotes in this file are text") { $0.noQuotes = true }
        case .allowShortRows:
            return command(because: "unless the file is cut off") { $0.shortRows = true }
        case .addRowNames:
            var advice = self
            advice.options.rowNames = true
            let condition = "if the first column has no name, as in the files of R"
            return options.keys == nil || hasStored
                ? "\(advice.keys()), \(condition)" : advice.command(because: condition) { _ in }
        case .nameKeyColumns(let columns):
            let table = CSVReader.sample(sample, layout: options.layout)
            var advice = self
            if table?.hasQuotedRows == true { advice.options.noQuotes = true }
            if options.layout.names == nil, options.keys == nil, table?.mayHaveSingleName == true {
                return advice.remedy(.addRowNames)
            }
            if options.layout.names != nil || options.rowNames || table?.hasHeader != false {
                return advice.keys(trying: columns, or: columns.isEmpty ? "--key-columns A,B" : nil)
            }
            advice.options.noHeader = true
            return advice.keys(or: "without --no-header, if that line names the columns")
        }
    }

    /// - Parameter otherEncoding: the one that the input has if it is not Windows-1252.
    func diagnosis(_ warning: CSVReader.Warning, otherEncoding: String?) -> Diagnosis {
        let advice: String? =
            switch warning.kind {
            case .encoding:
                otherEncoding.map { conversion(from: $0, because: "if that is wrong; a guess") }
            case .columns: wholeRows
            case .title where hasRowsAboveHeader: wholeRows
            case .quotedRows: remedy(.ignoreQuotes)
            case .doubtfulHeader
            where CSVReader.sample(sample, layout: options.layout)?.mayHaveSingleName == true:
                command(because: "stores it too, if the line above names the second column") {
                    $0.rowNames = true
                }
            case .doubtfulHeader: command(because: "stores it too") { $0.noHeader = true }
            default: nil
            }
        let more = warning.count > 1 ? " (\(warning.count) such lines)" : ""
        return Diagnosis(.warning, warning.kind.rawValue, warning.fact + more, advice: advice)
    }

    /// Returns the command that stores the elements of a JSON array as records.
    var wrappedElements: String {
        var changed = options
        changed.useKey([])
        changed.keyPrefix = options.keyPrefix ?? ownPrefix
        var source = source
        source.inputOptions = changed.words
        return source.command(after: "jq -c '.[] | {value: .}'", because: "may round long numbers")
    }

    private func conversion(from encoding: String, because reason: String) -> String {
        var source = source
        source.inputOptions = options.words
        return source.command(after: "iconv -t UTF-8 -f \(encoding)", because: reason)
    }
}
