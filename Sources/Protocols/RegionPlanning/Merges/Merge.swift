/// One attempt to merge neighbours, in the memory of the director that has begun it.
///
///     ask for the load ─▶ move to the same stores ─▶ drain each ─▶ freeze and secure all
///
/// It can be dropped at any time before the decision is written. The director then thaws what is
/// frozen, as it does with every frozen region that is not part of its attempt.
internal import Base
internal import Placement
internal import Raft
internal import Replication

struct Merge: Sendable {
    struct Failure: Error, Sendable {
        let regions: [GroupID]
        let obstacle: MergeObstacle
    }

    private enum Phase: Comparable, Sendable {
        case asking, moving, draining, freezing
    }

    private struct Source: Sendable {
        /// The region before its freeze.
        let region: RegionDescriptor
        var load: Int?
        var isDrained = false
        var obstacle: MergeObstacle?
        var part: MergePart?
        /// The order that was sent since the last tick.
        var sent: MergeStep?

        var id: GroupID { region.route.region }
    }

    /// 0 if an operator has requested the merge.
    let quietFor: UInt64
    private let term: Term
    private let options: PlacementOptions
    private var sources: [Source]
    private var phase: Phase
    private var deadline: Instant
    private var moves = MergeMoves()
    /// The stores whose disks have all freezes.
    private var holders: Set<StoreID> = []
    /// Whether the other voters were asked for that since the last tick.
    private var hasAskedVoters = false

    init(
        _ regions: [RegionDescriptor], quietFor: UInt64, term: Term, options: PlacementOptions,
        at now: Instant
    ) {
        (self.quietFor, self.term, self.options) = (quietFor, term, options)
        sources = regions.map { Source(region: $0) }
        phase = quietFor == 0 ? .moving : .asking
        deadline = now + options.pauses(Limits.pausesPerMergeStep)
    }

    var regions: [GroupID] { sources.map(\.id) }

    /// Whether the regions are ready to drain, which they do once the new one has an id.
    var needsID: Bool { phase >= .draining }

    /// The regions that may be holding back writes.
    var draining: [RegionRoute] { needsID ? sources.map(\.region.route) : [] }

    private var frozen: [RegionDescriptor] { sources.map { $0.region.frozen(in: term) } }

    func removes(border: Key) -> Bool {
        sources.dropFirst().contains { $0.region.range.start == border }
    }

    /// The seed, once the map and the disks of all voters have the freezes. A voter without them
    /// would lose its copies, and need a snapshot of all keys.
    func seed(of group: GroupID, _ map: ClusterMap) -> MergeSeed? {
        let records = regions.compactMap { map[$0]?.record }
        guard phase == .freezing, records.map(\.region) == frozen,
            records.allSatisfy({ $0.voterStores == records[0].voterStores }),
            awaitedVoters(map).isEmpty
        else { return nil }
        return MergeSeed(
            group: group, membership: records[0].membership, parts: sources.compactMap(\.part))
    }

    mutating func receive(_ message: MergeMessage, from store: StoreID) {
        if case .secured(let parts) = message { return receive(parts, from: store) }
        for place in sources.indices {
            switch message {
            case .calm(sources[place].region.route, let load): sources[place].load = load
            case .answer(sources[place].region.route, nil): sources[place].isDrained = true
            case .answer(sources[place].region.route, let obstacle?):
                sources[place].obstacle = obstacle
            default: break
            }
        }
    }

    private mutating func receive(_ parts: [MergePart], from store: StoreID) {
        guard parts.map(\.region).starts(with: frozen) else { return }
        holders.insert(store)
        for place in sources.indices { sources[place].part = parts[place] }
        // The last regions are thawed then, and take part in a later merge.
        while sources.count > 2,
            parts.prefix(sources.count).map(\.lockBytes).reduce(0, +) > Limits.lockBytesPerMerge
        {
            sources.removeLast()
        }
    }

    /// Lets `advance` repeat the orders that have had no effect.
    mutating func tick() {
        for place in sources.indices { sources[place].sent = nil }
        hasAskedVoters = false
    }

    /// - Parameter id: that of the new region, once region 1 has granted it.
    mutating func advance(
        _ map: ClusterMap, _ chart: StoreChart, _ running: inout Moves, id: GroupID?,
        at now: Instant, into effects: inout [Director.Effect]
    ) throws(Failure) {
        try check(map, running, at: now)
        guard id.flatMap({ seed(of: $0, map) }) == nil else { return }
        guard now < deadline else {
            let silent = awaited(in: map).map { sources[$0].id }
            throw Failure(regions: silent.isEmpty ? regions : silent, obstacle: .silent)
        }
        if phase == .asking, awaited(in: map).isEmpty {
            try checkLoad()
            enter(.moving, at: now)
        }
        if phase == .moving {
            let entries = regions.compactMap { map[$0] }
            let isDone = try moves.advance(
                entries, isByHand: quietFor == 0, chart, &running, at: now)
            enter(isDone ? .draining : .moving, at: now)
        }
        guard phase == .asking || needsID && id != nil else { return }
        if phase == .draining, awaited(in: map).isEmpty { enter(.freezing, at: now) }
        sendOrders(map, into: &effects)
        guard phase == .freezing, !exchange(&hasAskedVoters, with: true) else { return }
        for store in awaitedVoters(map) {
            effects.append(.send(.merge(.secure(frozen)), to: store))
        }
    }

    private mutating func enter(_ next: Phase, at now: Instant) {
        (phase, deadline) = (next, now + options.pauses(Limits.pausesPerMergeStep))
    }

    private mutating func sendOrders(_ map: ClusterMap, into effects: inout [Director.Effect]) {
        let step: MergeStep =
            phase == .asking
            ? .ask(quietFor: quietFor) : phase == .draining ? .drain : .freeze(term: term)
        for place in awaited(in: map) where sources[place].sent != step {
            guard let leader = map[sources[place].id]?.leader else { continue }
            sources[place].sent = step
            effects.append(.send(.merge(.order(sources[place].region.route, step)), to: leader))
        }
    }

    /// The regions drain one after the other (`MergeDrain`).
    private func awaited(in map: ClusterMap) -> [Int] {
        switch phase {
        case .asking: sources.indices.filter { sources[$0].load == nil }
        case .moving: []
        case .draining: sources.firstIndex { !$0.isDrained }.map { [$0] } ?? []
        case .freezing: sources.indices.filter { !map.frozen.contains(sources[$0].id) }
        }
    }

    private func awaitedVoters(_ map: ClusterMap) -> [StoreID] {
        let voters = map[sources[0].id]?.record.voterStores ?? []
        return voters.filter { !holders.contains($0) }
    }

    private func checkLoad() throws(Failure) {
        let loads = sources.compactMap(\.load)
        guard loads.reduce(0, +) >= Limits.mergeLoadPermille,
            let busiest = loads.firstIndex(of: loads.reduce(0, max))
        else { return }
        throw Failure(regions: [sources[busiest].id], obstacle: .inUse)
    }

    private func check(_ map: ClusterMap, _ running: Moves, at now: Instant) throws(Failure) {
        for (source, frozen) in zip(sources, frozen) {
            let record = map[source.id]?.record
            let isMoving =
                record?.membership.learners.isEmpty != true || running.contains(source.id)
            guard record?.region == source.region || record?.region == frozen && phase == .freezing,
                !isMoving || phase == .moving
            else { throw Failure(regions: [source.id], obstacle: .changing) }
        }
        let refusing = sources.filter { $0.obstacle != nil }
        // The other answers are worth the wait: each refusal spares a further attempt.
        let isHeard = phase > .asking || awaited(in: map).allSatisfy { sources[$0].obstacle != nil }
        if let obstacle = refusing.first?.obstacle, isHeard || now >= deadline {
            throw Failure(regions: refusing.map(\.id), obstacle: obstacle)
        }
    }
}
