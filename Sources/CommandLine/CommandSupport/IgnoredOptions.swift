/// Options that have no effect in their combination.
///
/// A command refuses such an option if its user would get another result than the one asked for,
/// and otherwise warns. No message contains a value, which could be a secret.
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

/// Ends the command as wrong usage if one of the options is given. The parameters are those of
/// `warnOfIgnored`, and `advice` is the command that works.
package func refuseIgnored(
    _ options: KeyValuePairs<String, Bool>, _ circumstance: String, advice: String? = nil
) throws(CommandFailure) {
    try refuseIgnored(options.filter(\.value).map(\.key), circumstance, advice: advice)
}

/// The same for the names of the options that are given.
package func refuseIgnored(
    _ names: [String], _ circumstance: String, advice: String? = nil
) throws(CommandFailure) {
    guard var refusal = Diagnosis.ignored(names, circumstance, advice: advice) else { return }
    refusal.severity = .error
    throw CommandFailure(refusal, .usage)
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
