/// `touch` and `increment` below `martlet kv` and `martlet raw`: they change a value without
/// sending it.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Terminal

struct TouchCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let touch = "martlet \(Space.space.group)touch"
        let condition = "\(Space.Condition.option) \(Space.Condition.exampleTag)"
        let printed = Space.space == .raw ? "" : " Prints the version of the change."
        return CommandConfiguration(
            commandName: "touch",
            abstract: "Change when a value expires. Exit 1 if there is none.\(printed)",
            discussion: """
                  \(touch) session/9 --ttl 1h
                  \(touch) lock/job --ttl 30s \(condition)
                  \(touch) session/9 --persist
                """)
    }

    @Argument(help: "The key.") var key: String

    @Option(help: ArgumentHelp("Delete it after this time, as in 60s or 7d.", valueName: "time"))
    var ttl: String?

    @Flag(help: "Remove the expiry.") var persist = false

    @OptionGroup var condition: Space.Condition
    @OptionGroup var form: TextForm
    @Flag(help: "Print the server's answer unchanged.") var json = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if (ttl == nil) != persist {
            throw ValidationError("Give --ttl or --persist, and not both.")
        }
    }

    func run() async throws {
        var request = JSONObject()
        let key = try form.key(key)
        request.add("key_base64", encoded(key.bytes))
        if let ttl { request.add("ttl_seconds", Int(try secondsToLive(ttl))) }
        if persist { request.add("persist", true) }
        condition.add(to: &request)
        let server = try connection.connect(to: Space.space)
        let response = try await server.change("touch", request, key: key, json: json)
        try server.printWritten(response, json: json)
    }
}

struct IncrementCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let increment = "martlet \(Space.space.group)increment"
        return CommandConfiguration(
            commandName: "increment",
            abstract: "Add to a number, and print the sum. A missing key counts as 0.",
            discussion: """
                  \(increment) visits
                  \(increment) stock/42 --by -3
                  \(increment) logins/ada --ttl 60s
                """)
    }

    @Argument(help: "The key.") var key: String

    // A negative number looks like an option.
    @Option(parsing: .unconditional, help: ArgumentHelp("What to add.", valueName: "number"))
    var by: Int64 = 1

    @Option(
        help: ArgumentHelp("Delete a new key after this time, as in 60s or 7d.", valueName: "time"))
    var ttl: String?

    @OptionGroup var form: TextForm
    @Flag(help: "Print the server's answer unchanged.") var json = false
    @OptionGroup(visibility: Space.space == .raw ? .private : .default)
    var repetition: RepetitionOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if Space.space == .raw, repetition.idempotencyKey != nil {
            throw ValidationError("Raw keys have no --idempotency-key; use martlet kv increment.")
        }
    }

    func run() async throws {
        var request = JSONObject()
        let key = try form.key(key)
        request.add("key_base64", encoded(key.bytes))
        request.add("delta", Int(by))
        if let ttl { request.add("ttl_seconds", Int(try secondsToLive(ttl))) }
        var server = try connection.connect(to: Space.space)
        server.repetition = repetition
        let response = try await server.change("increment", request, key: key, json: json)
        let sum = try AnswerObject(response.body, of: server.origin).text("value") ?? ""
        if json { emit(response.body) } else { printLine(sum) }
    }
}

private func encoded(_ key: Bytes) -> String { String(decoding: Base64.encode(key), as: UTF8.self) }

extension NodeClient {
    /// Sends a write with a JSON body.
    fileprivate func change(
        _ route: String, _ request: JSONObject, key: NamedKey, json: Bool
    ) async throws(CommandFailure) -> ClientResponse {
        try await call(
            "POST", target(route), headers: [ClientHeader("content-type", "application/json")],
            body: Bytes(request.text.utf8), changes: .key, key: key, json: json)
    }
}
