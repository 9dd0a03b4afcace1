/// Finds neighbours that may merge by themselves, and checks those that an operator names.
///
/// The map does not show the load of a region. So a region can still refuse, and is then left alone
/// for a while.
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

    init(options: PlacementOptions) { self.options = options }

    mutating func leaveAlone(_ regions: [GroupID], at now: Instant) {
        if refusedAt.count >= Limits.refusalsRemembered { refusedAt = [:] }
        for region in regions { refusedAt[region] = now }
    }

    /// Examines the next portion of the map, and returns the first run of neighbours in it.
    mutating func next(
        _ map: ClusterMap, _ chart: StoreChart, _ moves: Moves, at now: Instant
    ) -> [RegionDescriptor]? {
        // History otherwise: (1) a store joins, and its copies are on their way, (2) their regions
        // merge, (3) the copies begin again.
        guard moves.count == 0, chart.isAtRest else { return nil }
        let bytesMax = chart.automaticMergeBytes
        let portion = map.entries(from: cursor, limit: Limits.recordsPerStep)
        let rest = options.pauses(Int(chart.settings.mergeAfterSeconds / Self.askingShare) + 1)
        var (run, bytes) = ([RegionDescriptor](), 0 as UInt64)
        for entry in portion where run.count < Limits.regionsPerMerge {
            let (region, size) = (entry.record.region, entry.record.bytes)
            let isFit =
                size <= bytesMax && refusedAt[entry.id].map { $0 + rest <= now } ?? true
                && Self.isSettled(entry, map, chart, moves)
            if !isFit || !region.hasAutomaticStart || bytes + size > bytesMax {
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
            "Both need a leader, all their stores, and a moment without a split or a restore.")
        guard map.isComplete, !map.isAnySplitUnreported,
            let right = map.entries(from: border, limit: 1).first
        else { return (waiting, nil) }
        guard right.range.start == border, let left = map.entry(endingAt: border) else {
            return (right.leader == nil ? waiting : .done, nil)
        }
        guard [left, right].allSatisfy({ Self.isSettled($0, map, chart, moves) }) else {
            return (waiting, nil)
        }
        guard left.record.bytes + right.record.bytes <= chart.regionBytes else {
            let text =
                "Regions \(left.id) and \(right.id) have more than \(chart.regionBytes >> 20) MiB "
                + "together, so the result would split again. Nothing was done. Delete keys first, "
                + "or start the nodes with a larger --region-size."
            return (.refused(.conflict, text), nil)
        }
        return (waiting, [left.record.region, right.record.region])
    }

    /// A region with a remainder may have the only copies of its child (`ClusterMap.mayShrink`).
    private static func isSettled(
        _ entry: MapEntry, _ map: ClusterMap, _ chart: StoreChart, _ moves: Moves
    ) -> Bool {
        let record = entry.record
        return entry.id != .first && entry.isMovable && entry.leader != nil && record.bytes > 0
            && record.membership.learners.isEmpty && !moves.contains(entry.id)
            && map.mayShrink(entry.id)
            && record.voterStores.allSatisfy { chart[$0]?.isPresent == true }
    }
}

extension StoreChart {
    /// The size above which a region splits.
    fileprivate var regionBytes: UInt64 {
        options.chosenRegionBytes ?? Limits.regionBytes(leastCapacity: leastCapacityBytes)
    }

    /// The size up to which regions merge by themselves. Where the planner has a choice of stores,
    /// it would split a larger one for a move.
    fileprivate var automaticMergeBytes: UInt64 {
        let hasChoice = stores.count(where: \.isServing) > copyGoal.voters
        return min(regionBytes / 2, hasChoice ? options.splitBytesForMove : .max)
    }

    /// Whether no store with replicas is absent, has just returned, or lags.
    fileprivate var isAtRest: Bool {
        stores.allSatisfy { $0.regions == 0 || $0.isSteady && !$0.isBehind }
    }
}
