/// Joins the requests of the local leaders for timestamps, so that region 1 has one request in
/// flight from each gateway instead of one from each region.
///
/// A call gets only timestamps of a request that was sent after it arrived. History that this
/// prevents: (1) region 1 grants 50 to 60, and the reply is delayed, (2) a write commits at 70
/// elsewhere and is acknowledged, (3) a read arrives, gets 55 from that reply, and misses the
/// write.
///
/// Each call waits for at most `Limits.leaderWait`. A leader has one call at a time.
package import Base
internal import DequeModule
package import Messages
internal import Replication
package import Transactions

package struct OracleCalls: Sendable {
    private struct Waiting: Sendable {
        var call: OracleCall
        let deadline: Instant
    }

    private let rules: GatewayRules
    /// Oldest first.
    private var waiting: Deque<Waiting> = []
    /// The calls of the request in flight, in the order of their timestamps.
    private var asked: [Waiting] = []

    package init(mutations: Mutations = Mutations()) { rules = GatewayRules(mutations: mutations) }

    /// - Returns: false if too many calls wait.
    package mutating func add(_ call: OracleCall, at now: Instant) -> Bool {
        guard waiting.count < Limits.regionsPerStore else { return false }
        waiting.append(Waiting(call: call, deadline: now + Limits.leaderWait))
        return true
    }

    /// The request for the calls that wait; nil if none does, or if a request is in flight.
    package mutating func nextRequest() -> (request: TimestampRequest, deadline: Instant)? {
        guard asked.isEmpty, let first = waiting.popFirst() else { return nil }
        var request = first.call.request
        asked = [first]
        while let next = waiting.first, request.join(next.call.request) {
            asked.append(waiting.removeFirst())
        }
        request.writes = request.writes.map {
            NamedRanges.covering($0, limit: Limits.rangesPerMessage)
        }
        return (request, first.deadline)
    }

    /// Ends the request in flight. If its time is over, the younger calls wait for the next one.
    /// - Parameter grant: nil if region 1 has not granted the request.
    /// - Returns: the calls to answer, each with its share of the grant.
    package mutating func finish(with grant: TimestampGrant?, at now: Instant) -> [OracleCall] {
        var ended = asked
        asked = []
        guard var grant else {
            if let oldest = ended.first, oldest.deadline <= now {
                waiting.prepend(contentsOf: ended.filter { $0.deadline > now })
                ended.removeAll { $0.deadline > now }
            }
            return ended.map(\.call)
        }
        return rules.callsOfGrant(asked: ended, later: &waiting).map { served in
            var call = served.call
            call.grant = grant
            grant.first = Timestamp(
                rawValue: grant.first.rawValue + rules.timestampsTaken(by: call))
            return call
        }
    }
}

extension TimestampRequest {
    /// Adds another request, whose timestamps follow those of this one.
    /// - Returns: false, without a change, if one request cannot contain both.
    fileprivate mutating func join(_ other: TimestampRequest) -> Bool {
        guard count + other.count <= Limits.timestampsPerGrant,
            holds.count + other.holds.count <= Limits.timestampsPerGrant
        else { return false }
        count += other.count
        holds += other.holds
        writes?.append(contentsOf: other.writes ?? [.all])
        return true
    }
}
