/// Goes through the map again and again, a portion in each step, and begins the moves that it can.
///
/// It keeps no list of work: a region that has to wait is found again in the next pass. A pass also
/// yields the `Census`. A small map is one portion. A million regions take twenty seconds, and ten
/// times as long while nothing moves and no store changes, so that an idle planner costs little.

internal import Base
internal import Placement
internal import Raft
internal import Replication
internal import Transactions

struct Planner: Sendable {
    /// What changes when a store goes down, dies, returns or may take replicas again.
    private struct Conditions: Equatable, Sendable {
        var present = 0
        var serving = 0
        var steady = 0
    }

    /// How many times slower the portions follow each other while nothing happens.
    private static let calmFactor = 10
    /// Report pauses for a split and the measurement of its halves. A single key never splits.
    private static let splitPatience = 30

    private let options: PlacementOptions
    /// The first key of the next portion.
    private var cursor = Key.least
    private var current = Census()
    /// Whether the map had all keys when this pass began.
    private var isPassComplete = false
    private var last: Census?
    /// The passes that still go at full speed, this one included.
    private var briskPasses = 2
    private var conditions = Conditions()
    private var generator: SeededGenerator
    private(set) var nextDeadline = Instant.distantFuture
    /// The least `LedRegion.unlockedBelow` of all keys, as of the last pass.
    private(set) var unlockedBelow = Timestamp.zero
    /// Set by a pass in which only a split could have led to a move.
    var regionToSplit: MapEntry?
    private var awaitedSplit: (route: RegionRoute, until: Instant)?
    /// The region whose split a move will follow, so that the cluster is not at rest.
    private(set) var splitting: GroupID?

    init(term: Term, options: PlacementOptions) {
        self.options = options
        generator = SeededGenerator(seed: term)
    }

    /// The result of the last pass, or of the first one so far.
    var census: Census { last ?? current }

    /// Asks for the next portion soon, because something has changed.
    mutating func hurry(at now: Instant) {
        nextDeadline = min(nextDeadline, now + options.portionPause)
    }

    /// Makes sure that every region is examined soon, because any of them may be affected.
    mutating func reconsiderAll(at now: Instant) {
        briskPasses = 2
        hurry(at: now)
    }

    mutating func watch(_ chart: StoreChart, at now: Instant) {
        let stores = chart.stores
        let new = Conditions(
            present: stores.count(where: \.isPresent), serving: stores.count(where: \.isServing),
            steady: stores.count(where: \.isSteady))
        if new != conditions { reconsiderAll(at: now) }
        conditions = new
    }

    /// Examines the next portion, and returns the regions whose moves it has begun.
    /// - Parameters:
    ///   - chart: made from this map and these moves.
    ///   - hasAllLabels: whether the chart has the labels that the stores have reported.
    mutating func examine(
        _ map: ClusterMap, _ chart: inout StoreChart, _ moves: inout Moves, hasAllLabels: Bool,
        heat: HeatRule, at now: Instant
    ) -> [GroupID] {
        if cursor == .least { isPassComplete = map.isComplete }
        let mayPlan = map.isComplete && chart.hasHeardAll && hasAllLabels
        let portion = map.entries(from: cursor, limit: Limits.recordsPerStep)
        var begun: [GroupID] = []
        var content: [PlacedRegion] = []
        var (examined, work) = (0, 0)
        for entry in portion {
            guard work < Limits.candidatesPerStep, begun.count < Limits.changesPerStep else {
                break
            }
            examined += 1
            let region = PlacedRegion(entry, in: chart)
            current.count(region)
            if !map.isComplete { current.blocked[.incompleteMap, default: 0] += 1 }
            guard mayPlan, entry.isMovable else { continue }
            let mark = moves.recent.mark(of: entry.id, at: now)
            guard !moves.contains(entry.id) else {
                if moves[entry.id]?.isOverdue == true, moves[entry.id]?.step == .copying {
                    var judge = RegionJudge(
                        region, in: chart, mark: mark, mayShrink: true, gate: gate)
                    if judge.hasBetterRepair() { moves.giveUpCopy(of: entry.id) }
                }
                continue
            }
            switch judge(region, map, chart, mark, &work) {
            case .content: if map.mayShrink(entry.id) { content.append(region) }
            case .waiting(let urgency): current.waiting = min(current.waiting, urgency)
            case .blocked(let obstacle):
                current.blocked[obstacle, default: 0] += 1
                guard obstacle == .noRoom || obstacle == .noRoomToSpread,
                    entry.record.bytes > options.splitBytesForMove, current.oversized == nil
                else { break }
                var piece = entry
                piece.record.bytes = min(entry.record.bytes / 2, options.splitBytesForMove)
                if case .move = judge(PlacedRegion(piece, in: chart), map, chart, mark, &work) {
                    current.oversized = entry
                }
            case .move(let plan):
                Self.begin(Move(plan, of: entry, at: now), &chart, &moves, &begun)
            }
        }
        if gate == .size { balance(content, &chart, &moves, heat, at: now, &begun) }
        if moves.count > 0 || !mayPlan { briskPasses = 2 }
        if moves.count > 0 || map.isAnySplitUnreported { current.isQuiet = false }
        if examined > 0, let end = portion[examined - 1].range.end {
            cursor = end
            nextDeadline = now + options.portionPause * (briskPasses > 0 ? 1 : Self.calmFactor)
        } else {
            finishPass(map, chart)
            if let route = census.oversized?.record.region.route, route != awaitedSplit?.route {
                awaitedSplit = (route, now + options.pauses(Self.splitPatience))
            }
            if moves.count > 0, census.oversized == nil { awaitedSplit = nil }
            splitting = awaitedSplit.flatMap { now < $0.until ? $0.route.region : nil }
            nextDeadline = now + options.tick
        }
        return begun
    }

    /// Whether no move waits that is more urgent than balance.
    var mayBalance: Bool { last != nil && gate == .size }

    private var gate: Urgency { min(current.waiting, last?.waiting ?? .size) }

    private func judge(
        _ region: PlacedRegion, _ map: ClusterMap, _ chart: StoreChart, _ mark: RecentMoves.Mark?,
        _ work: inout Int
    ) -> RegionNeed {
        var judge = RegionJudge(
            region, in: chart, mark: mark, mayShrink: map.mayShrink(region.entry.id), gate: gate)
        defer { work += judge.work }
        return judge.decide()
    }

    /// Takes the regions in a random order. Neighbours tend to be busy together, and should not all
    /// go to the same new store.
    private mutating func balance(
        _ regions: [PlacedRegion], _ chart: inout StoreChart, _ moves: inout Moves,
        _ heat: HeatRule, at now: Instant, _ begun: inout [GroupID]
    ) {
        guard var balancer = Balancer(chart) else { return }
        defer {
            let found = [current.oversized, balancer.oversized].compactMap { $0 }
            current.oversized = found.min { $0.splitOrder < $1.splitOrder }
        }
        for index in regions.indices.shuffled(using: &generator) {
            guard balancer.work < Limits.candidatesPerStep, begun.count < Limits.changesPerStep
            else { return }
            let region = regions[index]
            let mark = moves.recent.mark(of: region.entry.id, at: now)
            guard let plan = balancer.plan(for: region, mark: mark, in: chart, heat: heat) else {
                continue
            }
            Self.begin(Move(plan, of: region.entry, at: now), &chart, &moves, &begun)
        }
    }

    private static func begin(
        _ move: Move, _ chart: inout StoreChart, _ moves: inout Moves, _ begun: inout [GroupID]
    ) {
        chart.count(move)
        moves.begin(move)
        begun.append(move.entry.id)
    }

    private mutating func finishPass(_ map: ClusterMap, _ chart: StoreChart) {
        let lack = Balancer.regionsWithoutRoom(in: chart, total: map.total)
        if lack > 0 { current.blocked[.noRoomToBalance] = lack }
        unlockedBelow = isPassComplete ? current.unlockedBelow : .zero
        briskPasses = max(0, briskPasses - 1)
        regionToSplit = current.isQuiet ? current.oversized : nil
        (last, current, cursor) = (current, Census(), .least)
    }
}

extension MapEntry {
    /// Each pass chooses the same one of equal regions, so that only one splits.
    var splitOrder: (UInt64, GroupID) { (record.bytes, id) }

    /// Whether the record is of a whole region. Region 1 first has to give up the keys of users.
    var isMovable: Bool {
        !record.isRemainder && !record.region.isFrozen && (id != .first || record.region.isSystem)
    }
}
