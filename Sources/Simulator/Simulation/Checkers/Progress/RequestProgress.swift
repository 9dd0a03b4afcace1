/// Every request and every lock ends in time, and a request that meets no fault does not fail.
///
/// The allowed time follows from the work in the world: a request may wait for a few turns of each
/// other client, and a turn takes as long as the longest read so far. A request that shares no keys
/// with others waits for the steps of commits at most, and never for a scan.
package import Base
internal import Transactions

package struct RequestProgress {
    package struct Call: Sendable {
        var text: String
        var isRead: Bool
        var isIndependent: Bool
        var timeout: Duration

        package init(
            _ text: String, isRead: Bool = false, isIndependent: Bool = false,
            timeout: Duration = Limits.requestTimeoutMax
        ) {
            self.text = text
            self.isRead = isRead
            self.isIndependent = isIndependent
            self.timeout = timeout
        }
    }

    /// The log entries of a commit in two phases with several parts, and their timestamps.
    private static let entriesPerTurn = 12
    private static let timeouts = ["deadline_exceeded", "outcome_unknown"]
    private static let outages = ["no_leader", "not_ready", "internal"]

    private let clientCount: Int
    private let roundTrip: Duration
    private let hasFullQueues: Bool
    private var longestRead: Duration
    private var longestStep: Duration
    private var faultEnd = Instant.origin
    private var calls: [(client: Int, call: Call, since: Instant)] = []
    private var locks: [(part: CommitPart, since: Instant)] = []

    /// - Parameters:
    ///   - smallRead: what a reader thread needs for a request with a few keys.
    ///   - largeRead: the same for a large range, or for all commands of a batch.
    ///   - hasFullQueues: replies may be lost, so that writes have unknown outcomes.
    package init(
        clientCount: Int, roundTrip: Duration, smallRead: Duration, largeRead: Duration,
        hasFullQueues: Bool = false
    ) {
        self.clientCount = clientCount
        self.roundTrip = roundTrip
        self.hasFullQueues = hasFullQueues
        (longestStep, longestRead) = (smallRead, largeRead)
    }

    package mutating func noteRead(of duration: Duration, isStep: Bool) {
        longestRead = max(longestRead, duration)
        if isStep { longestStep = max(longestStep, duration) }
    }

    /// Requests may fail until then, and their time counts from then on.
    package mutating func noteFault(until end: Instant) { faultEnd = end }

    package mutating func begin(_ call: Call, by client: Int, at now: Instant) {
        calls.append((client, call, now))
    }

    /// - Parameter codes: the error of the response, or those of its results.
    package mutating func end(by client: Int, with codes: [String], at now: Instant) -> Violation? {
        guard let index = calls.firstIndex(where: { $0.client == client }) else { return nil }
        let (_, call, since) = calls.remove(at: index)
        if call.isRead, codes.contains("outcome_unknown") {
            return violation("\(call.text) only reads, and got outcome_unknown")
        }
        guard since >= faultEnd, !hasFullQueues else { return nil }
        // A leader ends the wait for a lock a little early, so that its reply can name the lock.
        let earliest = call.timeout - min(Limits.lockTimeoutNotice, call.timeout / 4)
        let failures = Self.outages + (now.since(since) < earliest ? Self.timeouts : [])
        return codes.first(where: failures.contains).map {
            violation("\(call.text) got \($0) after \(now.since(since).text) without a fault")
        }
    }

    package mutating func apply(_ record: CommitRecord, at now: Instant) {
        switch record {
        case .locked(let part): locks.append((part, now))
        case .unlocked(let part): locks.removeAll { $0.part == part }
        case .verdict, .hasMinCommit, .hasNoKeys: break
        }
    }

    package func overdue(at now: Instant) -> Violation? {
        guard now > faultEnd else { return nil }
        for (_, call, since) in calls {
            let allowed = allowedTime(isIndependent: call.isIndependent)
            let taken = now.since(max(since, faultEnd))
            guard taken > allowed else { continue }
            return violation(
                "\(call.text) has waited for \(taken.text) without a fault; "
                    + "the work of the other clients explains \(allowed.text)")
        }
        // A lock lasts as long as its request. A resolver may take as long again.
        let allowed =
            allowedTime(isIndependent: false) * 2 + Limits.lockTimeToLive + LockLifetime.resolution
        return locks.first { now.since(max($0.since, faultEnd)) > allowed }.map {
            Violation(
                checker: .lockLifetime,
                message: "\($0.part) is still locked after \(allowed.text) without a fault")
        }
    }

    private func allowedTime(isIndependent: Bool) -> Duration {
        let turn = roundTrip * Self.entriesPerTurn + (isIndependent ? longestStep : longestRead)
        // After a lost reply, a lock may have to expire.
        let expiry = hasFullQueues ? Limits.lockTimeToLive + LockLifetime.resolution : .zero
        return turn * (isIndependent ? clientCount + 6 : 2 * clientCount + 6) + expiry
    }

    private func violation(_ message: String) -> Violation {
        Violation(checker: .progress, message: message)
    }
}
