/// Warns of an option that takes one value, but is given several. The parser silently keeps the
/// last one, so `delete --prefix a/ --prefix b/` leaves `a/`.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

enum RepeatedOptions {
    static func warnings(for command: any ParsableCommand.Type) throws -> [Diagnosis] {
        let given = values(in: ProgramArguments.words)
        let repeated = given.filter { $0.value.count > 1 }.keys.sorted()
        guard !repeated.isEmpty else { return [] }
        return try repeated.filter(singleOptions(of: command).contains).compactMap {
            .ignored(["an earlier \($0)"], "beside the last one", advice: "give \($0) once")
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

    /// Only the parser's description for tools says which options may be repeated.
    private static func singleOptions(of command: any ParsableCommand.Type) throws -> Set<String> {
        let description = try AnswerObject(Bytes(command._dumpHelp().utf8)).object("command")
        let options = (description?.objects("arguments") ?? []).filter {
            $0.text("kind") == "option" && $0.flag("isRepeating") == false
        }
        let names = options.flatMap { $0.objects("names") }
        return Set(names.map { ($0.text("kind") == "long" ? "--" : "-") + ($0.text("name") ?? "") })
    }
}
