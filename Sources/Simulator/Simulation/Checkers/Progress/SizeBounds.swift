/// Log entries, replies, responses, the work of one step and the stored data stay within bounds
/// that follow from the limits, whatever the clients send.
internal import Base

package struct SizeBounds {
    /// The part of an outcome that has no keys and values of variable number.
    private static let outcomeBytes = 512
    /// The seeks of a step for the node itself, such as those of a new leader.
    private static let ownSeeks = 64
    /// The safe point, the time, and the other records that a region has once.
    private static let recordsPerRegion = 8

    private let entryBytes: Int
    private let seeksPerCommand: Int

    package init(entryBytes: Int, seeksPerCommand: Int) {
        self.entryBytes = entryBytes
        self.seeksPerCommand = seeksPerCommand
    }

    package func check(entry byteCount: Int) -> Violation? {
        check(byteCount, "bytes in a log entry", limit: entryBytes)
    }

    package func check(response byteCount: Int) -> Violation? {
        check(byteCount, "bytes in a response", limit: Limits.batchAnswerBytes)
    }

    /// The limits of pages, responses and queues see only the counted size of each outcome. They
    /// bound a message only if its real size is in proportion to that.
    package func check(reply byteCount: Int, counted: [Int]) -> Violation? {
        let sum = counted.reduce(0, +)
        return check(
            byteCount, "bytes in a reply that counts as \(sum)",
            limit: 2 * sum + Self.outcomeBytes * max(1, counted.count))
    }

    /// - Parameter commandCount: the commands in progress, all of which may continue in one step.
    package func check(seeksInOneStep count: Int, commandCount: Int) -> Violation? {
        check(
            count, "seeks in one step of an event loop",
            limit: Self.ownSeeks + seeksPerCommand * commandCount)
    }

    /// - Parameter live: the current values, and their entries in the index of expiries.
    package func check(records count: Int, live: Int, regions: Int) -> Violation? {
        check(count, "records after the cleanup", limit: live + Self.recordsPerRegion * regions)
    }

    /// - Parameter sizes: those of the entries in the log of an idle region, the oldest first.
    package func check(log sizes: [Int], kept: Int) -> Violation? {
        // The oldest entry may cross the limit, and the newest may not be flushed.
        check(
            sizes.dropFirst().dropLast().reduce(0, +), "bytes in an idle log", limit: kept + 4_096)
    }

    private func check(_ count: Int, _ subject: @autoclosure () -> String, limit: Int) -> Violation?
    {
        guard count > limit else { return nil }
        return Violation(checker: .bounds, message: "\(count) \(subject()); the limit is \(limit)")
    }
}
