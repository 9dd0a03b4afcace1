/// `martlet kv scan` and `martlet raw scan`: entries in key order, page after page, so that a scan
/// of any length needs the memory of one page.
///
/// On a terminal each page is a table; in a pipe each entry is a line, key and value with a tab
/// between. Backslashes, control characters and bytes that are not UTF-8 are escaped, so that a
/// line is one entry; a prefix that stands for many has no tab. `--base64` prints without loss,
/// `--json` prints the server's pages, and `--output yaml` each page as a document.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Settings

struct ScanCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let group = Space.space.group
        let moment = Space.space == .raw ? "" : " All entries are of one moment."
        return CommandConfiguration(
            commandName: "scan",
            abstract: "List keys and values in the order of the keys.\(moment)",
            discussion: """
                Prints a table, for people and for tools like cut. To save entries and load
                them again, use martlet \(group)export and martlet \(group)import.

                  martlet \(group)scan                          # everything
                  martlet \(group)scan users/ --limit 10
                  martlet \(group)scan --start a --end b --keys
                  martlet \(group)scan photos/ --delimiter /    # like the folders in photos/
                  martlet \(group)scan --json | jq -r '.entries[].key'
                """)
    }

    @OptionGroup var range: KeyRangeOptions

    @Option(help: ArgumentHelp("List at most this many entries. [all]", valueName: "n"))
    var limit: Int?

    @Option(
        help: ArgumentHelp(
            "Show keys that are the same up to this text as one line, like a folder. "
                + "The line has no value.",
            valueName: "text"))
    var delimiter: String?

    @Flag(help: "List keys without their values.") var keys = false
    @Flag(help: "List from the last key to the first.") var reverse = false
    @OptionGroup var moment: Space.Moment
    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var values: ValueForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        try values.check(base64: form.base64)
        if values.valueJson, !output.isDocument {
            throw ValidationError("--value-json needs --json or --output yaml.")
        }
        if delimiter == "" { throw ValidationError("--delimiter has at least one byte.") }
        if let limit, limit < 1 { throw ValidationError("--limit is 1 or more.") }
    }

    func run() async throws {
        var server = try connection.connect(to: Space.space)
        warnOfIgnored(["--value-json": values.valueJson && keys], "with --keys")
        server.embedsValues = values.valueJson
        var query = try range.parameters(form) + [form.parameter("delimiter", delimiter)]
        if keys { query.append("keys_only=true") }
        if reverse { query.append("reverse=true") }
        query += [form.query, values.query, try await moment.parameter(at: server)]
        let table = ScanTable(
            hasValues: !keys, isReversed: reverse, isBase64: form.base64,
            isAligned: output.isAligned)
        var rest = limit ?? .max
        var cursor: String?
        repeat {
            let page = min(rest, Limits.entriesPerPageDefault)
            var parameters = query + ["limit=\(page)"]
            if let cursor { parameters.append("cursor=\(percentEncoded(cursor))") }
            let target = server.target("scan", parameters)
            let body = try await server.call("GET", target, json: output.isJSON).body
            let answer = try server.answer(body)
            let entries = answer.objects("entries")
            let folders = answer.objects("common_prefixes")
            if output.isDocument {
                try output.emitDocument(body, isFirst: cursor == nil)
            } else {
                table.show(entries, folders)
            }
            rest -= entries.count + folders.count
            cursor = answer.text("next_cursor")
        } while cursor != nil && rest > 0
    }
}
