/// `martlet import` and `martlet kv import`: write the entries of an export or of a table.
///
/// Entries are sent in order, and each batch is durable before the next is sent. Writing an entry
/// twice does no harm, so failed batches are retried and an interrupted import can be repeated.
internal import ArgumentParser
internal import Base
internal import Settings
internal import Terminal

struct ImportCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let group = Space.space.group
        let copy =
            Space.space == .raw
            ? "martlet export | martlet import --url http://other:7171"
            : "martlet export | martlet kv import   # copies the keys of the raw space"
        return CommandConfiguration(
            commandName: "import",
            abstract: "Store the entries of an export, or the rows of CSV or JSON.",
            discussion: """
                Replaces the values of keys that exist, and leaves other keys as they are. It
                can be repeated: an entry that is stored twice is the same as one stored once.

                  martlet \(group)import all.ndjson
                  martlet \(group)import users.ndjson.gz
                  martlet \(group)import staff.csv --prefix staff/ --key-column id --types
                  martlet \(group)import visits.tsv --prefix visits/ --row-numbers
                  \(copy)

                An entry is {"key":"a","value":"1"}. Bytes that are not text are in
                "key_base64" and "value_base64". With "expires_at":"2026-12-24T18:00:00Z" or
                "ttl_seconds":60 it expires. Entries may be on lines or in a JSON array, and
                the file may be UTF-8 or UTF-16, as it is or packed by gzip.

                A CSV or TSV file has a header with the columns key and value, unless
                --key-column, --key-columns or --row-numbers gives each row a key. With
                these, JSON is read as records with any members, and their numbers keep
                all digits. Of several rows with the same key, only the last remains.
                """)
    }

    @Argument(
        help: "The file. Standard input is read if it is `-` or left out.", completion: .file())
    var file: String?

    @OptionGroup var options: ImportOptions

    @Flag(help: "Print the numbers of entries and of stored keys as JSON.") var json = false
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect(to: Space.space)
        var entries = try ImportEntries(source(at: server), options: options)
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
        if !json, Space.space == .versioned, let types = entries.typesAdvice {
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

    private func source(at server: NodeClient) throws(CommandFailure) -> ImportInput.Source {
        let command = server.keyCommand("import" + (json ? " --json" : ""))
        var source = try ImportInput.Source(file, command: command) {
            "Type entries like {\"key\":\"a\",\"value\":\"1\"}, and Ctrl-D to end."
        }
        source.inputOptions = options.words
        return source
    }
}
