/// The positions that a scan has found so far, so that the next pages do not repeat it.
///
/// No commit joins the versions of a page later, so the positions stay valid across elections and
/// splits. History without them: (1) a region splits, and the child has no index of older changes,
/// (2) a watch resumes, (3) each of its pages reads the whole region.
package import Base
internal import Storage

package struct ScannedChanges: Hashable, Sendable {
    private var positions: ChangePositions
    /// The stored keys that the scan has not passed.
    private var unread: KeyRange

    /// - Parameter byteLimit: the limit for the positions that the scan keeps.
    init(_ query: ChangeQuery, byteLimit: Int) {
        var wide = query
        wide.byteLimit = max(query.byteLimit, byteLimit)
        (positions, unread) = (ChangePositions(wide), VersionedSpace.range(query.range))
    }

    var isComplete: Bool { unread.isEmpty }
    var byteCount: Int { positions.byteCount }

    /// A complete scan has every change of its range in this span, in order.
    var span: Range<ChangePosition> {
        let end = positions.next ?? ChangePosition(positions.query.through.successor)
        return positions.query.from..<max(end, positions.query.from)
    }

    /// Whether this scan can serve the query. An incomplete scan can be continued only in a view
    /// that has all commits of the scan.
    func covers(_ query: ChangeQuery) -> Bool {
        let own = positions.query
        guard span.contains(query.from) else { return false }
        return isComplete
            ? own.range.covers(query.range)
            : own.range == query.range && own.through <= query.through
    }

    func continues(_ earlier: ScannedChanges) -> Bool { positions.query == earlier.positions.query }

    mutating func advance(
        in reader: VersionReader, _ meter: inout ReadMeter, while mayGoOn: (ReadMeter) -> Bool
    ) throws(StorageError) -> VersionReader.Ending {
        guard !isComplete else { return .complete }
        defer { if isComplete { positions.trim() } }
        return try positions.scan(&unread, in: reader, &meter, while: mayGoOn)
    }

    /// Adds the first positions of a query that a complete scan covers.
    func add(to page: inout ChangePositions, count: Int) {
        let (query, all) = (page.query, positions.found)
        if span.upperBound.version <= query.through { page.end(at: span.upperBound) }
        for position in all[all.partitionPoint { $0 < query.from }...] {
            guard position.version <= query.through, page.next.map({ position < $0 }) ?? true
            else { return }
            guard query.range.contains(position.key) else { continue }
            guard page.count < count else { return page.end(at: position) }
            page.add(position)
        }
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
        scans.removeAll { scan.continues($0.scan) }
        scans.append((scan, now + Self.keptFor))
        // A small scan counts as a part of a page, which bounds their number.
        let least = limits.pageBytes / 8
        while scans.reduce(0, { $0 + max($1.scan.byteCount, least) }) > 3 * limits.roundBytes {
            scans.removeFirst()
        }
    }

    package mutating func forgetOld(at now: Instant) { scans.removeAll { $0.until <= now } }
}
