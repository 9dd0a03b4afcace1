/// One attempt to merge neighbours, in the memory of the director that has begun it.
///
///     ask all ─▶ freeze all, read each ─▶ the decision is written to region 1
///
/// It can be dropped at any time before the decision is written. The director then thaws what is
/// frozen, as it does with every frozen region that is not part of its attempt.
internal import Base
internal import Placement
internal import Raft
internal import Replication
internal import Storage

struct Merge: Sendable {
    struct Failure: Error, Sendable {
        let regions: [GroupID]
        let obstacle: MergeObstacle
    }

    private struct Source: Sendable {
        /// The region before its freeze.
        let region: RegionDescriptor
        var isWilling = false
        var obstacle: MergeObstacle?
        var part: MergePart?
        var lockBytes = 0
        /// The order that was sent since the last tick.
        var sent: MergeStep?

        var id: GroupID { region.route.region }
    }

    /// 0 if an operator has requested the merge.
    let quietFor: UInt64
    private let term: Term
    private let options: PlacementOptions
    private var sources: [Source]
    private var isFreezing = false
    private var deadline: Instant

    init(
        _ regions: [RegionDescriptor], quietFor: UInt64, term: Term, options: PlacementOptions,
        at now: Instant
    ) {
        (self.quietFor, self.term, self.options) = (quietFor, term, options)
        sources = regions.map { Source(region: $0) }
        deadline = now + options.pauses(Limits.pausesPerMergeStep)
    }

    var regions: [GroupID] { sources.map(\.id) }

    /// Whether all regions are willing to freeze.
    var isAgreed: Bool { sources.allSatisfy(\.isWilling) }

    /// The parts, once all have arrived.
    var parts: [MergePart]? {
        sources.allSatisfy { $0.part != nil } ? sources.compactMap(\.part) : nil
    }

    func removes(border: Key) -> Bool {
        sources.dropFirst().contains { $0.region.range.start == border }
    }

    mutating func receive(_ message: MergeMessage) {
        for place in sources.indices {
            let region = sources[place].region
            let frozen = region.frozen(in: term)
            switch message {
            case .answer(region.route, nil): sources[place].isWilling = true
            case .answer(region.route, let obstacle?), .answer(frozen.route, let obstacle?):
                sources[place].obstacle = obstacle
            case .part(let part) where part.region == frozen:
                // A late order of a dropped attempt may have frozen it before it could answer.
                (sources[place].part, sources[place].isWilling) = (part, true)
                sources[place].lockBytes = part.lockBytes
            default: break
            }
        }
        // The last regions are thawed then, and take part in a later merge.
        while sources.count > 2, sources.reduce(0, { $0 + $1.lockBytes }) > Limits.lockBytesPerMerge
        {
            sources.removeLast()
        }
    }

    /// Lets `advance` repeat the orders that have had no effect.
    mutating func tick() { for place in sources.indices { sources[place].sent = nil } }

    mutating func advance(
        _ map: ClusterMap, _ moves: Moves, mayFreeze: Bool, at now: Instant,
        into effects: inout [Director.Effect]
    ) throws(Failure) {
        try check(map, moves, at: now)
        if !isFreezing, isAgreed, mayFreeze {
            (isFreezing, deadline) = (true, now + options.pauses(Limits.pausesPerMergeStep))
        }
        for place in awaited {
            let source = sources[place]
            guard let entry = map[source.id], let leader = entry.leader else { continue }
            let region = entry.record.region
            let step: MergeStep =
                region.isFrozen
                ? .read
                : isFreezing ? .freeze(quietFor: quietFor, term: term) : .ask(quietFor: quietFor)
            guard step != source.sent else { continue }
            sources[place].sent = step
            effects.append(.send(.merge(.order(region.route, step)), to: leader))
        }
    }

    /// The regions of a merge by hand are asked one after the other (`MergeDrain`).
    private var awaited: [Int] {
        if isFreezing { return sources.indices.filter { sources[$0].part == nil } }
        let unwilling = sources.indices.filter { !sources[$0].isWilling }
        return quietFor == 0 ? Array(unwilling.prefix(1)) : unwilling
    }

    private func check(_ map: ClusterMap, _ moves: Moves, at now: Instant) throws(Failure) {
        for source in sources {
            let record = map[source.id]?.record
            guard
                record?.region == source.region || record?.region == source.region.frozen(in: term),
                record?.membership.learners.isEmpty == true, !moves.contains(source.id)
            else { throw Failure(regions: [source.id], obstacle: .changing) }
        }
        let refusing = sources.filter { $0.obstacle != nil }
        // The other answers are worth the wait: each refusal spares a further attempt.
        let isHeard = isFreezing || awaited.allSatisfy { sources[$0].obstacle != nil }
        if let obstacle = refusing.first?.obstacle, isHeard || now >= deadline {
            throw Failure(regions: refusing.map(\.id), obstacle: obstacle)
        }
        let sizes = sources.map { ($0.part?.content.byteCount ?? 0) - $0.lockBytes }
        if sizes.reduce(0, +) > Limits.mergeBytes,
            let largest = sizes.firstIndex(of: sizes.max() ?? 0)
        {
            throw Failure(regions: [sources[largest].id], obstacle: .tooLarge)
        }
        guard now < deadline || isFreezing && parts != nil else {
            let silent = awaited.map { sources[$0].id }
            throw Failure(regions: silent.isEmpty ? [.first] : silent, obstacle: .silent)
        }
    }
}
