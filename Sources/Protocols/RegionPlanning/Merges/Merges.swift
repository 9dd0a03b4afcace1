/// The director's part in merges: it runs one `Merge` at a time, writes its decision, and delivers
/// the seed of the new region.
///
/// The decision is one entry of region 1. It replaces the sources in the map, and stores the seed.
/// A director merges only what was frozen in its own term, and thaws only what is frozen in its
/// applied map, by its own term or an earlier one. The decisions of earlier terms are applied by
/// then, and its own is awaited. So no region is both thawed and merged, and a cancellation needs
/// no entry. History otherwise: (1) a frozen region waits too long and serves again, (2) the merge
/// commits without its new writes.
internal import Base
internal import Placement
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

extension Limits {
    /// How long a merged region serves before the next merge: about twice the wait of its requests.
    fileprivate static let ticksBetweenMerges = 2
}

struct Merges: Sendable {
    private enum Write: Sendable {
        case decision(MergeSeed, MapEdit)
        case deletion(of: [GroupID])
    }

    private struct Delivery: Sendable {
        let seed: MergeSeed
        var dueAt: Instant
        /// The voters that need the seed no more.
        var served: Set<StoreID> = []

        /// The stores that keep their sources until they plant the seed.
        var holders: [StoreID] { seed.hasKeys ? [] : seed.membership.voters.ids.map(\.store) }
    }

    private let term: Term
    private let options: PlacementOptions
    private var search: MergeSearch
    private var attempt: Merge?
    /// The id for the new region. It is requested for each attempt, and nothing drains before
    /// it is granted. History otherwise: (1) region 1 cannot commit, so no freeze reaches the map,
    /// (2) one run after another is frozen, and none is thawed.
    private var spareID: GroupID?
    private var hasRequestedID = false
    private var writing: Write?
    /// One for each stored seed.
    private var seeds: [Delivery] = []
    /// Why the last merge by hand has failed. Its regions serve for a while before the next try.
    private var refusal: (merge: Merge, answer: AdminAnswer, until: Instant)?
    /// No merge begins earlier. History otherwise: (1) a script merges one border after another,
    /// (2) each new region drains as soon as it has a leader, (3) its requests wait for seconds.
    private var restsUntil = Instant.origin
    private(set) var finished: UInt64 = 0

    init(term: Term, options: PlacementOptions) {
        (self.term, self.options) = (term, options)
        search = MergeSearch(options: options)
    }

    private var isDeciding: Bool { if case .decision? = writing { true } else { false } }

    private func mayBegin(at now: Instant) -> Bool {
        attempt == nil && seeds.count < Limits.seedsWaiting && restsUntil <= now
    }

    mutating func load(from data: any EngineView) throws(StorageError) {
        seeds = try StoredMerges.seeds(in: data).map { Delivery(seed: $0, dueAt: .origin) }
    }

    // MARK: Beginning

    /// - Parameter maySearch: whether regions may merge by themselves now.
    mutating func tick(
        _ map: ClusterMap, _ chart: StoreChart, _ moves: inout Moves, maySearch: Bool,
        at now: Instant, into effects: inout [Director.Effect]
    ) {
        // One at a time, because each makes the stores flush their data twice.
        if maySearch, mayBegin(at: now), seeds.isEmpty, chart.settings.balances, map.isComplete,
            chart.hasHeardAll,
            let run = search.next(map, chart, moves, at: now)
        {
            let quietFor = chart.settings.mergeAfterSeconds
            attempt = Merge(run, quietFor: quietFor, term: term, options: options, at: now)
        }
        attempt?.tick()
        advance(map, chart, &moves, at: now, into: &effects)
        thaw(map, into: &effects)
        sendSeeds(map, at: now, into: &effects)
    }

    /// The request of an operator. It is repeated until the border is gone.
    mutating func merge(
        at border: Key, _ map: ClusterMap, _ chart: StoreChart, _ moves: Moves, at now: Instant
    ) -> AdminAnswer {
        let (answer, regions) = search.neighbours(at: border, map, chart, moves)
        if answer != .done, let (merge, reason, until) = refusal, now < until,
            merge.removes(border: border)
        {
            return reason
        }
        if let regions, mayBegin(at: now) {
            attempt = Merge(regions, quietFor: 0, term: term, options: options, at: now)
        }
        return answer
    }

    // MARK: The attempt

    mutating func receive(_ message: MergeMessage, from store: StoreID, at now: Instant) {
        attempt?.receive(message, from: store)
        guard case .planted(let group) = message else { return }
        for place in seeds.indices where seeds[place].seed.group == group {
            seeds[place].served.insert(store)
            restsUntil = now + options.tick * Limits.ticksBetweenMerges
        }
    }

    mutating func receive(regionID: GroupID) { if hasRequestedID { spareID = regionID } }

    private mutating func endAttempt() { (attempt, spareID, hasRequestedID) = (nil, nil, false) }

    /// Called after each change of the map, and each answer.
    mutating func advance(
        _ map: ClusterMap, _ chart: StoreChart, _ moves: inout Moves, at now: Instant,
        into effects: inout [Director.Effect]
    ) {
        guard var merge = attempt, !isDeciding else { return }
        do throws(Merge.Failure) {
            try merge.advance(map, chart, &moves, id: spareID, at: now, into: &effects)
            attempt = merge
            if merge.needsID, !hasRequestedID {
                hasRequestedID = true
                effects.append(.requestRegionID)
            }
        } catch {
            endAttempt()
            for route in merge.draining {
                guard let leader = map[route.region]?.leader else { continue }
                effects.append(.send(.merge(.order(route, .thaw)), to: leader))
            }
            search.leaveAlone(error.regions, at: now)
            guard merge.quietFor == 0 else { return }
            let names = error.regions.map(\.description).joined(separator: " or ")
            let answer = AdminAnswer.inProgress("Region \(names) \(error.obstacle.text).")
            refusal = (merge, answer, now + options.tick)
        }
    }

    /// Any voter may lead by now, and the others ignore the order.
    private func thaw(_ map: ClusterMap, into effects: inout [Director.Effect]) {
        // The regions of the running attempt are not thawed, however long its decision takes.
        let awaited = attempt?.regions ?? []
        for group in map.frozen.sorted() where !awaited.contains(group) {
            guard let record = map[group]?.record, record.region.frozenIn <= term else { continue }
            for voter in record.membership.voters.ids {
                effects.append(.send(.merge(.order(record.region.route, .thaw)), to: voter.store))
            }
        }
    }

    // MARK: Entries of region 1

    /// Adds a decision, or the deletion of seeds that are no longer needed.
    /// - Returns: whether the batch changes the map, and must contain no other such change.
    mutating func write(_ map: ClusterMap, into batch: inout WriteBatch) -> Bool {
        if let (seed, edit) = decision(map) {
            edit.write(into: &batch)
            StoredMerges.put(seed, into: &batch)
            writing = .decision(seed, edit)
            return true
        }
        let grown = seeds.filter { isDelivered($0, map) }.map(\.seed.group)
        for group in grown { batch.delete(.raw, StoredMerges.key(ofSeed: group)) }
        if !grown.isEmpty { writing = .deletion(of: grown) }
        return false
    }

    /// A leader reports when it has committed an entry, so a majority has the data on disk. The
    /// seed stays for the other voters, which would need a snapshot of all keys without it.
    private func isDelivered(_ delivery: Delivery, _ map: ClusterMap) -> Bool {
        guard let entry = map[delivery.seed.group] else { return true }
        return entry.leader != nil
            && delivery.holders.allSatisfy {
                delivery.served.contains($0) || entry.record.membership.member(on: $0) == nil
            }
    }

    /// Whether a store has yet to pass the keys of this source on. History if it were told of the
    /// removal: (1) that message overtakes the seed, (2) all stores erase the keys.
    func needs(_ source: GroupID, on store: StoreID) -> Bool {
        seeds.contains { $0.holders.contains(store) && $0.seed.sources.contains(source) }
    }

    private func decision(_ map: ClusterMap) -> (MergeSeed, MapEdit)? {
        guard let group = spareID, let seed = attempt?.seed(of: group, map) else { return nil }
        let replaced = seed.sources.compactMap { map[$0]?.record }
        let bytes = replaced.map(\.bytes).reduce(0, +)
        let record = MapRecord(seed.region, membership: seed.membership, bytes: bytes)
        let region = LedRegion(record, term: 0, unlockedBelow: .zero)
        return (seed, MapEdit(region: region, reporter: StoreID(0), replaced: replaced))
    }

    mutating func finishWrite(
        isApplied: Bool, _ map: inout ClusterMap, at now: Instant,
        into effects: inout [Director.Effect]
    ) {
        switch writing.take() {
        case .decision(let seed, let edit)?:
            endAttempt()
            guard isApplied else { return }
            map.apply(edit)
            finished += 1
            seeds.append(Delivery(seed: seed, dueAt: now))
            let names = seed.sources.map(\.description).joined(separator: ", ")
            let text = "regions \(names) have merged into region \(seed.group)"
            effects.append(.note(PlacementNote("regions_merged", text)))
            sendSeeds(map, at: now, into: &effects)
        case .deletion(let groups)?: seeds.removeAll { isApplied && groups.contains($0.seed.group) }
        case nil: break
        }
    }

    private mutating func sendSeeds(
        _ map: ClusterMap, at now: Instant, into effects: inout [Director.Effect]
    ) {
        for (place, delivery) in seeds.enumerated()
        where delivery.dueAt <= now && !isDelivered(delivery, map) {
            seeds[place].dueAt = now + options.tick
            for voter in delivery.seed.membership.voters.ids
            where !delivery.served.contains(voter.store) {
                effects.append(.send(.merge(.seed(delivery.seed)), to: voter.store))
            }
        }
    }
}
