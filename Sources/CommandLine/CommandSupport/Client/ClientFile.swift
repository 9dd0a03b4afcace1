/// The settings file of the client commands, which MARTLET_CONFIG names.
///
/// Only nodes require this file. Clients warn and treat it as empty if it is missing or unreadable,
/// for example because it belongs to the service's user.
internal import Glibc
package import Settings
internal import Terminal

package enum ClientFile {
    private static let content: Result<SettingsFile?, SettingsError> = {
        guard let path = environmentVariables()["MARTLET_CONFIG"], !path.isEmpty else {
            return .success(nil)
        }
        switch readFile(path, limit: 1 << 20) {
        case .failure(let error): return .failure(.unreadable(path: path, reason: error.reason))
        case .success(let bytes):
            return Result { () throws(SettingsError) in
                try SettingsFile(path: path, text: String(decoding: bytes, as: UTF8.self))
            }
        }
    }()

    /// The parsed file. Its first use warns of all that is ignored. A command that refuses an
    /// invalid file has ended before that use.
    private static let file: SettingsFile? = {
        switch content {
        case .success(let file):
            for warning in file.map({ UnknownNames.warnings(about: $0) }) ?? [] {
                report(warning, format: .text)
            }
            return file
        case .failure(let error):
            var reason = error.fact
            // Only the line is named, because the description of a syntax error may quote a value.
            if case .syntax(_, let line, _) = error { reason = "line \(line) is invalid" }
            let fact = TextTable.printable("the file in MARTLET_CONFIG is ignored: \(reason)")
            report(Diagnosis(.warning, error.code, fact, advice: error.advice), format: .text)
            return nil
        }
    }()

    /// The value of a variable or, if that is not set, of the file.
    package static func value(of setting: ClientSetting) -> String? {
        let stated = file.flatMap(setting.text)
        return environmentVariables()[setting.variable] ?? stated
    }

    /// Fails if the file exists, and cannot be read or parsed.
    package static func requireReadable() throws(CommandFailure) {
        if case .failure(let error) = content, case .syntax = error {
            throw CommandFailure(.settings(error), format: .text)
        }
        guard let path = environmentVariables()["MARTLET_CONFIG"], access(path, R_OK) != 0,
            case let error = SystemError.last, error.number != ENOENT
        else { return }
        throw CommandFailure(
            .configuration, "input_unreadable", "\(path): \(error.reason)",
            advice: "ls -l \(shellQuoted(path))   # or unset MARTLET_CONFIG")
    }

    /// Fails if the file cannot be parsed, because it may name another node than the default.
    static func check() throws(CommandFailure) {
        guard case .failure(let error) = content, case .syntax = error,
            environmentVariables()[ClientSetting.url.variable] == nil
        else { return }
        throw CommandFailure(.settings(error), format: .text)
    }
}
