/// `martlet config show` and `martlet config validate`: what a node would run with, and where each
/// value comes from.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Settings
internal import Subcommands
internal import Terminal

struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Show or check the settings of a node.",
        subcommands: [ConfigShowCommand.self, ConfigValidateCommand.self])
}

struct ConfigShowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Print the settings with which a node would start.",
        discussion: """
            Takes the options of martlet serve. For each setting an option is used first,
            then the environment variable, then the file of --config, then the default.

              martlet config show --origin --config martlet.toml
              MARTLET_CORES=2 martlet config show --json
            """)

    @OptionGroup var serve: ServeOptions
    @Flag(help: "Print where each value comes from: an option, a variable or a file.")
    var origin = false
    @OptionGroup var output: OutputOptions

    func run() throws {
        let layers = try settingsOrFailure(serve).layers
        if output.isDocument {
            var object = JSONObject()
            object.add("settings", SettingName.allCases.map { layers.object(of: $0) })
            return try output.emitDocument(Bytes("\(object.text.hidingSecrets)\n".utf8))
        }
        var table = origin ? TextTable("setting", "value", "origin") : TextTable("setting", "value")
        for name in SettingName.allCases {
            let stated = layers.stated[name]
            let value = stated?.texts.joined(separator: ", ").hidingSecrets ?? "(\(name.unstated))"
            if origin {
                table.add(name.key, value, "\(stated?.origin ?? .default)")
            } else {
                table.add(name.key, value)
            }
        }
        emit(Bytes(table.text(aligned: output.isAligned).utf8))
    }
}

struct ConfigValidateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "validate",
        abstract: "Check the settings of a node without starting it.",
        discussion: """
            The exit status is 0 if they are valid, and 78 or 64 if not. To check also
            ports, files and free space on this machine, use martlet doctor.

              martlet config validate --config /etc/martlet/martlet.toml
            """)

    @OptionGroup var serve: ServeOptions
    @Flag(help: "Print the result as JSON.") var json = false

    func run() throws {
        let (layers, settings) = try settingsOrFailure(serve)
        // This is the only start check that does not depend on the machine.
        if case .failed(let error) = StartChecks(layers: layers, settings: settings)
            .verdict(on: .exposure)
        {
            throw CommandFailure(error, format: json ? .json : .text)
        }
        let stated = layers.stated.values.filter { $0.origin != .default }.count
        if json {
            var object = JSONObject()
            object.add("valid", true)
            object.add("stated", stated)
            printLine(object.text.hidingSecrets)
        } else {
            printLine("valid: \(stated) of \(SettingName.allCases.count) settings stated")
        }
    }
}

/// Returns the settings. A failure is reported in `format` unless a log format is configured.
func settingsOrFailure(
    _ options: ServeOptions, format: LogFormat = .text
) throws(CommandFailure) -> (layers: LayeredSettings, settings: ServeSettings) {
    do throws(SettingsError) {
        let layers = try options.layers()
        return (layers, try ServeSettings(layers))
    } catch {
        // The file may be invalid, so only the flag and the environment are used.
        let asked = options.logFormat ?? environmentVariables()[SettingName.logFormat.variable]
        throw CommandFailure(
            .settings(error), format: asked.flatMap { LogFormat(rawValue: $0) } ?? format)
    }
}

extension LayeredSettings {
    fileprivate func object(of name: SettingName) -> JSONObject {
        var object = JSONObject()
        object.add("key", name.key)
        if let stated = stated[name] {
            if name.kind == .list {
                object.add("value", stated.texts)
            } else {
                object.add("value", stated.texts.last ?? "")
            }
        } else {
            object.add("unstated", name.unstated)
        }
        object.add("origin", "\(stated[name]?.origin ?? .default)")
        object.add("flag", name.flag)
        object.add("variable", name.variable)
        return object
    }
}
