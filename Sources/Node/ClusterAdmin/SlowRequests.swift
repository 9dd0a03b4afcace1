/// The last slow requests of a node, and which of them its log gets.
package import API
package import Base
internal import DequeModule
package import Node

package struct SlowRequests: Sendable {
    /// Number of entries. Each has less than 1 KiB, apart from its subject.
    package static let countMax = 1_000
    /// Number of entries that have mostly waited for the limit of their token. Such a token must
    /// not push the requests of all others out.
    private static let throttledMax = 100
    /// A slow disk makes all requests slow, and their lines must not add to its load.
    package static let linesPerSecond = 10
    /// The time that one event of the history sums up.
    package static let period = Duration.seconds(60)

    private var entries: Deque<RequestSummary> = []
    private var throttled: Deque<RequestSummary> = []
    private var secondEnd = Instant.origin
    private var lineCount = 0
    private var unreported: (count: Int, slowest: RequestSummary)?

    package init() {}

    package var all: [RequestSummary] { Array(entries) + throttled }

    /// - Returns: with `beginsPeriod`, the caller calls `endPeriod` after `period`.
    package mutating func add(
        _ request: RequestSummary, at now: Instant
    ) -> (isLogged: Bool, beginsPeriod: Bool) {
        if 2 * request.cost.phases[.throttle] > request.cost.busyMicroseconds {
            if throttled.count == Self.throttledMax { throttled.removeFirst() }
            throttled.append(request)
        } else {
            if entries.count == Self.countMax { entries.removeFirst() }
            entries.append(request)
        }
        if secondEnd <= now { (secondEnd, lineCount) = (now + .seconds(1), 0) }
        lineCount += 1
        let (count, slowest) = unreported ?? (0, request)
        let isSlowest = request.cost.busyMicroseconds > slowest.cost.busyMicroseconds
        unreported = (count + 1, isSlowest ? request : slowest)
        return (lineCount <= Self.linesPerSecond, count == 0)
    }

    package mutating func endPeriod() -> (count: Int, slowest: RequestSummary)? {
        unreported.take()
    }

    /// Explains the time of a request that was given up while another store had its call.
    package mutating func amend(_ id: RunningRequestID, by late: CallCost) {
        guard let place = entries.indices.last(where: { entries[$0].id == id }) else { return }
        var cost = entries[place].cost
        cost.work += UInt64(late.work)
        late.forEachPhase { phase, time in
            let explained = min(UInt64(time), cost.phases[.other])
            cost.phases[.other] -= explained
            cost.phases[phase] += explained
        }
        entries[place].cost = cost
        if unreported?.slowest.id == id { unreported?.slowest.cost = cost }
    }
}
