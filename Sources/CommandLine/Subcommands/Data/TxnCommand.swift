/// `martlet txn`: lists the transactions that hold locks, and ends an open one.
///
/// The node lists one lock for each part of a transaction. The table has a row per transaction.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Settings
internal import Terminal

struct TxnCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "txn", abstract: "Inspect running transactions, or roll one back.",
        subcommands: [TxnListCommand.self, TxnRollbackCommand.self])
}

struct TxnRollbackCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rollback",
        abstract: "End an open transaction without its writes, and release its keys.",
        discussion: """
            The command can be repeated. It fails if the transaction has committed.
              martlet txn rollback ID
            """)

    @Argument(help: "The id that martlet txn list shows.") var id: String
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let target = Bytes("/v1/txns/\(percentEncoded(id))/rollback".utf8)
        let body = try await connection.connect().call("POST", target, json: output.isJSON).body
        if output.isDocument { return try output.emitDocument(body) }
        printLine("rolled back \(id)")
    }
}

struct TxnListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List the transactions that hold locks, the oldest first.",
        discussion: """
            Commits that are large or span regions take locks. So do open transactions,
            which have a table of their own; martlet txn rollback ends one. If the
            node that runs a transaction fails, its locks end within seconds.
              martlet txn list
              martlet txn list --json    # every lock, with its first key
            """)

    @Option(help: ArgumentHelp("Read at most this many locks.", valueName: "n"))
    var limit = Limits.inspectedRecords

    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard 1...Limits.inspectedRecords ~= limit else {
            throw ValidationError("--limit is from 1 to \(Limits.inspectedRecords).")
        }
    }

    func run() async throws {
        let server = try connection.connect(to: .versioned)
        let target = server.target("locks", ["limit=\(limit)", form.query])
        let body = try await server.call("GET", target, json: output.isJSON).body
        if output.isDocument { return try output.emitDocument(body) }
        let answer = try AnswerObject(body, of: server.origin)
        let locks = answer.objects("locks")
        let open = answer.objects("open_transactions")
        if !locks.isEmpty {
            emit(Bytes(table(of: locks).text(aligned: output.isAligned).utf8))
        }
        if !open.isEmpty {
            emit(Bytes(table(ofOpen: open).text(aligned: output.isAligned).utf8))
        } else if locks.isEmpty, output.isAligned {
            writeLine("no transaction holds locks", to: STDERR_FILENO)
        }
        guard answer.flag("truncated") == true else { return }
        report(
            Diagnosis(
                .warning, "list_truncated",
                "there are more locks than \(limit); the table counts only the oldest",
                advice: "the metric martlet_txn_locks of the leader counts all of them"),
            format: .text)
    }

    private func table(ofOpen holders: [AnswerObject]) -> TextTable {
        // Scripts rely on the columns of `tsv`, so only the table for people names the caller.
        let id = output.isAligned ? "txn id and caller" : "txn id"
        var table = TextTable("store", "age", "keys", "waiters", "first key", "waits for", id)
        for holder in holders {
            let keys = [holder.bytes("first_key"), holder.object("waits_for")?.bytes("key")]
                .map { $0.map { TextTable.printable(form.text($0)) } ?? "-" }
            let names = output.isAligned ? ["txn_id", "token", "client"] : ["txn_id"]
            table.addPrintable(
                TextTable.printable(holder.text("store_id") ?? "-"),
                "\(holder.number("age_seconds") ?? 0)s", "\(holder.number("key_count") ?? 0)",
                "\(holder.number("waiter_count") ?? 0)", keys[0], keys[1],
                TextTable.printable(names.compactMap(holder.text).joined(separator: "  ")))
        }
        return table
    }

    /// - Parameter locks: sorted by the start version, which identifies a transaction.
    private func table(of locks: [AnswerObject]) -> TextTable {
        var table = TextTable(
            "start version", "age", "locks", "keys", "ranges", "writes", "primary key")
        var rest = locks[...]
        while let first = rest.first {
            let start = first.text("start_version")
            let parts = rest.prefix { $0.text("start_version") == start }
            rest = rest.dropFirst(parts.count)
            func sum(_ name: String) -> String {
                "\(parts.compactMap { $0.number(name) }.reduce(0, +))"
            }
            table.addPrintable(
                TextTable.printable(start ?? "-"), "\(first.number("age_seconds") ?? 0)s",
                "\(parts.count)", sum("key_count"), sum("range_count"), sum("write_count"),
                TextTable.printable(form.text(first.bytes("primary_key") ?? [])))
        }
        return table
    }
}
