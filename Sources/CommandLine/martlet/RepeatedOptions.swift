/// Refuses an option that takes one value, but is given several. The parser silently keeps the
/// last one, so `delete --prefix a/ --prefix b/` would leave `a/`.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

enum RepeatedOptions {
    static func refuse(
        in arguments: [String], to command: any ParsableCommand.Type, format: LogFormat
    ) throws {
        let given = values(in: arguments)
        guard given.values.joined().count > 1 else { return }
        for option in try command.options() where !option.isRepeating {
            guard Set(option.names.flatMap { given[$0] ?? [] }).count > 1 else { continue }
            let name = option.names.first { $0.hasPrefix("--") } ?? option.names[0]
            let refusal = Diagnosis(
                .error, "option_repeated", "\(name) takes one value, but is given several",
                advice: "the same with one \(name)   # or run the command once for each value")
            throw CommandFailure(refusal, .usage, format: format)
        }
    }

    /// The different words that follow each word with a dash.
    private static func values(in arguments: [String]) -> [String: Set<String>] {
        let words = arguments.prefix { $0 != "--" }
        var values: [String: Set<String>] = [:]
        for (word, next) in zip(words, words.dropFirst() + [""]) where word.hasPrefix("-") {
            let name = String(word.prefix { $0 != "=" })
            let value = name == word ? next : String(word.dropFirst(name.count + 1))
            values[name, default: []].insert(value)
        }
        return values
    }
}

extension ParsableCommand {
    /// The options that take a value. Only the parser's description for tools lists them.
    static func options() throws -> [(names: [String], isRepeating: Bool)] {
        let description = try AnswerObject(Bytes(_dumpHelp().utf8)).object("command")
        let options = description?.objects("arguments").filter { $0.text("kind") == "option" }
        return (options ?? []).map { option in
            let names = option.objects("names").map {
                ($0.text("kind") == "long" ? "--" : "-") + ($0.text("name") ?? "")
            }
            return (names, option.flag("isRepeating") == true)
        }
    }
}
