/// Copies the entries of an import to a node, and reports the result.
///
/// Entries are sent in order, and each batch is durable before the next is sent. Writing an entry
/// twice does no harm, so failed batches are retried and an interrupted import can be repeated.
internal import Base
internal import Settings
internal import Terminal

package struct ImportRun {
    private let file: String?
    private let options: ImportOptions
    private let json: Bool
    private let server: NodeClient

    package init(of file: String?, options: ImportOptions, json: Bool, at server: NodeClient) {
        self.file = file
        self.options = options
        self.json = json
        self.server = server
    }

    package func run() async throws {
        var entries = try ImportEntries(source(), options: options)
        var columns = ImportedColumns()
        let isProtected = options.rowNumbers && !options.replace
        var load = ImportLoad(server, protecting: isProtected ? NumberedRows(entries.advice) : nil)
        do throws(CommandFailure) {
            try await copy(&entries, to: &load, &columns)
        } catch {
            // Only the error has advice, because the others would meet the same error.
            for var warning in repetition(load, entries.advice) + entries.warnings {
                warning.advice = nil
                report(warning, format: .text)
            }
            guard load.imported > 0 else { throw error }
            var failure = error
            let fact = "\(load.importedText), then: \(error.diagnosis?.fact ?? "")"
            let doubt =
                error.status == .dataWrong && entries.input.isUnconfirmed
                ? "; the imported keys and values may be wrong, because only the end of gzip "
                    + "data has a checksum" : ""
            failure.diagnosis?.fact = fact + doubt
            throw failure
        }
        if load.imported == 0, entries.skipped > 0 {
            throw CommandFailure(
                Diagnosis(
                    .error, "invalid_line",
                    "no row has a key in \(CSVReader.shown(options.keyNames))",
                    advice: entries.advice.keys()), .dataWrong)
        }
        entries.noteComplete()
        for warning in warnings(entries, load) { report(warning, format: .text) }
        guard !json else {
            var object = JSONObject()
            object.add("imported", load.imported)
            object.add("expired", load.expired)
            object.add(load.keys.isExact ? "keys" : "keys_at_most", load.keys.count)
            if options.skipKeyless { object.add("skipped", entries.skipped) }
            if entries.hasTypes { object.add("columns", columns.json) }
            return printLine(object.text)
        }
        printLine(summary(load, skipped: entries.skipped))
        for line in columns.lines(prefix: options.keyPrefix, at: server) { printLine(line) }
    }

    /// Scripts compare this line, so it names the number of keys only if that is another one.
    private func summary(_ load: ImportLoad, skipped: Int) -> String {
        var parts = [load.importedText]
        if load.keys.count < load.imported || !load.keys.isExact {
            parts.append("\(load.keys.isExact ? "" : "at most ")\(counted(load.keys.count)) stored")
        }
        if load.expired > 0 { parts.append("\(load.expired) had expired") }
        if skipped > 0 { parts.append("\(skipped) had no key") }
        return parts.joined(separator: "; ")
    }

    private func warnings(_ entries: ImportEntries, _ load: ImportLoad) -> [Diagnosis] {
        var all = repetition(load, entries.advice) + entries.warnings
        if load.imported == 0, load.expired == 0 {
            let fact = "there is no entry in the input; a failed export leaves an empty file"
            all.append(Diagnosis(.warning, "input_empty", fact, advice: nil))
        }
        if Set(options.keyColumn).count > 1, load.repeated == nil {
            all.append(
                Diagnosis(
                    .warning, "key_column_ignored", "only the last --key-column is the key",
                    advice: entries.advice.keys(trying: options.keyColumn)))
        }
        var refinements = entries.refinements
        if !json, server.space == .versioned, let types = entries.typesAdvice {
            refinements.append(types)
        }
        // Their commands would lose the same rows again.
        if load.repeated != nil || entries.mayLackRows {
            for index in refinements.indices { refinements[index].advice = nil }
        }
        return all + refinements
    }

    private func repetition(_ load: ImportLoad, _ advice: ImportAdvice) -> [Diagnosis] {
        guard let entry = load.repeated else { return [] }
        let count = load.imported - load.keys.count
        let fact =
            "line \(entry.line) replaces an earlier row with the key \(CSVReader.shown(entry.key))"
            + (count > 1 ? " (\(count) such lines)" : "")
        let command =
            options.keyColumn.count > 1
            ? advice.keys(trying: options.keyColumn) : advice.keys(or: "--key-columns A,B")
        return [
            Diagnosis(.warning, "key_repeated", fact, advice: options.keys == nil ? nil : command)
        ]
    }

    private func copy(
        _ entries: inout ImportEntries, to load: inout ImportLoad, _ columns: inout ImportedColumns
    ) async throws(CommandFailure) {
        var progress = ProgressLine()
        defer { progress.clear() }
        while let entry = try await next(&entries, &load) {
            entries.noteStored()
            if entries.hasTypes { columns.add(entry) }
            guard load.add(entry) else { continue }
            try await load.flush()
            progress.show(load.importedText)
        }
        try await load.flush()
    }

    /// Reads an entry. Before it reports invalid input, it writes the preceding entries, unless
    /// they may be damaged too.
    private func next(
        _ entries: inout ImportEntries, _ load: inout ImportLoad
    ) async throws(CommandFailure) -> ImportEntry? {
        do throws(CommandFailure) {
            return try entries.next()
        } catch {
            if !entries.input.isUnconfirmed { try await load.flush() }
            throw error
        }
    }

    private func source() throws(CommandFailure) -> ImportInput.Source {
        let command = server.keyCommand("import" + (json ? " --json" : ""))
        var source = try ImportInput.Source(file, command: command) {
            "Type entries like {\"key\":\"a\",\"value\":\"1\"}, and Ctrl-D to end."
        }
        source.inputOptions = options.words
        return source
    }
}
