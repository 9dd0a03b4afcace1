/// The range of keys that `scan` lists and `count` counts.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore

struct KeyRangeOptions: ParsableArguments {
    @Argument(help: "Only keys that begin with this text.") var prefix: String?

    @Option(
        name: .customLong("prefix"),
        help: ArgumentHelp("The same, as an option.", valueName: "prefix"))
    var prefixOption: String?

    @Option(help: ArgumentHelp("Begin with this key, or the next one.", valueName: "key"))
    var start: String?
    @Option(help: ArgumentHelp("End before this key.", valueName: "key")) var end: String?

    func validate() throws {
        if prefix != nil, prefixOption != nil {
            throw ValidationError("The prefix is given twice.")
        }
        if prefix ?? prefixOption != nil, start != nil || end != nil {
            throw ValidationError("Give a prefix, or --start and --end, and not both.")
        }
    }

    func parameters(_ form: TextForm) throws(CommandFailure) -> [String] {
        try [
            form.parameter("prefix", prefix ?? prefixOption), form.parameter("start", start),
            form.parameter("end", end),
        ]
    }
}

extension TextForm {
    /// A parameter that is text or base64; empty if `text` is.
    func parameter(_ name: String, _ text: String?) throws(CommandFailure) -> String {
        guard let text, !text.isEmpty else { return "" }
        // The encoding is kept, so that an error names the parameter that the user gave.
        guard base64 else { return "\(name)=\(percentEncoded(text))" }
        let bytes = Base64.encodeForURL(try self.bytes(text, "the \(name)"))
        return "\(name)_base64=" + String(decoding: bytes, as: UTF8.self)
    }
}

struct CountCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let count = "martlet \(Space.space.group)count"
        return CommandConfiguration(
            commandName: "count",
            abstract: "Print how many keys there are.",
            discussion: """
                  \(count)                    # all keys
                  \(count) users/
                  \(count) --start a --end b
                """)
    }

    @OptionGroup var range: KeyRangeOptions
    @OptionGroup var moment: Space.Moment
    @OptionGroup var form: TextForm
    @Flag(help: "Print the node's answer as JSON.") var json = false
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect(to: Space.space)
        let query = try await range.parameters(form) + [moment.parameter(at: server)]
        let target = server.target("count", query)
        let response = try await server.call("GET", target, json: json)
        if json {
            emit(response.body)
        } else {
            printLine("\(try AnswerObject(response.body, of: server.origin).number("count") ?? 0)")
        }
    }
}
