/// A store's part in merges. It passes the director's orders to its leaders, confirms the freezes
/// that its disk has, and plants the seeds of new regions.
///
///     seed ─▶ stop the sources ─▶ pass their keys on ─▶ host: plant ─▶ start, destroy the sources
///
/// A store that lacks a freeze destroys its sources, and gets a snapshot of the new region.
internal import Base
internal import Messages
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import Storage
internal import Transactions

/// The merges that the shard of core 0 is busy with.
struct StoreMerges: Sendable {
    struct Planting: Sendable {
        let seed: MergeSeed
        /// The store that has sent the seed.
        let director: StoreID
        let id: ReplicaID
    }

    /// The freezes that a director asks for, until the local replicas have applied them.
    fileprivate var asked: (regions: [RegionDescriptor], by: StoreID)?
    /// Those that the host is flushing.
    fileprivate var securing: (regions: [RegionDescriptor], by: StoreID)?
    /// The seeds whose sources are stopping, with those that still run.
    fileprivate var stopping: [(planting: Planting, running: Set<GroupID>)] = []
    /// The seeds with keys that wait for the erasure of the old ones, at most
    /// `Limits.seedsWaiting`.
    fileprivate var waiting: [(planting: Planting, until: Instant)] = []
    /// The regions whose data the host writes. They are not destroyed meanwhile.
    fileprivate(set) var planting: [GroupID: Planting] = [:]

    /// Since when no event loop is known to have been busy.
    fileprivate var calmSince: Instant?
    /// Whether a cluster that is not active has a reason to merge.
    fileprivate(set) var hasNeedlessBorder = false

    mutating func note(_ loads: StoreLoads, at now: Instant) {
        let isCalm =
            loads.loops.allSatisfy(\.isCalm) && !loads.others.values.contains { $0.isOccupied }
        calmSince = isCalm ? calmSince ?? now : nil
    }
}

extension Shard {
    mutating func receive(_ message: MergeMessage, from sender: StoreID, at now: Now) {
        switch message {
        case .order(let route, _): state.tell(route.region, .merge(message))
        case .calm, .answer, .secured, .planted:
            if placement.seat != nil { direct(.merge(message), from: sender, at: now) }
        case .secure(let regions):
            if placement.merges.securing?.regions != regions {
                placement.merges.asked = (regions, sender)
            }
        case .seed(let seed): receive(seed, from: sender, at: now)
        }
    }

    /// Takes an order on the core of its region, or an answer on core 0.
    mutating func pass(_ message: MergeMessage, at now: Now) {
        if case .order(let route, let step) = message {
            guard let slot = table.slot(of: route.region) else { return }
            withRegion(slot, at: now) { $0.obey(step, for: route, at: $1, on: &$2) }
        } else if let director = placement.contact.target {
            send(.merge(message), to: director)
        }
    }

    /// Called at the end of each turn.
    mutating func goOnWithMerges(at now: Now) {
        if let asked = placement.merges.asked, placement.merges.securing == nil,
            directory.has(exactly: asked.regions)
        {
            (placement.merges.asked, placement.merges.securing) = (nil, asked)
            state.tellHost(.secure(asked.regions))
        }
        guard !placement.merges.waiting.isEmpty else { return }
        for (planting, until) in exchange(&placement.merges.waiting, with: [])
        where now.instant < until && !plantKeys(of: planting, at: now) {
            placement.merges.waiting.append((planting, until))
        }
    }

    /// The disk has these freezes, so no crash keeps this store from planting their seed.
    mutating func confirm(_ parts: [MergePart]) {
        guard let director = placement.merges.securing.take()?.by else { return }
        send(.merge(.secured(parts)), to: director)
    }

    /// Only an active cluster merges. It becomes active for two calm neighbours that would.
    mutating func lookForNeedlessBorder(by sizes: [GroupID: UInt64], at now: Now) {
        guard directory.automaticCount > 0, let wait = placement.seat?.director.mergeWait,
            let calmSince = placement.merges.calmSince, calmSince + wait <= now.instant
        else { return placement.merges.hasNeedlessBorder = false }
        let all = regions()
        placement.merges.hasNeedlessBorder = zip(all, all.dropFirst()).contains { left, right in
            guard right.hasAutomaticStart, let one = sizes[left.route.region],
                let other = sizes[right.route.region]
            else { return false }
            let limit = sizeLimit(of: right.route, chosen: settings.placement.chosenRegionBytes)
            return one + other <= limit / 2
        }
    }

    // MARK: Seeds

    private mutating func receive(_ seed: MergeSeed, from director: StoreID, at now: Now) {
        becomePlaced(at: now)
        guard let id = ownStore.flatMap(seed.membership.member(on:)),
            placement.merges.planting[seed.group] == nil,
            !placement.merges.stopping.contains(where: { $0.planting.seed.group == seed.group })
        else { return }
        let planting = StoreMerges.Planting(seed: seed, director: director, id: id)
        if seed.hasKeys {
            placement.merges.waiting.removeAll { $0.planting.seed.group == seed.group }
            guard placement.merges.waiting.count < Limits.seedsWaiting else { return }
            let until = now.instant + settings.placement.reportPause * Limits.pausesPerSeed
            placement.merges.waiting.append((planting, until))
        } else if seed.sources.allSatisfy(isRunning) {
            placement.merges.stopping.append((planting, Set(seed.sources)))
            for source in seed.sources { beginStopping(source) }
        } else {
            for source in seed.sources {
                removeReplica(of: source, ifProvenBy: .dissolved, at: now)
            }
            send(.merge(.planted(seed.group)), to: director)
        }
    }

    private func isRunning(_ group: GroupID) -> Bool {
        placement.register.live(in: group) != nil && directory.contains(group)
            && placement.merges.planting[group] == nil
    }

    /// A replica has stopped, and all its writes have ended.
    /// - Returns: false unless it is the source of a seed.
    mutating func keepsSource(_ group: GroupID) -> Bool {
        guard
            let place = placement.merges.stopping.firstIndex(where: { $0.running.contains(group) })
        else { return false }
        placement.merges.stopping[place].running.remove(group)
        guard placement.merges.stopping[place].running.isEmpty else { return true }
        let planting = placement.merges.stopping.remove(at: place).planting
        let seed = planting.seed
        // History without the first condition: (1) this store lags behind a freeze, (2) it passes
        // its keys on, (3) it leads the new region without the last writes of that source.
        if directory.has(exactly: seed.parts.map(\.region)), isMember(planting) {
            directory.merge(into: seed.region)
            plant(planting)
        } else {
            for source in seed.sources { destroy(source, hasData: directory.contains(source)) }
        }
        return true
    }

    /// Plants a seed with keys like a first snapshot. Returns false while other replicas or their
    /// keys are in the way.
    private mutating func plantKeys(of planting: StoreMerges.Planting, at now: Now) -> Bool {
        let (seed, region) = (planting.seed, planting.seed.region)
        for source in seed.sources { removeReplica(of: source, ifProvenBy: .dissolved, at: now) }
        guard !directory.contains(seed.group) else { return true }
        guard !directory.blocks(region), directory.isErased(region.range) else { return false }
        guard isMember(planting) else { return true }
        let isReserved = directory.admit(snapshotOf: region) == .reserved
        invariant(isReserved, "no other region claims the keys of region \(seed.group)")
        plant(planting)
        return true
    }

    /// False if the new region has removed this store since.
    private mutating func isMember(_ planting: StoreMerges.Planting) -> Bool {
        placement.register.admit(messageFor: planting.id, of: planting.seed.group) == .deliver
    }

    private mutating func plant(_ planting: StoreMerges.Planting) {
        directory.highestGroup = max(directory.highestGroup, planting.seed.group)
        suspendExpiry()
        placement.merges.planting[planting.seed.group] = planting
        state.tellHost(.plant(planting.seed, inheritedBytes: settings.feed.inheritedBytes))
    }

    /// The data is on disk, so the log may begin behind it, and those of the sources may end.
    mutating func planted(_ group: GroupID) {
        guard let planting = placement.merges.planting.removeValue(forKey: group) else {
            return invariant(false, "the host plants only the seed that it was given")
        }
        let (seed, voters) = (planting.seed, planting.seed.membership.voters.ids.map(\.store))
        // A leader beside that of region 1 gets its timestamps without a message.
        let first =
            voters.contains(planting.director)
            ? planting.director : voters[Int(group.number % UInt64(voters.count))]
        let new = NewRegion(
            descriptor: seed.region, start: seed.start(), parent: nil,
            clock: GroupClock(ownFor: settings.ownClockFor), campaigns: first == planting.id.store)
        state.tell(group, .start(new, as: planting.id))
        directory.endReservation(of: seed.region, isAccepted: true)
        guard !seed.hasKeys else { return }
        for source in seed.sources { destroy(source, hasData: true, flushes: false) }
        send(.merge(.planted(group)), to: planting.director)
    }
}

extension RegionAllocation {
    /// The request of the director, whose new region has no parent.
    static let ofMerge = RegionAllocation(parent: RegionRoute(region: .first, epoch: 0))
}
