/// An error or warning found at start: a stable code, one fact, and one command to try.
///
/// The code never changes, because scripts and the documentation use it.

package struct Diagnosis: Hashable, Sendable {
    package enum Severity: String, Hashable, Sendable {
        case warning, error
    }

    package var severity: Severity
    package var code: String
    /// One line: the fact, with its place.
    package var fact: String
    /// One line that can be pasted; nil if no command helps.
    package var advice: String?

    package init(_ severity: Severity, _ code: String, _ fact: String, advice: String?) {
        self.severity = severity
        self.code = code
        self.fact = fact
        self.advice = advice
    }

    /// Two lines of text, or one if there is no advice.
    package var text: String {
        let first = "\(severity.rawValue)[\(code)]: \(fact)"
        return advice.map { "\(first)\n     try: \($0)" } ?? first
    }
}
