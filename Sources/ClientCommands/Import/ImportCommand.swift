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
                  \(copy)

                An entry is {"key":"a","value":"1"}. Bytes that are not text are in
                "key_base64" and "value_base64". With "expires_at":"2026-12-24T18:00:00Z" or
                "ttl_seconds":60 it expires. Entries may be on lines or in a JSON array, and
                the file may be UTF-8 or UTF-16, as it is or packed by gzip.

                A CSV or TSV file has a header with the columns key and value, unless
                --key-column names the column of the keys. With that option, JSON is read
                as records with any members, and their numbers keep all digits.
                """)
    }

    @Argument(
        help: "The file. Standard input is read if it is `-` or left out.", completion: .file())
    var file: String?

    @OptionGroup var options: ImportOptions

    @Option(
        name: [.long, .customLong("prefix")],
        help: ArgumentHelp("Put this text before every key.", valueName: "prefix"))
    var keyPrefix: String?

    @Flag(help: "Print the numbers of imported and expired entries as JSON.") var json = false
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect(to: Space.space)
        var entries = try ImportEntries(
            source(at: server), options: options, keyPrefix: Bytes((keyPrefix ?? "").utf8))
        var columns = ImportedColumns()
        var load = ImportLoad(server)
        do throws(CommandFailure) {
            try await copy(&entries, to: &load, &columns)
        } catch {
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
        if load.imported == 0, load.expired == 0 {
            let warning = Diagnosis(
                .warning, "input_empty",
                "there is no entry in the input; a failed export leaves an empty file",
                advice: nil)
            report(warning, format: .text)
        }
        if json {
            var object = JSONObject()
            object.add("imported", load.imported)
            object.add("expired", load.expired)
            if entries.hasTypes { object.add("columns", columns.json) }
            return printLine(object.text)
        }
        let expired = load.expired == 0 ? "" : "; \(load.expired) had expired"
        printLine(load.importedText + expired)
        for line in columns.lines(prefix: keyPrefix, at: server) { printLine(line) }
        if Space.space == .versioned, let advice = entries.typesAdvice {
            report(advice, format: .text)
        }
    }

    private func copy(
        _ entries: inout ImportEntries, to load: inout ImportLoad, _ columns: inout ImportedColumns
    ) async throws(CommandFailure) {
        var progress = ProgressLine()
        defer {
            progress.clear()
            for warning in entries.warnings { report(warning, format: .text) }
        }
        while let entry = try await next(&entries, &load) {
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
        let prefix = keyPrefix.map { " --prefix \(shellQuoted($0))" } ?? ""
        let command = server.keyCommand("import" + (json ? " --json" : "") + prefix)
        var source = try ImportInput.Source(file, command: command) {
            "Type entries like {\"key\":\"a\",\"value\":\"1\"}, and Ctrl-D to end."
        }
        source.inputOptions = options.words
        return source
    }
}
