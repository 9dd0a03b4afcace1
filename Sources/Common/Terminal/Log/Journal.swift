/// Gives lines their priority if they go to systemd's journal, so that `journalctl -p warning`
/// finds them. The journal removes the prefix from the line (sd-daemon(3)).
private import Glibc

package struct Journal: Sendable {
    package static let standardError = Journal(STDERR_FILENO)

    private let isConnected: Bool

    /// A process inherits the variable even if its output is redirected, so systemd names the
    /// device and the inode of the stream in it (systemd.exec(5)).
    init(_ descriptor: Int32) {
        var facts = stat()
        isConnected =
            fstat(descriptor, &facts) == 0
            && getenv("JOURNAL_STREAM").map { String(cString: $0) }
                == "\(facts.st_dev):\(facts.st_ino)"
    }

    /// - Parameter level: the name of a level of the log.
    package func marking(_ text: String, as level: String) -> String {
        guard isConnected else { return text }
        let prefix = "<\(Self.priorities[level] ?? Self.debugPriority)>"
        return prefix + text.replacing("\n", with: "\n" + prefix)
    }

    /// The numbers of syslog(3).
    private static let priorities = [
        "critical": 2, "error": 3, "warning": 4, "notice": 5, "info": 6,
    ]
    private static let debugPriority = 7
}

/// Writes a message with a level to standard error.
package func writeLogLine(_ text: String, level: String) {
    writeLine(Journal.standardError.marking(text, as: level), to: STDERR_FILENO)
}
