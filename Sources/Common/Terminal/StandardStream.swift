/// Whether a standard stream is a terminal, and whether it may be colored.
private import Glibc

package enum StandardStream {
    package static func isInteractive(_ descriptor: Int32) -> Bool { isatty(descriptor) == 1 }

    /// Whether to use colors: only on a terminal, and not if the user has disabled them
    /// (no-color.org).
    package static func isPainted(_ descriptor: Int32) -> Bool {
        canErase(descriptor) && !isSet("NO_COLOR")
    }

    /// Whether the stream is a terminal that understands escape sequences.
    package static func canErase(_ descriptor: Int32) -> Bool {
        isInteractive(descriptor) && text("TERM") != "dumb"
    }

    private static func isSet(_ name: String) -> Bool { text(name)?.isEmpty == false }

    private static func text(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
}
