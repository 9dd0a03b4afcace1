/// The settings file of the client commands, which MARTLET_CONFIG names.
///
/// Only nodes require this file. Clients treat it as empty if it is missing or unreadable, for
/// example because it belongs to the service's user.
internal import Glibc
package import Settings
internal import Terminal

package enum ClientFile {
    private static let content: Result<SettingsFile?, SettingsError> = {
        guard let path = environmentVariables()["MARTLET_CONFIG"],
            case .success(let bytes) = readFile(path, limit: 1 << 20)
        else { return .success(nil) }
        return Result { () throws(SettingsError) in
            try SettingsFile(path: path, text: String(decoding: bytes, as: UTF8.self))
        }
    }()

    /// The value of a variable or, if that is not set, of the file.
    package static func value(of setting: ClientSetting) -> String? {
        if let text = environmentVariables()[setting.variable] { return text }
        guard case .success(let file?) = content else { return nil }
        return setting.text(in: file)
    }

    /// Fails if the file exists, and cannot be read or parsed.
    package static func requireReadable() throws(CommandFailure) {
        if case .failure(let error) = content {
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
        guard case .failure(let error) = content,
            environmentVariables()[ClientSetting.url.variable] == nil
        else { return }
        throw CommandFailure(.settings(error), format: .text)
    }
}
