/// Finds neighbours that are small enough to merge, and checks those that an operator names.
///
/// The map has only estimates of sizes, and does not show whether a region is in use. So a region
/// can still refuse, and is then left alone for a while.
internal import Base
internal import Placement
internal import Raft
internal import Replication

struct MergeSearch: Sendable {
    /// The inverse of the share of `mergeAfterSeconds` after which a region is asked again.
    private static let askingShare: UInt64 = 10

    private let options: PlacementOptions
    /// The first key of the next portion of the map.
    private var cursor = Key.least
    private var refusedAt: [GroupID: Instant] = [:]
    /// The estimates at which regions have turned out too large, because they compress well.
    private var tooLargeAt: [GroupID: UInt64] = [:]

    init(options: PlacementOptions) { self.options = options }

    mutating func leaveAlone(_ regions: [GroupID], at now: Instant) {
        if refusedAt.count >= Limits.refusalsRemembered { refusedAt = [:] }
        for region in regions { refusedAt[region] = now }
    }

    /// The region is not frozen again until its estimate has halved.
    mutating func noteTooLarge(_ region: GroupID, estimate: UInt64) {
        if tooLargeAt.count >= Limits.refusalsRemembered { tooLargeAt = [:] }
        tooLargeAt[region] = estimate
    }

    /// Examines the next portion of the map, and returns the first run of neighbours in it.
    mutating func next(
        _ map: ClusterMap, _ chart: StoreChart, _ moves: Moves, at now: Instant
    ) -> [RegionDescriptor]? {
        let portion = map.entries(from: cursor, limit: Limits.recordsPerStep)
        let rest = options.pauses(Int(chart.settings.mergeAfterSeconds / Self.askingShare) + 1)
        var (run, bytes) = ([RegionDescriptor](), 0 as UInt64)
        for entry in portion where run.count < Limits.regionsPerMerge {
            let (region, size) = (entry.record.region, entry.record.bytes)
            let isFit =
                size <= options.mergeBytes && refusedAt[entry.id].map { $0 + rest <= now } ?? true
                && 2 * size <= tooLargeAt[entry.id] ?? .max
                && Self.isSettled(entry, map, chart, moves)
            if !isFit || !region.hasAutomaticStart || bytes + size > options.mergeBytes {
                if run.count > 1 { break }
                (run, bytes) = ([], 0)
            }
            if isFit { (run, bytes) = (run + [region], bytes + size) }
        }
        // The last region of a portion may merge with the first one of the next.
        let last = portion.count == Limits.recordsPerStep ? portion.last?.range.start : nil
        cursor = run.count > 1 ? run.last?.range.end ?? .least : last ?? .least
        return run.count > 1 ? run : nil
    }

    /// The two regions at a border that an operator names, or the answer if they cannot merge now.
    func neighbours(
        at border: Key, _ map: ClusterMap, _ chart: StoreChart, _ moves: Moves
    ) -> (AdminAnswer, [RegionDescriptor]?) {
        let waiting = AdminAnswer.inProgress(
            "Both need a leader, and a moment without a write, a lock, a move or a restore.")
        guard map.isComplete, !map.isAnySplitUnreported,
            let right = map.entries(from: border, limit: 1).first
        else { return (waiting, nil) }
        guard right.range.start == border, let left = map.entry(endingAt: border) else {
            return (right.leader == nil ? waiting : .done, nil)
        }
        guard [left, right].allSatisfy({ Self.isSettled($0, map, chart, moves) }) else {
            return (waiting, nil)
        }
        guard left.record.bytes + right.record.bytes <= options.mergeBytesByHand else {
            return (Self.tooLarge([left.id, right.id]), nil)
        }
        return (waiting, [left.record.region, right.record.region])
    }

    static func tooLarge(_ regions: [GroupID]) -> AdminAnswer {
        .refused(
            .conflict,
            "Regions \(regions.map(\.description).joined(separator: " and ")) have more than "
                + "\(Limits.mergeBytes >> 20) MiB together. Nothing was done. Delete keys first, "
                + "and wait until martlet region list shows smaller sizes.")
    }

    /// A region with a remainder may have the only copies of its child (`ClusterMap.mayShrink`).
    private static func isSettled(
        _ entry: MapEntry, _ map: ClusterMap, _ chart: StoreChart, _ moves: Moves
    ) -> Bool {
        let record = entry.record
        return entry.id != .first && entry.isMovable && entry.leader != nil && record.bytes > 0
            && record.membership.learners.isEmpty && !moves.contains(entry.id)
            && map.mayShrink(entry.id) && chart.hasMajority(record.membership.voters.ids)
    }
}
