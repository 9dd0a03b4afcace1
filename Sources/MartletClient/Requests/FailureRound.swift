/// Decides whether another attempt follows a failure, and which failure a call reports.
///
/// Each node gets one attempt before there is a pause. The last failure is often that of a stopped
/// node, which must not hide the refusal of another one.
struct FailureRound {
    private let nodes: Int
    /// The least time that is worth an attempt. With less, it could only make a write uncertain.
    private let attemptMin: Duration
    private var failures = 0
    /// Whether a failure of this round may pass.
    private var mayPass = false
    /// The last of the failures that say most about the cause.
    private var reported: MartletError?

    /// An attempt needs this share of the timeout, or this time, which covers a distant node.
    private static let attemptShare = 0.05
    private static let attemptTime = Duration.milliseconds(250)

    init(nodes: Int, timeout: Duration) {
        self.nodes = nodes
        attemptMin = min(timeout * Self.attemptShare, Self.attemptTime)
    }

    /// Notes that a node has accepted the request. The failures still count, because a watch that
    /// breaks after each first event needs pauses too.
    mutating func forgetRefusal() { reported = nil }

    /// Returns when the next attempt may begin, or throws.
    mutating func wait(after failure: MartletError, _ pauses: inout RetryPauses) async throws {
        try Task.checkCancellation()
        guard failure.scope != .request else { throw failure }
        let telling = reported.flatMap { Evidence($0) > Evidence(failure) ? $0 : nil } ?? failure
        reported = telling
        mayPass = mayPass || failure.scope == .moment
        failures += 1
        if failures == nodes {
            let mayContinue = mayPass && Evidence(telling) != .denial
            guard mayContinue, await pauses.wait(atLeast: failure.retryAfter) else {
                try Task.checkCancellation()
                throw telling
            }
            (failures, mayPass) = (0, false)
        }
        guard pauses.remaining > attemptMin else { throw telling }
    }

    /// What a failure says about the cause, from the least to the most.
    private enum Evidence: Comparable {
        case silence, response, denial

        init(_ failure: MartletError) {
            if failure.status == 401 || failure.status == 403 {
                self = .denial
            } else {
                self = failure.code == "unreachable" ? .silence : .response
            }
        }
    }
}
