/// The entry point of the `martlet` program: the root command and the reporting of errors.
///
/// Data goes to standard output and messages to standard error. With `--json`, a failure is printed
/// to standard output as an object. Every failure ends with an `ExitStatus`.
internal import ArgumentParser
internal import Base
internal import CommandSupport
private import Glibc
internal import Runtime
internal import Settings
internal import Subcommands
internal import Terminal

struct Martlet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "martlet",
        abstract: "A key-value service over HTTP and JSON.",
        discussion: """
              martlet serve
              martlet kv put greeting hello && martlet kv get greeting

            `kv` uses the keys of /v1/kv, and `raw` those of /v1/raw. The raw keys are
            separate, and have no versions or transactions.

            Commands ask the node at http://127.0.0.1:7171, unless --url or the variable
            MARTLET_URL names another.

            Exit status: 0 done, yes · 1 the answer is no
              64 wrong usage            65 wrong data
              69 unreachable            70 a fault of Martlet
              74 disk full or failing   75 try again later
              76 outcome unknown        77 not allowed
              78 wrong configuration
            """,
        version: Build.sentence,
        groupedSubcommands: [
            CommandGroup(name: "Data", subcommands: CommandList.data),
            CommandGroup(
                name: "Node",
                subcommands: [
                    ServeCommand.self, PlaygroundCommand.self, DoctorCommand.self,
                    ConfigCommand.self, RecoverCommand.self, EncryptCommand.self,
                    DecryptCommand.self,
                ]),
            CommandGroup(name: "Cluster", subcommands: CommandList.cluster),
            CommandGroup(name: "Backup", subcommands: CommandList.backup),
            CommandGroup(name: "Diagnosis", subcommands: CommandList.diagnosis),
            CommandGroup(
                name: "Other", subcommands: [VersionCommand.self, CompletionCommand.self]),
        ])

    /// What `martlet` alone prints: at most twelve lines.
    static let summary = """
        Martlet, a key-value service over HTTP and JSON.

          martlet serve                    run a node here, data in ./martlet-data
          martlet playground               three nodes on this machine, to try it
          martlet kv put KEY VALUE         store a value; kv get, kv delete, kv scan likewise
          martlet raw put KEY VALUE        the same for raw keys, which have no versions
          martlet status | stores          the state of a node, the members of its cluster
          martlet doctor | config show     check this machine, show the settings
          martlet bench URL                measure throughput and latency
          martlet version | healthcheck | completion SHELL

        `martlet COMMAND --help` shows the options.
        """

    func run() { printLine(Martlet.summary) }
}

@main
enum Program {
    static func main() async {
        holdStandardStreams()
        obeySignalsAsFirstProcess()
        // Dispatch would tell syslog that it may not raise the priority of its timers' thread.
        setenv("LIBDISPATCH_LOG", "NO", 0)
        CrashReport.prepare(.logfmt, build: Build.sentence)
        let arguments = ProgramArguments.words
        CommandGuard.runIfAsked(arguments)
        if arguments.first == "serve" || arguments.first == "playground" { Profiler.prepare() }
        do {
            try refuseUndecodable()
            try CommandPath(arguments).refuseUnknown()
            var command = try Martlet.parseAsRoot(arguments)
            try RepeatedOptions.refuse(
                in: arguments, to: type(of: command), format: isLogged(arguments) ? .json : .text)
            try checkVariables(arguments, of: type(of: command))
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
            leave(.success)
        } catch let failure as CommandFailure {
            end(arguments, failure)
        } catch {
            switch Martlet.exitCode(for: error) {
            // The parser throws for `--help` and `--version` too.
            case .success:
                printLine(Martlet.fullMessage(for: error))
                leave(.success)
            case .validationFailure: refuse(arguments, error)
            default: end(arguments, CommandFailure(.unforeseen("\(error)"), format: .text))
            }
        }
    }

    private static func checkVariables(
        _ arguments: [String], of command: any ParsableCommand.Type
    ) throws {
        // These commands report the settings of a node themselves, in the format of their output.
        let readers: [any ParsableCommand.Type] = [
            ServeCommand.self, PlaygroundCommand.self, DoctorCommand.self, ConfigCommand.self,
        ]
        // A guarded watch is the child of a command that has already warned.
        guard !readers.contains(where: { $0._commandName == arguments.first }),
            !arguments.prefix(while: { $0 != "--" }).contains("--guarded")
        else { return }
        let environment = environmentVariables()
        try UnknownNames.refuseMisspelt(in: environment) { option in
            let names = try command.options().flatMap(\.names)
            // A command that asks a node reads the settings file, and has no option for it.
            return names.contains(option == "--config" ? "--url" : option)
                && !arguments.contains { $0.splitOnce("=").0 == option }
        }
        for warning in UnknownNames.warnings(about: environment) { report(warning, format: .text) }
    }

    /// Whether messages go to a node's log, and are therefore lines of JSON.
    private static func isLogged(_ arguments: [String]) -> Bool {
        arguments.first == ServeCommand._commandName && !StandardStream.isInteractive(STDERR_FILENO)
    }

    private static func end(_ arguments: [String], _ failure: CommandFailure) -> Never {
        if let diagnosis = failure.diagnosis {
            if OutputOptions.wantsJSON(arguments) {
                diagnosis.printAsJSON(status: failure.status)
            } else {
                report(diagnosis, format: failure.format, status: failure.status)
            }
        }
        leave(failure.status)
    }

    /// Reports an error of the argument parser in the format of all other errors.
    private static func refuse(_ arguments: [String], _ error: any Error) -> Never {
        let lines = Martlet.message(for: error).split(separator: "\n")
        // The parser lists the valid values on further lines.
        let values = lines.dropFirst().map { $0.drop { " -".contains($0) } }
        let fact = lines.first.map { line in
            line.hasSuffix(":")
                ? "\(line) " + values.joined(separator: ", ")
                : FamiliarWords.withoutFarSuggestion(String(line))
        }
        let command = CommandPath(arguments)
        let isLogged = isLogged(arguments)
        let familiar = FamiliarWords.option(in: fact ?? "", of: command, arguments)
        let diagnosis = Diagnosis(
            .error, "usage",
            familiar?.fact ?? fact.flatMap { negativeNumber(arguments, $0) } ?? fact
                ?? "the arguments are invalid",
            advice: familiar?.advice ?? dashAdvice(command, arguments, fact ?? "")
                ?? addressAdvice(arguments, fact ?? "") ?? "\(command.text) --help")
        if OutputOptions.wantsJSON(arguments), !isLogged {
            diagnosis.printAsJSON(status: .usage)
        } else {
            report(diagnosis, format: isLogged ? .json : .text, status: .usage)
        }
        leave(.usage)
    }

    /// Keys and values may begin with a dash, and then look like options.
    private static func dashAdvice(
        _ command: CommandPath, _ arguments: [String], _ fact: String
    ) -> String? {
        let operands =
            switch command.names.last {
            case "put": "KEY VALUE"
            case "get", "delete": "KEY"
            case "scan": "PREFIX"
            default: ""
            }
        guard !operands.isEmpty else { return nil }
        let usage = "\(command.text) [OPTIONS] -- \(operands)"
        if arguments.contains("--"), fact.lowercased().contains("unexpected argument") {
            return "\(usage)   # after -- nothing is an option"
        }
        guard fact.hasPrefix("Unknown option"), !fact.contains("Did you mean") else { return nil }
        return "\(usage)   # if it is a key or a value; else \(command.text) --help"
    }

    private static func addressAdvice(_ arguments: [String], _ fact: String) -> String? {
        guard arguments.first == ServeCommand._commandName, fact.hasPrefix("Unexpected argument"),
            let address = arguments.dropFirst().first(where: { $0.contains(/^[^-].*:[0-9]+$/) })
        else { return nil }
        return "martlet serve --listen \(shellQuoted(address))"
    }

    /// Refuses arguments that are not UTF-8, which decoding would silently turn into other keys.
    private static func refuseUndecodable() throws(CommandFailure) {
        guard let index = ProgramArguments.firstThatIsNotText else { return }
        throw CommandFailure(
            Diagnosis(
                .error, "argument_not_text", "argument \(index) is not UTF-8 text",
                advice: "martlet kv get --base64 \"$(printf '\\377' | base64)\""), .usage)
    }

    /// The parser takes `-1` after an option for another option, and says that a value is missing.
    private static func negativeNumber(_ arguments: [String], _ fact: String) -> String? {
        guard let option = fact.firstMatch(of: /^Missing value for '(--[a-z-]+)/)?.1 else {
            return nil
        }
        return zip(arguments, arguments.dropFirst()).first {
            $0 == option && $1.contains(/^-[0-9]/)
        }.map { "\($0) is \"\(TextTable.printable($1))\", and is never negative" }
    }
}

extension Diagnosis {
    /// The failure for `--json`: `code` and `detail` as in a problem document, advice and status.
    fileprivate func printAsJSON(status: ExitStatus) {
        var object = JSONObject()
        object.add("code", code)
        object.add("detail", fact)
        if let advice { object.add("try", advice) }
        object.add("exit", Int(status.rawValue))
        printLine(object.text.hidingSecrets, before: status)
    }
}
