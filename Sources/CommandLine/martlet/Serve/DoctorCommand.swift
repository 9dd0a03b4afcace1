/// `martlet doctor`: checks whether a node would start with these settings, and changes nothing. It
/// prints a line per check. The exit status is 0 if the node would start, and 1 if not.
internal import ArgumentParser
internal import CommandSupport
internal import Glibc
internal import RocksStorage
internal import Runtime
internal import Settings
internal import Storage
internal import Terminal

struct DoctorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Check this machine and the settings; change nothing.",
        discussion: """
            Takes the flags of `martlet serve`, and runs the checks that precede opening its port.

              martlet doctor --config /etc/martlet/martlet.toml
              martlet doctor --json
            """)

    @OptionGroup var serve: ServeOptions
    @Flag(help: "Print the result as JSON.") var json = false

    func run() throws {
        var findings: [Checkup] = []
        do throws(SettingsError) {
            let layers = try serve.layers()
            let settings = try ServeSettings(layers)
            let stated = layers.stated.values.filter { $0.origin != .default }.count
            let count = SettingName.allCases.count
            findings.append(Checkup("settings", .fine("\(stated) of \(count) stated, all valid")))
            let checks = StartChecks(layers: layers, settings: settings)
            for subject in StartChecks.Subject.allCases {
                findings.append(Checkup(subject.rawValue, checks.verdict(on: subject)))
            }
            if let verdict = checks.keyFile() { findings.append(Checkup("key", verdict)) }
            if let traces = settings.traces { findings.append(Checkup("traces", traces.verdict)) }
            if let last = findings.last(where: { $0.subject == "data" }), !last.isFailure {
                let verdicts = [
                    ("tokens", checks.tokens()), ("replicas", checks.replicas()),
                    ("store", checks.store()),
                ]
                for case (let subject, let verdict?) in verdicts {
                    findings.append(Checkup(subject, verdict))
                }
            }
        } catch {
            findings.append(Checkup("settings", .failed(.settings(error))))
        }
        let isHealthy = !findings.contains(where: \.isFailure)
        if json {
            var object = JSONObject()
            object.add("healthy", isHealthy)
            object.add("checks", findings.map(\.object))
            printLine(object.text.hidingSecrets)
        } else {
            let isPainted = StandardStream.isPainted(STDOUT_FILENO)
            for finding in findings { printLine(finding.text(isPainted: isPainted).hidingSecrets) }
        }
        if !isHealthy { throw CommandFailure(.no) }
    }
}

extension StartChecks {
    /// Opens the store read-only; returns nil if there is none. `martlet serve` does not need this
    /// check, because it opens the store anyway.
    fileprivate func store() -> Assessment? {
        do throws(StartError) {
            return try lookAtStore { directory -> Assessment in
                if let reason = try directory.readRemoval() {
                    let advice = emptyRestart(leaving: "removed").command
                    return .warning(Diagnosis(.warning, "store_removed", reason, advice: advice))
                }
                guard let store = try StoppedStore(lookingAt: directory) else {
                    return .fine("the next start completes the installation of a snapshot")
                }
                let regions = store.regionCount > 1 ? ", with \(store.regionCount) regions" : ""
                return .fine("the log and the data open" + regions)
            }
        } catch {
            return .failed(error)
        }
    }
}

private struct Checkup {
    let subject: String
    let state: String
    let fact: String
    let code: String?
    let advice: String?

    init(_ subject: String, _ verdict: StartChecks.Assessment) {
        self.subject = subject
        switch verdict {
        case .fine(let fact): (state, self.fact, code, advice) = ("ok", fact, nil, nil)
        case .warning(let found):
            (state, fact, code, advice) = ("warning", found.fact, found.code, found.advice)
        case .failed(let error):
            (state, fact, code, advice) = ("failed", error.fact, error.code, error.advice)
        }
    }

    var isFailure: Bool { state == "failed" }

    var object: JSONObject {
        var object = JSONObject()
        object.add("check", subject)
        object.add("state", state)
        object.add("fact", fact)
        if let code { object.add("code", code) }
        if let advice { object.add("try", advice) }
        return object
    }

    func text(isPainted: Bool) -> String {
        func padded(_ text: String, _ width: Int) -> String {
            text + String(repeating: " ", count: max(1, width - text.count))
        }
        let colour = state == "ok" ? "32" : state == "warning" ? "33" : "31"
        let word = isPainted ? "\u{1B}[\(colour)m\(state)\u{1B}[0m" : state
        let fill = String(repeating: " ", count: 9 - state.count)
        var text = word + fill + padded(subject, 13) + fact
        if let code { text += " [\(code)]" }
        if let advice { text += "\n" + String(repeating: " ", count: 22) + "try: " + advice }
        return text
    }
}
