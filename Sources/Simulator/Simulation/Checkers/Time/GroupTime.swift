/// The history of the time by which a node expired keys. It has a point for each jump.
package import Base

package struct GroupTime: Sendable {
    private struct Point: Sendable {
        var at: Instant
        /// nil: the node is down.
        var shows: WallTime?
    }

    private var points: [Point] = []

    package init() {}

    /// The largest deviation that is not recorded. Simulated clocks have whole milliseconds.
    static let slackMilliseconds: UInt64 = 2

    package mutating func note(_ time: WallTime, at instant: Instant) {
        if let last = points.last, let usual = Self.show(last, at: instant),
            max(usual, time).milliseconds - min(usual, time).milliseconds < Self.slackMilliseconds
        {
            return
        }
        points.append(Point(at: instant, shows: time))
    }

    package mutating func stop(at instant: Instant) { points.append(Point(at: instant)) }

    /// The minimum and maximum time from `start` to `end`; nil if the node was down.
    package func range(from start: Instant, to end: Instant) -> ClosedRange<WallTime>? {
        var found: [WallTime] = []
        var end = end
        // Walks back to the point that was in effect at `start`.
        for point in points[..<countOfPoints(until: end)].reversed() {
            found += [max(point.at, start), end].compactMap { Self.show(point, at: $0) }
            guard point.at > start else { break }
            end = point.at
        }
        guard let low = found.min(), let high = found.max() else { return nil }
        let slack = Self.slackMilliseconds
        return WallTime(
            milliseconds: low.milliseconds - min(slack, low.milliseconds))...WallTime(
                milliseconds: high.milliseconds + slack)
    }

    private func countOfPoints(until instant: Instant) -> Int {
        var (low, high) = (0, points.count)
        while low < high {
            let middle = (low + high) / 2
            if points[middle].at <= instant { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private static func show(_ point: Point, at instant: Instant) -> WallTime? {
        point.shows.map {
            let passed = instant.since(point.at).wholeNanoseconds / 1_000_000
            return WallTime(milliseconds: $0.milliseconds + passed)
        }
    }
}
