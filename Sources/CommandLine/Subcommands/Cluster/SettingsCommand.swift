/// `martlet settings`: shows and changes the settings of a cluster, which all its nodes share.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal

struct SettingsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "settings",
        abstract: "Show or change the settings of a cluster.",
        discussion: """
              martlet settings
              martlet settings --replicas 3

            For the settings of one node, see martlet config.
            """)

    @Option(help: ArgumentHelp("The copies of each region, from 1 to 7.", valueName: "n"))
    var replicas: Int?

    @Option(
        help: ArgumentHelp(
            "The labels over which the copies are spread, the most important first, as in "
                + "zone,rack,host.", valueName: "labels"))
    var spreadBy: String?

    @Option(
        help: ArgumentHelp(
            "How long a store may be absent before its copies are replaced, as in 10m.",
            valueName: "time"))
    var replaceAfter: String?

    @Option(
        help: ArgumentHelp(
            "How long neighbouring regions must be calm until they merge, as in 10m.",
            valueName: "time"))
    var mergeAfter: String?

    @Option(
        help: ArgumentHelp(
            "How much a store sends per second for moves, as in 128MiB.", valueName: "size"))
    var moveRate: String?

    @Option(
        help: ArgumentHelp(
            "With false, replicas move only to repair a region or to empty a store, and no "
                + "regions merge by themselves.",
            valueName: "true|false"))
    var balance: Bool?

    @Option(
        help: ArgumentHelp(
            "The zone whose stores lead while they are healthy, or \"\" for none.",
            valueName: "zone"))
    var leaderZone: String?

    @Option(
        help: ArgumentHelp("How long old versions stay readable, as in 1h.", valueName: "time"))
    var history: String?

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws { _ = try change() }

    func run() async throws {
        let server = try connection.connect()
        let change = try change().text
        let isRead = change == JSONObject().text
        let response = try await server.exchange(
            isRead ? "GET" : "PATCH", Bytes("/v1/settings".utf8),
            headers: isRead ? [] : [ClientHeader("content-type", "application/json")],
            body: isRead ? nil : Bytes(change.utf8), changes: isRead ? .nothing : .stores)
        let advice = server.command("settings", because: "shows the values that apply")
        let body = try server.success(
            response, changes: .nothing, advice: isRead ? nil : advice, json: output.isJSON
        ).body
        if let replicas, replicas < 3 {
            report(
                Diagnosis(
                    .warning, "no_failure_tolerated",
                    "with \(counted(replicas, "replica")) no store may fail or restart, and "
                        + "further copies are being deleted",
                    advice: server.command("settings --replicas 3", because: "makes them again")),
                format: .text)
        }
        if output.isDocument { return try output.emitDocument(body) }
        let answer = try AnswerObject(body, of: server.origin)
        var table = TextTable("name", "value")
        if let count = answer.number("replica_count") { table.add("replicas", String(count)) }
        for member in answer.members where member.name != "replica_count" {
            let name = member.name
            let scalar = answer.number(name)?.description ?? answer.flag(name)?.description
            let list = answer.texts(name).joined(separator: ",")
            table.add(name, answer.text(name) ?? scalar ?? list)
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
    }

    /// The body of the request. The node checks the ranges.
    private func change() throws -> JSONObject {
        var change = JSONObject()
        if let replicas { change.add("replicas", replicas) }
        if let spreadBy { change.add("spread_by", spreadBy.split(separator: ",").map(String.init)) }
        if let replaceAfter {
            change.add("replace_after_seconds", try Self.seconds(replaceAfter, "--replace-after"))
        }
        if let mergeAfter {
            change.add("merge_after_seconds", try Self.seconds(mergeAfter, "--merge-after"))
        }
        if let moveRate {
            guard let rate = ByteSize(moveRate) else {
                throw ValidationError("--move-rate must be a size, as in 128MiB.")
            }
            change.add("move_bytes_per_second", rate.bytes)
        }
        if let balance { change.add("balance", balance) }
        if let leaderZone { change.add("leader_zone", leaderZone) }
        if let history { change.add("history_seconds", try Self.seconds(history, "--history")) }
        return change
    }

    private static func seconds(_ text: String, _ option: String) throws -> Int {
        guard let seconds = TimeSpan(text)?.wholeSeconds else {
            throw ValidationError("\(option) must be a time in whole seconds, as in 90s or 10m.")
        }
        return Int(seconds)
    }
}
