/// Warnings about variables and keys of the settings file that no part of Martlet reads.
///
/// Nodes, commands and libraries share the environment and the file, so a name that any of them
/// knows causes no warning. No warning contains a value, because that may be a secret.
private import Base
package import Settings

package enum UnknownNames {
    /// `martlet kv lock` sets the first two, and the image of PostgreSQL reads the third.
    private static let ofOtherPrograms = ["FENCING_TOKEN", "LOCK_OWNER", "SCHEMA"]
    /// The build and the tests read these, and their commands may inherit them.
    private static let ofDevelopment = [
        "ALL_TESTS", "ARCHIVE", "DRIVER_ARGUMENTS", "EXTENSION", "ONLY_TEST", "PATIENCE", "PROGRAM",
        "REVISION", "ROUND_TRIP_MS", "WITH_REGIONS", "WITHOUT_REGIONS",
    ]
    private static let prefixesOfDevelopment = ["TEST_", "EARLIER_", "LEVEL_"]

    package static func warnings(about environment: [String: String]) -> [Diagnosis] {
        let prefix = SettingName.variablePrefix
        // Names are compared without their common prefix, which would make all of them similar.
        let known = Set(SettingName.allCases.map(\.variable) + SettingName.otherVariables)
            .map { String($0.trimmingPrefix(prefix)) }.sorted()
        return environment.keys.filter { $0.hasPrefix(prefix) }.sorted().compactMap { variable in
            let name = String(variable.trimmingPrefix(prefix))
            guard !(known + ofOtherPrograms + ofDevelopment).contains(name),
                !prefixesOfDevelopment.contains(where: { name.hasPrefix($0) }),
                !isServiceLink(variable, value: environment[variable] ?? "")
            else { return nil }
            let nearest = name == "PORT" ? "LISTEN" : NearestName.find(name, among: known)
            return warning(
                about: variable.replacing(/[^\w.-]/, with: "?"),
                nearest: nearest.map { prefix + $0 })
        }
    }

    /// A node refuses these keys. Other commands only warn, because earlier releases ignored them.
    package static func warnings(about file: SettingsFile) -> [Diagnosis] {
        file.entries.compactMap { entry in
            var single = file
            single.entries = [entry]
            do throws(SettingsError) {
                _ = try LayeredSettings(flags: [:], environment: [:], file: single)
                return nil
            } catch {
                // The values of a node's settings do not concern other commands.
                guard case .unknownKey(_, _, _, let nearest) = error else { return nil }
                let advice = nearest == nil ? "remove the line, which is ignored" : error.advice
                return Diagnosis(.warning, error.code, error.fact, advice: advice)
            }
        }
    }

    /// Kubernetes sets `MARTLET_PORT=tcp://…`, `MARTLET_SERVICE_HOST` and similar variables in each
    /// pod for a Service named martlet, and likewise for one such as martlet-public.
    private static func isServiceLink(_ variable: String, value: String) -> Bool {
        variable.contains(/_SERVICE_(?:HOST|PORT)|_PORT_[0-9]/)
            || variable.hasSuffix("_PORT") && value.contains("://")
    }

    private static func warning(about variable: String, nearest: String?) -> Diagnosis {
        var fact = "unknown variable \(variable) is ignored"
        var advice = "unset \(variable)   # martlet COMMAND --help lists its variables"
        if let nearest {
            // MARTLET_TOKEN probably has the secret itself, which must not become a file's name.
            let needsFile = nearest.hasSuffix("_FILE") && !variable.hasSuffix("FILE")
            let host = variable == "MARTLET_PORT" ? "127.0.0.1:" : ""
            let value = needsFile ? "FILE" : "\"\(host)$\(variable)\""
            fact += ". Did you mean \(nearest)?"
            advice = "export \(nearest)=\(value); unset \(variable)"
        }
        return Diagnosis(.warning, "unknown_variable", fact, advice: advice)
    }
}
