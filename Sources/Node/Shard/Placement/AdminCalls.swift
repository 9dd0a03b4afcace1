/// The requests of operators that wait for the leader of region 1. Each is repeated until it has
/// its answer, or for `Limits.leaderWait`.

package import Base
package import Placement

package struct AdminCalls: Sendable {
    package enum Step: Hashable, Sendable {
        case send(number: UInt64, AdminRequest)
        /// With the host's number.
        case giveUp(ticket: UInt64)
    }

    private struct Call: Sendable {
        let number: UInt64
        let ticket: UInt64
        let request: AdminRequest
        let end: Instant
        var dueAt: Instant
        /// It is not repeated earlier, even if two stores name each other as the leader.
        var restsUntil = Instant.origin
    }

    /// Calls that wait at once. Each is one HTTP request, and a healthy leader answers in one sync.
    private static let countMax = 1_024

    /// The inverse of the share of `pause` that lies between two attempts at least.
    private static let restShare = 25

    private let pause: Duration
    private var calls: [Call] = []
    package private(set) var nextDeadline = Instant.distantFuture

    package init(repeatingAfter pause: Duration) { self.pause = pause }

    /// Returns false if too many wait.
    /// - Parameter number: unlike the ticket, it differs from those of earlier starts.
    package mutating func add(
        _ request: AdminRequest, number: UInt64, ticket: UInt64, at now: Instant
    ) -> Bool {
        guard calls.count < Self.countMax else { return false }
        let end = now + Limits.leaderWait
        calls.append(Call(number: number, ticket: ticket, request: request, end: end, dueAt: now))
        nextDeadline = now
        return true
    }

    /// Returns the ticket; nil if the call has ended before.
    package mutating func finish(_ number: UInt64) -> UInt64? {
        guard let place = calls.firstIndex(where: { $0.number == number }) else { return nil }
        defer { if calls.isEmpty { nextDeadline = .distantFuture } }
        return calls.remove(at: place).ticket
    }

    /// Another store is believed to lead now.
    package mutating func repeatAll(at now: Instant) {
        for place in calls.indices {
            calls[place].dueAt = min(calls[place].dueAt, max(now, calls[place].restsUntil))
            nextDeadline = min(nextDeadline, calls[place].dueAt)
        }
    }

    package mutating func takeDue(at now: Instant) -> [Step] {
        var steps: [Step] = calls.filter { $0.end <= now }.map { .giveUp(ticket: $0.ticket) }
        calls.removeAll { $0.end <= now }
        for place in calls.indices where calls[place].dueAt <= now {
            steps.append(.send(number: calls[place].number, calls[place].request))
            calls[place].dueAt = min(now + pause, calls[place].end)
            calls[place].restsUntil = now + pause / Self.restShare
        }
        nextDeadline = calls.map(\.dueAt).min() ?? .distantFuture
        return steps
    }
}
