/// The warning about options that have no effect in their combination.
///
/// It is no error, because scripts for earlier releases may pass such options. It never contains a
/// value, which could be a secret.
package import Settings
private import Synchronization

/// A command may validate its options or connect several times.
private let reported = Mutex<Set<Diagnosis>>([])

/// Warns once of the options that are given.
/// - Parameters:
///   - options: each name as the user writes it, and whether it is given.
///   - circumstance: completes "--name has no effect", as in "without --wait".
package func warnOfIgnored(
    _ options: KeyValuePairs<String, Bool>, _ circumstance: String, advice: String? = nil
) {
    let names = options.filter(\.value).map(\.key)
    guard let warning = Diagnosis.ignored(names, circumstance, advice: advice),
        reported.withLock({ $0.insert(warning).inserted })
    else { return }
    report(warning, format: .text)
}

extension Diagnosis {
    /// The same warning for a command that logs it. Returns nil without names.
    package static func ignored(
        _ names: [String], _ circumstance: String, advice: String? = nil
    ) -> Diagnosis? {
        guard let last = names.last else { return nil }
        let others = names.dropLast().joined(separator: ", ")
        let list = others.isEmpty ? last : "\(others) and \(last)"
        return Diagnosis(
            .warning, "option_ignored",
            "\(list) \(others.isEmpty ? "has" : "have") no effect \(circumstance)",
            advice: advice ?? "the same without \(list)")
    }
}
