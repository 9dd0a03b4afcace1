/// The positions that a scan has found beyond its page, so that the next pages need no scan.
///
/// No commit joins the versions of a page later, so they stay true across elections and splits.
/// History without them: (1) a region splits, and the child has no index of older changes, (2) a
/// watch resumes, (3) each of its pages reads the whole region.
package import Base

package struct ScannedChanges: Hashable, Sendable {
    let range: KeyRange
    /// `positions` has every change of the range in this span, in order.
    let span: Range<ChangePosition>
    let positions: [ChangePosition]
    let byteCount: Int

    func covers(_ query: ChangeQuery) -> Bool {
        span.contains(query.from) && range.intersection(query.range) == query.range
    }

    func positions(for query: ChangeQuery) -> ChangePositions {
        var page = ChangePositions(query)
        if span.upperBound.version <= query.through { page.end(at: span.upperBound) }
        for position in positions.drop(while: { $0 < query.from }) {
            guard position.version <= query.through, position < page.next ?? span.upperBound else {
                break
            }
            if query.range.contains(position.key) { page.add(position) }
        }
        return page
    }
}

/// The last scans of one core.
package struct RecentScans: Sendable {
    /// How long a scan is kept: a watch that is slower gains little by it.
    private static let keptFor = Duration.seconds(60)

    private var scans: [(scan: ScannedChanges, until: Instant)] = []

    package init() {}

    package func scan(for query: ChangeQuery) -> ScannedChanges? {
        scans.last { $0.scan.covers(query) }?.scan
    }

    package mutating func keep(_ scan: ScannedChanges, limits: FeedLimits, at now: Instant) {
        scans.append((scan, now + Self.keptFor))
        // A small scan counts as a part of a page, which bounds their number.
        let least = limits.pageBytes / 8
        while scans.reduce(0, { $0 + max($1.scan.byteCount, least) }) > 3 * limits.roundBytes {
            scans.removeFirst()
        }
    }

    package mutating func forgetOld(at now: Instant) { scans.removeAll { $0.until <= now } }
}
