/// The key ranges that may be written at the last timestamps, in the memory of region 1's leader.
///
/// Region 1 issues every commit timestamp, and each request for one names its ranges. So a watch
/// learns here which regions it has to read, and idle regions stay asleep.
///
/// It knows nothing at or below its floor. History that this prevents: (1) a put gets 20, (2) the
/// leader fails, (3) the next one remembers no write, and reports that there was none since 10.
package import Base

package struct RecentWrites: Sendable {
    private struct Write: Sendable {
        let versions: ClosedRange<Timestamp>
        let range: KeyRange
    }

    private let limits: FeedLimits
    /// A ring in the order of the versions. The oldest write is at `head`.
    private var writes: [Write] = []
    private var head = 0
    /// Every write with a later version is here.
    private var floor: Timestamp

    /// - Parameter floor: the last timestamp that was issued before.
    package init(after floor: Timestamp, limits: FeedLimits = FeedLimits()) {
        self.floor = floor
        self.limits = limits
    }

    /// - Parameter versions: above all earlier ones, or equal to the last.
    package mutating func note(_ range: KeyRange, at versions: ClosedRange<Timestamp>) {
        let write = Write(versions: versions, range: range.rounded(to: limits.boundBytes))
        guard writes.count >= limits.recentWrites else { return writes.append(write) }
        floor = max(floor, writes[head].versions.upperBound)
        writes[head] = write
        head = (head + 1) % writes.count
    }

    /// Whether a key of the range may have a version above this one.
    package func mayHaveChanged(_ range: KeyRange, after version: Timestamp) -> Bool {
        version < floor || places(after: version).contains { self[$0].range.overlaps(range) }
    }

    /// What may have changed in the range.
    /// - Parameter last: the last timestamp that was issued.
    package func news(of range: KeyRange, after version: Timestamp, last: Timestamp) -> FeedNews {
        guard version >= floor else {
            return FeedNews(version: last, quietThrough: version, ranges: [range])
        }
        var quiet = last
        var named: [KeyRange] = []
        for place in places(after: version) where self[place].range.overlaps(range) {
            if named.isEmpty { quiet = max(version, self[place].versions.lowerBound.predecessor) }
            named.append(self[place].range)
        }
        if named.count > Limits.rangesSortedPerPoll {
            named = [named.reduce(named[0]) { $0.hull(with: $1) }]
        }
        let ranges = NamedRanges.covering(named, limit: Limits.rangesPerMessage)
        return FeedNews(version: last, quietThrough: quiet, ranges: ranges)
    }

    private subscript(place: Int) -> Write { writes[(head + place) % writes.count] }

    private func places(after version: Timestamp) -> Range<Int> {
        var (low, high) = (0, writes.count)
        while low < high {
            let middle = (low + high) / 2
            if self[middle].versions.upperBound <= version {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low..<writes.count
    }
}
