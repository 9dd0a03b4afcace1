/// Ends a command with an exit status and an optional message.
internal import Base
private import Glibc
package import Settings
internal import Terminal

package struct CommandFailure: Error {
    package var diagnosis: Diagnosis?
    package var status: ExitStatus
    package var format = LogFormat.text
    /// The pause for which a node has asked, if the token has reached one of its limits.
    package var retryAfter: Duration?

    package init(_ status: ExitStatus) { self.status = status }

    package init(_ diagnosis: Diagnosis?, _ status: ExitStatus, format: LogFormat = .text) {
        self.diagnosis = diagnosis
        self.status = status
        self.format = format
    }

    /// - Parameter fact: may contain any text, of which control characters are escaped.
    package init(_ status: ExitStatus, _ code: String, _ fact: String, advice: String) {
        self.init(Diagnosis(.error, code, TextTable.printable(fact), advice: advice), status)
    }

    package init(_ error: StartError, format: LogFormat) {
        self.init(error.diagnosis, error.exitStatus, format: format)
    }
}

/// Writes a message to standard error, as text or as a line of JSON.
package func report(_ diagnosis: Diagnosis, format: LogFormat, status: ExitStatus? = nil) {
    let level = diagnosis.severity.rawValue
    guard format == .json else { return writeLogLine(diagnosis.text, level: level) }
    var line = JSONObject()
    line.add("ts", String(decoding: WallTime.current.rfc3339, as: UTF8.self))
    line.add("level", level)
    line.add("event", diagnosis.severity == .error ? "start_failed" : "start_warning")
    line.add("msg", diagnosis.fact)
    line.add("code", diagnosis.code)
    if let advice = diagnosis.advice { line.add("try", advice) }
    if let status { line.add("exit", Int(status.rawValue)) }
    writeLogLine(line.text, level: level)
}

/// The longest command line that advice repeats; a value can be of any size.
private let adviceBytesMax = 1_000

/// `martlet` with these arguments, to be pasted; nil if that is too long to read.
package func pastedCommand(_ arguments: [String]) -> String? {
    let text = (["martlet"] + arguments.map(shellQuoted)).joined(separator: " ")
    return text.utf8.count <= adviceBytesMax ? text : nil
}
