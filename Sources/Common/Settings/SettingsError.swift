/// Mistakes in the settings themselves, which are found without access to the machine.

package enum SettingsError: Error, Hashable, Sendable {
    case unreadable(path: String, reason: String)
    case syntax(path: String, line: Int, String)
    case unknownKey(String, path: String, line: Int, nearest: String?)
    /// A `MARTLET_` variable that no part of Martlet reads, which is probably a misspelt one.
    case unknownVariable(fact: String, advice: String)
    /// `circumstance` completes "… has no effect".
    case ineffective(SettingName, origin: SettingOrigin, circumstance: String, advice: String)
    /// `expected` completes "… must be".
    case invalid(
        SettingName, value: String, origin: SettingOrigin, expected: String, advice: String)
    /// `tls_cert` without `tls_key`, or the other way round, or `peer_ca` without them.
    case incompleteTLS(
        given: SettingName, missing: SettingName, origin: SettingOrigin, advice: String)

    package var code: String {
        switch self {
        case .unreadable: "configuration_unreadable"
        case .syntax: "configuration_syntax"
        case .unknownKey: "configuration_unknown_key"
        case .unknownVariable: "unknown_variable"
        case .ineffective: "option_ignored"
        case .invalid: "configuration_invalid"
        case .incompleteTLS: "configuration_incomplete"
        }
    }

    /// `usage` for a mistake in a flag, `configuration` for one in the file or environment.
    package var exitStatus: ExitStatus {
        switch self {
        case .invalid(_, _, .flag, _, _), .incompleteTLS(_, _, .flag, _),
            .ineffective(_, .flag, _, _):
            .usage
        default: .configuration
        }
    }

    package var fact: String {
        switch self {
        case .unreadable(let path, let reason): "\(path): \(reason)"
        case .syntax(let path, let line, let what): "\(path), line \(line): \(what)"
        case .unknownKey(let key, let path, let line, let nearest):
            "\(path), line \(line): unknown key \(key)"
                + (nearest.map { ". Did you mean \($0)?" } ?? "")
        case .unknownVariable(let fact, _): fact
        case .ineffective(let name, let origin, let circumstance, _):
            "\(origin.naming(name)) has no effect \(circumstance)"
        case .invalid(let name, let value, let origin, let expected, _):
            "\(origin.naming(name)) is \"\(value)\", and must be \(expected)"
        case .incompleteTLS(let given, let missing, let origin, _):
            "\(origin.naming(given)) is set without \(origin.spelling(missing)): "
                + (given == .peerCA ? "stores show a certificate to each other" : "TLS needs both")
        }
    }

    /// One line that can be pasted.
    package var advice: String {
        switch self {
        case .unreadable(let path, _): "ls -l \(shellQuoted(path))"
        case .syntax(let path, let line, _): "sed -n \(line)p \(shellQuoted(path))"
        case .unknownKey(let key, let path, let line, let nearest?):
            "sed -i '\(line)s/\(key)/\(nearest)/' \(shellQuoted(path))"
        case .unknownKey: "martlet config show --origin   # lists every key"
        case .unknownVariable(_, let advice), .ineffective(_, _, _, let advice): advice
        case .invalid(_, _, _, _, let advice), .incompleteTLS(_, _, _, let advice): advice
        }
    }
}

/// Where a value came from.
package enum SettingOrigin: Hashable, Sendable, CustomStringConvertible {
    case flag
    case environment
    case file(path: String, line: Int)
    case `default`

    package var description: String {
        switch self {
        case .flag: "flag"
        case .environment: "environment"
        case .file(let path, let line): "\(path):\(line)"
        case .default: "default"
        }
    }

    /// How the setting is written there.
    package func spelling(_ name: SettingName) -> String {
        switch self {
        case .flag: name.flag
        case .environment: name.variable
        case .file, .default: name.key
        }
    }

    /// The same, with the file and line.
    package func naming(_ name: SettingName) -> String {
        switch self {
        case .flag, .environment, .default: spelling(name)
        case .file(let path, let line): "\(path), line \(line): \(spelling(name))"
        }
    }
}

/// A text as one word for a POSIX shell, in quotation marks only if necessary.
package func shellQuoted(_ text: String) -> String {
    let plain = text.utf8.allSatisfy {
        ($0 >= 0x30 && $0 <= 0x39) || ($0 >= 0x41 && $0 <= 0x5A) || ($0 >= 0x61 && $0 <= 0x7A)
            || "_-./:=,@%+[]".utf8.contains($0)
    }
    if plain, !text.isEmpty { return text }
    return "'" + text.replacing("'", with: "'\\''") + "'"
}
