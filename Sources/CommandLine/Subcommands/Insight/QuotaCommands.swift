/// `martlet quota`: lists, sets and removes the storage quotas of a cluster.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import JSONBytes
internal import Settings
internal import Terminal

struct QuotaCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "quota",
        abstract: "Limit the space that a prefix takes.",
        discussion: """
            Above its quota a prefix takes no new values. Reads and deletes go on.
            The usage is what martlet du shows, and is measured about every two seconds.

              martlet quota set shop kv:shop/ 1GiB
              martlet quota list
              martlet quota remove shop
            """,
        subcommands: [ListQuotasCommand.self, SetQuotaCommand.self, RemoveQuotaCommand.self])
}

struct ListQuotasCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show each quota and how much of it is used.",
        discussion: "  martlet quota list")

    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect()
        try form.refuseIfIgnored(by: output)
        let body = try await server.call("GET", Bytes("/v1/quotas".utf8), json: output.isJSON).body
        if output.isDocument { return try output.emitDocument(body) }
        var table = TextTable("name", "used", "limit", "share", "state", "keys")
        for quota in try AnswerObject(body, of: server.origin).objects("quotas") {
            let (used, limit) = (quota.number("used_bytes") ?? 0, quota.number("bytes") ?? 1)
            let within = quota.text("measured_at") == nil ? "unmeasured" : "ok"
            let prefix = TextTable.printable(form.text(quota.bytes("prefix") ?? []))
            table.addPrintable(
                TextTable.printable(quota.text("name") ?? ""), output.size(used),
                output.size(limit), "\(used &* 100 / max(limit, 1))\(output.isAligned ? " %" : "")",
                quota.flag("exceeded") == true ? "exceeded" : within,
                "\(quota.text("space") ?? ""):\(prefix)")
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
    }
}

struct SetQuotaCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Create a quota, or replace the one with this name.",
        discussion: "  martlet quota set shop kv:shop/ 1GiB")

    @Argument(help: "The name that errors, events and metrics show.") var name: String
    @Argument(help: "The space and the prefix, as in kv:shop/ or raw:cache/; kv: alone means all.")
    var keys: String
    @Argument(help: "The limit for one copy, as in 1GiB.") var size: String
    @OptionGroup var form: TextForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard keys.utf8.starts(with: "kv:".utf8) || keys.utf8.starts(with: "raw:".utf8) else {
            throw ValidationError(
                "\"\(TextTable.printable(keys))\" names no key space: "
                    + "write kv:PREFIX or raw:PREFIX.")
        }
        guard ByteSize(size)?.bytes ?? 0 > 0 else {
            throw ValidationError("The limit is a size above 0, as in 1GiB.")
        }
    }

    func run() async throws {
        let space = keys.hasPrefix("kv") ? "kv" : "raw"
        let text = String(decoding: keys.utf8.dropFirst(space.count + 1), as: UTF8.self)
        try form.refuseVariable(in: text)
        let prefix = try form.bytes(text, "the prefix")
        var json = JSONWriter()
        json.beginObject()
        json.member("space", space)
        json.twin("prefix", "prefix_base64", prefix, alwaysBase64: form.base64)
        json.member("bytes", ByteSize(size)?.bytes ?? 0)
        json.endObject()
        _ = try await connection.connect().call(
            "PUT", Bytes("/v1/quotas/\(percentEncoded(name))".utf8),
            headers: [ClientHeader("content-type", "application/json")], body: json.bytes,
            changes: .quotas)
    }
}

struct RemoveQuotaCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a quota. Its keys stay.",
        discussion: "  martlet quota remove shop")

    @Argument(help: "The name of the quota.") var name: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        _ = try await connection.connect().call(
            "DELETE", Bytes("/v1/quotas/\(percentEncoded(name))".utf8), changes: .quotas)
    }
}
