/// The growing pauses between the attempts of one request.

package struct RetryPauses: Sendable {
    private let end: ContinuousClock.Instant?
    private var pause: Duration

    private static let pauseMax = Duration.seconds(1)

    /// - Parameter limit: the time for all attempts; nil for no limit.
    package init(within limit: Duration?, first: Duration = .milliseconds(100)) {
        end = limit.map { .now + $0 }
        pause = first
    }

    var remaining: Duration { end.map { max($0 - .now, .milliseconds(1)) } ?? .seconds(Int.max) }

    var isOver: Bool { end.map { $0 <= .now } ?? false }

    /// Waits before the next attempt. Returns false if there is no time for one, or if the task is
    /// cancelled.
    package mutating func wait(atLeast least: Duration = .zero) async -> Bool {
        guard least + pause < remaining else { return false }
        // Clients that have failed together should not return together.
        let duration = least + pause * Double.random(in: 0.5...1)
        do { try await Task.sleep(for: duration) } catch { return false }
        pause = min(pause * 2, Self.pauseMax)
        return true
    }
}
