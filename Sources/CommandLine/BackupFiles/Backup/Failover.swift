/// Decides whether a backup or a restore goes on after a failure, and with which node.
///
/// A command that has never reached its cluster fails as soon as it has asked each node. One that
/// has made progress outlasts a restart or an election.
package import CommandSupport
internal import Glibc
internal import HTTPCore
internal import MartletClient
internal import Settings

package struct Failover {
    private let server: NodeClient
    /// When the failures since the last progress began.
    private var failingSince: ContinuousClock.Instant?
    private var failureCount = 0
    private var hasProgress = false

    private static let pause = Duration.milliseconds(500)

    package init(_ server: NodeClient) { self.server = server }

    package mutating func noteProgress() {
        (hasProgress, failingSince, failureCount) = (true, nil, 0)
    }

    /// Selects the next node, or throws the failure.
    package mutating func goOn(after failure: CommandFailure) async throws(CommandFailure) {
        let since = failingSince ?? .now
        (failingSince, failureCount) = (since, failureCount + 1)
        // Six times the default timeout is a minute.
        let mayWait = hasProgress && .now < since + server.timeout * 6
        guard failure.status == .unreachable || failure.status == .tryAgain,
            mayWait || failureCount < server.nodes.count
        else { throw failure }
        if hasProgress, failureCount == 1, let cause = failure.diagnosis {
            report(
                Diagnosis(.warning, cause.code, "continuing after: \(cause.fact)", advice: nil),
                format: .text)
        }
        server.nodes.moveOn()
        guard failureCount >= server.nodes.count else { return }
        do { try await Task.sleep(for: Self.pause) } catch { throw failure }
    }
}
