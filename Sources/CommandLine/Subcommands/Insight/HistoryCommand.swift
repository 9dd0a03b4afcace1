/// `martlet kv history`: the stored versions of a key, with their values.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal

struct HistoryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history",
        abstract: "List the versions of a key, the newest first.",
        discussion: """
              martlet kv history greeting
              martlet kv get greeting --at VERSION     # one of them in full
              martlet kv undo greeting --to VERSION    # returns to it

            Values up to 4 KiB are shown. Earlier versions are kept for ten minutes by
            default. If the key has no version, the exit status is 1.
            """)

    @Argument(help: "The key.") var key: String
    @Option(help: ArgumentHelp("How many versions. [20]", valueName: "count")) var limit: Int?
    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    private static let limitDefault = 20
    private static let valueBytesMax: UInt64 = 4 << 10
    private static let valueColumns = 60

    private var count: Int { limit ?? Self.limitDefault }

    func validate() throws {
        guard 1...Limits.inspectedRecords ~= count else {
            throw ValidationError("--limit must be from 1 to \(Limits.inspectedRecords).")
        }
    }

    func run() async throws {
        let server = try connection.connect(to: .versioned)
        let named = try form.key(key)
        let query = [try form.parameter("key", key), "limit=\(count)", form.query]
        let response = try await server.call(
            "GET", server.target("debug/versions", query), json: output.isJSON)
        let answer = try AnswerObject(response.body, of: server.origin)
        let versions = answer.objects("versions")
        if output.isDocument {
            try output.emitDocument(response.body)
            if versions.isEmpty { throw CommandFailure(.no) }
            return
        }
        guard !versions.isEmpty else { throw unknown(at: server) }
        var table = TextTable("version", "time", "change", "size", "value")
        // A locked key would make each read wait, and its history is needed to see why.
        let isLocked = answer.flag("pending_write") == true
        for (index, stored) in versions.enumerated() {
            let next = index == 0 ? nil : versions[index - 1]
            let value = isLocked && next == nil ? nil : try await value(stored, next, named, server)
            let shown = value.map { TextTable.printable(form.text($0)) } ?? "-"
            table.addPrintable(
                ["version", "time", "change"].map { TextTable.printable(stored.text($0) ?? "-") }
                    + [
                        output.size(stored.number("value_bytes")),
                        output.isAligned ? shown.shortened(to: Self.valueColumns) : shown,
                    ])
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
        if isLocked {
            let fact = "a transaction has locked the key, and may still write it"
            let advice = server.command("txn list")
            report(Diagnosis(.warning, "key_locked", fact, advice: advice), format: .text)
        }
        if versions.count == count, answer.flag("truncated") == true {
            let more = "history --limit \(Limits.inspectedRecords)"
            let advice = count < Limits.inspectedRecords ? server.keyCommand(more, named.word) : nil
            let fact = "the key has more than these \(count) versions"
            report(Diagnosis(.warning, "versions_omitted", fact, advice: advice), format: .text)
        }
    }

    /// Returns nil for a deletion, a large value, and one that can no longer be read.
    /// - Parameter next: the following version.
    private func value(
        _ stored: AnswerObject, _ next: AnswerObject?, _ key: NamedKey, _ server: NodeClient
    ) async throws(CommandFailure) -> Bytes? {
        guard let version = stored.text("version"), let bytes = stored.number("value_bytes"),
            bytes <= Self.valueBytesMax
        else { return nil }
        // A version that is older than the history can still be read at the end of its life.
        let last = (next?.text("version")).flatMap { UInt64($0) }.map { "at=\($0 &- 1)" } ?? ""
        for moment in ["at=" + percentEncoded(version), last] {
            let response = try await server.exchange(
                "GET", server.target(ofKey: key.bytes, [moment]),
                headers: [ClientHeader("if-match", "\"\(version)\"")])
            if [404, 410, 412].contains(response.status) { continue }
            return try server.success(response, changes: .nothing).body
        }
        return nil
    }

    private func unknown(at server: NodeClient) -> CommandFailure {
        CommandFailure(
            .no, "key_not_found",
            "the key has no version: it was never written, or was deleted before the history "
                + "begins", advice: server.keyCommand("scan --keys"))
    }
}
