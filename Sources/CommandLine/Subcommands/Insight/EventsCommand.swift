/// `martlet events`: what has happened on all stores.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Terminal

struct EventsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "events",
        abstract: "List failures, elections, moves and changes, newest first.",
        discussion: """
              martlet events --since 12h
              martlet events --event unclean_start

            Each store keeps its own events, so this works without a majority.
            """)

    @Option(help: ArgumentHelp("List only the events of this name.", valueName: "name"))
    var event: String?
    @Flag(help: "List only warnings and errors.")
    var problems = false
    @OptionGroup var filter: InquiryOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    private static let columns = ["ts", "store_id", "level", "event"]

    func run() async throws {
        let server = try connection.connect()
        let query = filter.query(["event": event, "level": problems ? "warning" : nil])
        let target = Bytes(("/v1/events" + query).utf8)
        let body = try await server.call("GET", target, json: output.isJSON).body
        try server.show(body, output) { printTable(of: $0) }
    }

    private func printTable(of answer: AnswerObject) {
        let events = answer.objects("events")
        if events.isEmpty, output.isAligned { return printLine("no event matches") }
        var table = TextTable("time", "store", "level", "event", "message")
        for event in events {
            table.add(Self.columns.map { event.text($0) ?? "-" } + [Self.message(of: event)])
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
        filter.warnIfCut(count: events.count, oldest: events.last?.text("ts"))
    }

    private static func message(of event: AnswerObject) -> String {
        let names = event.members.map(\.name).filter { !(columns + ["msg", "try"]).contains($0) }
        let details = names.compactMap { name in
            let value = event.text(name) ?? event.number(name)?.description
            return (value ?? event.flag(name)?.description).map { "\(name)=\($0)" }
        }
        return (event.text("msg") ?? "")
            + (details.isEmpty ? "" : " (\(details.joined(separator: ", ")))")
    }
}
