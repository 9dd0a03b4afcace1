/// `martlet kv export` and `martlet raw export`: every entry as a line of JSON, for `import`,
/// jq and other programs that read lines.
///
/// A line contains what the scan returns of an entry. An export of the versioned space is a
/// snapshot: the cursor of each page has its version, and keeps that version readable. In the raw
/// space only each page is of one moment. An interrupted export prints the command that continues.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Settings
internal import Terminal

struct ExportCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let group = Space.space.group
        let consistency =
            Space.space == .raw
            ? "Entries that others write while it runs may be missing."
            : "All entries are of one moment, whatever others write while it runs."
        return CommandConfiguration(
            commandName: "export",
            abstract: "Print the \(Space.space.name) as lines of JSON, for martlet \(group)import.",
            discussion: """
                \(consistency)
                If it is interrupted, it prints the command that exports the rest, and its exit
                status is not 0. martlet backup saves both key spaces and the configuration.

                  martlet \(group)export > all.ndjson
                  martlet \(group)export users/ | gzip > users.ndjson.gz
                  martlet \(group)export | martlet \(group)import --url http://other:7171
                """)
    }

    @Argument(help: "Export only keys that begin with this text.") var prefix: String?

    @Option(
        help: ArgumentHelp(
            "Export only keys that follow this one, which is in base64: to go on after an "
                + "interruption.", valueName: "key"))
    var after: String?

    @Option(
        help: ArgumentHelp(
            "Export the rest of a scan: next_cursor is at the end of each of its pages.",
            valueName: "cursor"))
    var cursor: String?

    @OptionGroup var moment: Space.Moment
    @OptionGroup var form: TextForm
    @OptionGroup var values: ValueForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        try values.check(base64: form.base64)
        if cursor != nil, prefix != nil || after != nil || !moment.isNewest {
            throw ValidationError("--cursor excludes a prefix, --after and --at.")
        }
    }

    func run() async throws {
        var server = try connection.connect(to: Space.space)
        server.embedsValues = values.valueJson
        if let cursor {
            try check(cursor, at: server)
            return try await export(from: cursor, at: server)
        }
        var range = KeyRange(prefix: Key(try form.bytes(prefix ?? "", "the prefix")))
        if let after {
            let last = Key(try TextForm.decoded(after, "the key"))
            guard let next = Self.next(last) else { return }
            range.start = max(range.start, next)
        }
        let query = [
            "limit=\(Limits.entriesPerPageDefault)", try await moment.parameter(at: server),
            values.query,
        ]
        let page = try await server.page(
            of: range, query.filter { !$0.isEmpty }.joined(separator: "&"))
        page.emitEntries()
        try await export(
            from: page.text("next_cursor"), after: page.objects("entries").count, at: server)
    }

    /// Exports what a scan would still return.
    /// - Parameter exported: the number of entries that were printed before.
    private func export(
        from cursor: String?, after exported: Int = 0, at server: NodeClient
    ) async throws {
        var progress = ProgressLine(isWanted: !StandardStream.isInteractive(STDOUT_FILENO))
        defer { progress.clear() }
        var count = exported
        // Only a missing cursor marks the last page, and not the number of its entries.
        var next = cursor
        while let cursor = next {
            progress.show("\(counted(count, "entry", "entries")) exported")
            do throws(CommandFailure) {
                let page = try await server.page(from: cursor)
                page.emitEntries()
                count += page.objects("entries").count
                next = page.text("next_cursor")
            } catch {
                var failure = error
                // An expired snapshot cannot be continued.
                failure.diagnosis?.advice =
                    error.diagnosis?.code == ProblemCode.versionExpired.rawValue
                    ? server.keyCommand("export", because: "starts again with the current entries")
                    : server.keyCommand(
                        "export --cursor \(cursor)" + (values.valueJson ? " --value-json" : ""),
                        because: "prints the rest, to append to what is there")
                throw failure
            }
        }
    }

    private func check(_ text: String, at server: NodeClient) throws(CommandFailure) {
        func refused(_ fact: String, _ advice: String) -> CommandFailure {
            CommandFailure(Diagnosis(.error, "cursor_invalid", fact, advice: advice), .usage)
        }
        let cursor: ScanCursor
        do throws(DecodeError) {
            cursor = try ScanCursor(text: Bytes(text.utf8))
        } catch {
            throw refused("the cursor is damaged: \(error)", "copy the whole text of next_cursor")
        }
        guard !cursor.isKeysOnly, cursor.delimiter == nil else {
            throw refused(
                "the cursor belongs to a scan that leaves out values or folds keys",
                server.keyCommand("export", because: "exports everything"))
        }
        guard cursor.space == Space.space else {
            throw refused(
                "the cursor belongs to a scan of the \(cursor.space.name)",
                server.command("\(cursor.space.group)export --cursor \(text)"))
        }
    }

    /// Returns the smallest valid key after `key`, or nil if there is none. A key of the maximum
    /// length cannot be extended by a byte.
    private static func next(_ key: Key) -> Key? {
        key.bytes.count < Limits.keyBytes ? key.successor : key.prefixSuccessor
    }
}
