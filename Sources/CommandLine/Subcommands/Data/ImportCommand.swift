/// `martlet kv import` and `martlet raw import`: write the entries of an export or of a table.
internal import ArgumentParser
internal import CommandSupport
internal import DataImport

struct ImportCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let group = Space.space.group
        let copy =
            Space.space == .raw
            ? "martlet raw export | martlet raw import --url http://other:7171"
            : "martlet raw export | martlet kv import   # copies the raw keys"
        return CommandConfiguration(
            commandName: "import",
            abstract: "Store the entries of an export, or the rows of CSV or JSON.",
            discussion: """
                Checks the input before its first write, and replaces no other value without
                --replace. An interrupted import can be repeated with the same command.

                  martlet \(group)import staff.csv   # a table, into the empty prefix staff/
                  martlet \(group)import all.ndjson
                  martlet \(group)import users.ndjson.gz
                  martlet \(group)import staff.csv --prefix staff/ --key-column id --replace
                  martlet \(group)import visits.tsv --prefix visits/ --row-numbers
                  \(copy)

                An entry is {"key":"a","value":"1"}. Bytes that are not text are in
                "key_base64" and "value_base64". With "expires_at":"2026-12-24T18:00:00Z" or
                "ttl_seconds":60 it expires. Entries may be on lines or in a JSON array, and
                the file may be packed by gzip. A value that is JSON may be in "value_json".

                A CSV or TSV file with only the columns key and value has entries too. In other
                tables, and in JSON records, --key-column, --key-columns or --row-numbers
                gives each row a key. Without one, the command chooses. Numbers keep all digits.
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
        try await ImportRun(of: file, options: options, json: json, at: server).run()
    }
}
