/// Decides whether a command that runs for long continues after a failure, and paces its attempts.
///
/// Before the first success each address gets one attempt, so that a wrong address is reported
/// immediately. Later, failures that may pass are retried for ever, with one warning per outage.
internal import MartletClient
internal import Settings

package struct Outage {
    private let server: NodeClient
    private var hasSucceeded = false
    /// The attempts that have failed since the last success.
    private var failures = 0
    private var pause = Outage.pauses.lowerBound

    /// The first and the longest pause between two attempts.
    private static let pauses = Duration.milliseconds(50)...Duration.seconds(1)

    package init(at server: NodeClient) { self.server = server }

    /// Whether an address is untried after the failure that has just happened.
    package var hasAddressLeft: Bool { failures + 1 < server.nodes.count }

    /// Notes a success.
    package mutating func end() {
        (hasSucceeded, failures, pause) = (true, 0, Self.pauses.lowerBound)
    }

    /// Returns when the next attempt may begin, at the next address, or throws the failure.
    package mutating func wait(after failure: CommandFailure) async throws(CommandFailure) {
        failures += 1
        guard [.unreachable, .tryAgain, .outcomeUnknown].contains(failure.status),
            hasSucceeded || (failure.status != .unreachable && failures < server.nodes.count)
        else { throw failure }
        if hasSucceeded, failures == 1, let fact = failure.diagnosis?.fact {
            report(Diagnosis(.warning, "reconnecting", fact, advice: nil), format: .text)
        }
        server.nodes.moveOn()
        // The clients of a failed node should not return at the same moment.
        do { try await Task.sleep(for: pause * Double.random(in: 0.5...1)) } catch { throw failure }
        pause = min(pause * 2, Self.pauses.upperBound)
    }
}
