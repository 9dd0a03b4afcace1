/// `delete` below `martlet kv` and `martlet raw`: one key, a prefix, or the rows that match.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Settings
internal import Terminal

struct DeleteCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let delete = "martlet \(Space.space.group)delete"
        let printed = Space.space == .raw ? "" : " Prints the version of the change."
        let matching = """


            With --where or --where-any, it deletes only the rows that kv query finds.
            \(MatchingWrite.help)

              \(delete) --prefix orders/ --where state:text.eq.cancelled --yes
            """
        return CommandConfiguration(
            commandName: "delete",
            abstract: "Delete a key, or all keys with a prefix.",
            discussion: """
                A key that does not exist counts as deleted.\(printed)

                  \(delete) greeting
                  \(delete) --prefix tmp/ --dry-run   # counts them first
                  \(delete) --prefix tmp/ --yes

                More than 100,000 keys, or more than the node deletes within --timeout, are
                deleted in several requests. If the command is interrupted, some of the keys
                are left.\(Space.space == .raw ? "" : matching)
                """)
    }

    @Argument(help: "The key.") var key: String?

    @Option(
        help: ArgumentHelp("Delete all keys that begin with this text.", valueName: "prefix"))
    var prefix: String?

    @Flag(help: "With --prefix: print how many keys there are, and delete nothing.")
    var dryRun = false
    @Flag(help: "With --prefix: confirm that they are to be deleted.") var yes = false

    @OptionGroup var rows: Space.Rows
    @OptionGroup var condition: Space.Condition
    @OptionGroup var form: TextForm
    @Flag(help: "Print the node's answer as JSON.") var json = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if let rows = rows.given {
            try rows.check(
                prefix: prefix, hasKey: key != nil, isConfirmed: yes || dryRun,
                forOneKey: [Space.Condition.option: condition.tag != nil])
            return
        }
        if (key == nil) == (prefix == nil) {
            throw ValidationError("Give a key or --prefix, and not both.")
        }
        if prefix == "" {
            throw ValidationError(
                "An empty prefix would remove everything; for that send {\"all\":true} "
                    + "with POST to \(Space.space.path)/delete-range.")
        }
        if prefix != nil, !yes, !dryRun {
            throw ValidationError("Removing a whole prefix needs --yes, or --dry-run to count.")
        }
        if prefix == nil, yes || dryRun {
            throw ValidationError("--yes and --dry-run go with --prefix.")
        }
        if prefix != nil, condition.tag != nil {
            throw ValidationError("\(Space.Condition.option) goes with one key.")
        }
    }

    func run() async throws {
        let server = try connection.connect(to: Space.space)
        if let rows = rows.given {
            let write = try MatchingWrite(rows, prefix: prefix, form: form, json: json, at: server)
            return dryRun ? try await write.count(.delete) : try await write.run(.delete)
        }
        if let prefix { return try await delete(prefix: prefix, at: server) }
        let key = try form.key(key ?? "")
        let response = try await server.call(
            "DELETE", server.target(ofKey: key.bytes, [form.query]),
            headers: condition.headers(), changes: .key, key: key, json: json)
        try server.printWritten(response, json: json)
    }

    private func delete(prefix: String, at server: NodeClient) async throws {
        let bytes = try form.bytes(prefix, "the prefix")
        try await SQLTables(at: server).refuseSeparation(in: KeyRange(prefix: Key(bytes))) { _ in
            "use DELETE, TRUNCATE or DROP TABLE in PostgreSQL"
        }
        var request = JSONObject()
        request.add("prefix_base64", String(decoding: Base64.encode(bytes), as: UTF8.self))
        if dryRun { request.add("dry_run", true) }
        var response = try await server.deleteRange(request, changes: dryRun ? .nothing : .key)
        // Like every versioned write, the deletion gets a second timeout. Parts would not be
        // atomic, and the first attempt has filled the caches.
        if Space.space == .versioned, !dryRun,
            ServerProblem(response).code == ProblemCode.deadlineExceeded.rawValue
        {
            response = try await server.deleteRange(request, changes: .key)
        }
        var deletion = PartedDeletion(KeyRange(prefix: Key(bytes)), at: server)
        let body =
            if dryRun {
                try server.success(response, changes: .key, json: json).body
            } else if PartedDeletion.helps(after: response) {
                try await deletion.run()
            } else {
                try server.success(ofDeletion: response, json: json).body
            }
        let answer = try AnswerObject(body, of: server.origin)
        let count = answer.number("count") ?? 0
        let option = form.option("--prefix", prefix)
        if json {
            emit(body)
        } else {
            printLine(counted(count) + (dryRun ? " would be removed" : " removed"))
        }
        if Space.space == .versioned, !json, !dryRun, count > 0,
            let first = UInt64(deletion.firstVersion ?? answer.text("version") ?? ""), first > 0
        {
            // Standard output stays the one line that scripts read.
            let undo = server.keyCommand(
                "undo --to \(first - 1) \(option)", because: "takes this back")
            writeLine("     undo: \(undo)", to: STDERR_FILENO)
        }
    }
}
