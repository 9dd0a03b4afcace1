/// The warnings about variables and settings that have no effect on a node.
internal import CommandSupport
internal import Settings

extension LayeredSettings {
    var ignored: [Diagnosis] { UnknownNames.warnings(about: environmentVariables()) + incomplete }

    /// The settings that need another one, which is missing.
    private var incomplete: [Diagnosis] {
        // `token_file` counts only as a flag: otherwise it also serves the client commands.
        let needs: [(names: [SettingName], needed: SettingName)] = [
            ([.otlpHeaderFile, .otlpCA, .traceRatio], .otlpEndpoint),
            (flags[.tokenFile] == nil ? [] : [.tokenFile], .join),
        ]
        return needs.filter { stated[$0.needed] == nil }.compactMap { names, needed in
            let given = names.filter { stated[$0]?.texts.last != $0.defaultText }
            return .ignored(
                given.compactMap { stated[$0]?.origin.spelling($0) }, "without \(needed.flag)")
        }
    }
}
