/// The command that the first words of a command line name, as `kv put` in `martlet kv put a 1`.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

struct CommandPath {
    private(set) var type: any ParsableCommand.Type = Martlet.self
    /// The command's name on each level; empty if no command is named.
    private(set) var names: [String] = []
    /// The index of an argument that should name a command but does not.
    private var unknown: Int?
    private let arguments: [String]

    init(_ arguments: [String]) {
        self.arguments = arguments
        for (place, word) in arguments.enumerated().drop(while: { $0.element == "help" }) {
            let commands = type.configuration.subcommands
            guard let next = commands.first(where: { $0._commandName == word }) else {
                // A number is an argument of the default command, as in `martlet region 2`.
                let isArgument =
                    !names.isEmpty && type.configuration.defaultSubcommand != nil
                    && Int(word) != nil
                if !commands.isEmpty, !word.hasPrefix("-"), !isArgument { unknown = place }
                return
            }
            type = next
            names.append(word)
        }
    }

    /// The command as the user types it.
    var text: String { (["martlet"] + names).joined(separator: " ") }

    /// Refuses an unknown command with a suggestion. The parser only reports "unexpected argument".
    func refuseUnknown() throws(CommandFailure) {
        guard let place = unknown else { return }
        let word = arguments[place]
        let dataCommands = names.isEmpty ? Self.dataCommands : []
        if dataCommands.contains(word) {
            throw CommandFailure(lackingSpace: word) {
                Array(arguments[..<place]) + [$0.word] + arguments[place...]
            }
        }
        let known = dataCommands + Self.names(below: type)
        let familiar = FamiliarWords.command(for: word, among: known)
        if familiar == "export", place == 0 { throw wholeCopy(instead: word) }
        // In other groups the operand is no key: `token get a` must not lead to `kv get a`.
        let isAboutKeys = [[], ["kv"], ["raw"]].contains(names)
        let path = familiar == nil && isAboutKeys ? Self.elsewhere(word) : nil
        let sibling = (familiar ?? NearestName.find(word, among: known)).map {
            dataCommands.contains($0) ? ["kv", $0] : [$0]
        }
        let meant = path ?? sibling.map { names + $0 }
        let fact = path == nil ? word : (names + [word]).joined(separator: " ")
        let name = (path ?? sibling)?.joined(separator: " ")
        // The same command line with the corrected name.
        let corrected = meant.flatMap { meant in
            pastedCommand(
                arguments[..<(place - names.count)] + meant + arguments[(place + 1)...])
        }
        throw CommandFailure(
            Diagnosis(
                .error, "unknown_command",
                "unknown command \(TextTable.printable(fact))"
                    + (name.map { ". Did you mean \($0)?" } ?? ""),
                advice: corrected
                    ?? (meant.map { ["martlet"] + $0 } ?? [text, "--help"]).joined(separator: " ")),
            .usage)
    }

    /// A user who asks for a backup wants both key spaces. An operand would be a file name there,
    /// and a prefix here, so only the options are kept.
    private func wholeCopy(instead word: String) -> CommandFailure {
        let options = arguments.dropFirst().drop { !$0.hasPrefix("-") }.map(shellQuoted)
        let exports = ["kv", "raw"].map { space in
            (["martlet", space, "export"] + options + [">", "\(space).ndjson"])
                .joined(separator: " ")
        }
        return CommandFailure(
            .usage, "unknown_command",
            "unknown command \(word). Did you mean export? Each key space has its own",
            advice: exports.joined(separator: " && "))
    }

    /// The commands that both key spaces have.
    private static var dataCommands: [String] { names(below: CommandPath(["raw"]).type) }

    private static func names(below parent: any ParsableCommand.Type) -> [String] {
        parent.configuration.subcommands.map { $0._commandName }
    }

    /// A command of exactly this name on another level: `kv undo` for `undo`, `status` for
    /// `kv status`.
    private static func elsewhere(_ word: String) -> [String]? {
        if names(below: Martlet.self).contains(word) { return [word] }
        let group = Martlet.configuration.subcommands.first { names(below: $0).contains(word) }
        return group.map { [$0._commandName, word] }
    }
}
