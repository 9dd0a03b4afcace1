/// One line on a terminal that shows how far a long command is. Each update replaces it.
private import Glibc

package struct ProgressLine {
    private let isEnabled: Bool
    private let ending: String
    private var lastShown: ContinuousClock.Instant?

    /// A faster line is unreadable, and slows a remote terminal down.
    private static let pauseMin = Duration.milliseconds(100)
    private static let erase = "\r\u{1B}[K"

    /// - Parameters:
    ///   - isWanted: false while the command prints its data to the same terminal.
    ///   - amongLogLines: leaves the cursor at the start, so that a line of the log, which is
    ///     longer, replaces this one.
    package init(isWanted: Bool = true, amongLogLines: Bool = false) {
        ending = amongLogLines ? "\r" : ""
        isEnabled = isWanted && StandardStream.canErase(STDERR_FILENO)
    }

    package mutating func show(_ text: String) {
        let now = ContinuousClock.now
        guard isEnabled, lastShown.map({ now - $0 >= Self.pauseMin }) ?? true else { return }
        lastShown = now
        writeAll(Array((Self.erase + text + ending).utf8), to: STDERR_FILENO)
    }

    /// Removes the line. Call it before anything else is printed.
    package mutating func clear() {
        guard lastShown != nil else { return }
        lastShown = nil
        writeAll(Array(Self.erase.utf8), to: STDERR_FILENO)
    }
}
