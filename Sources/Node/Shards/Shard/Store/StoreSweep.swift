/// The values of a sweep: a round over the regions of all cores, for the work that concerns all of
/// them. `Shard+Store.swift` directs the rounds, and `Shard+Sweep.swift` visits the regions.
internal import Base
internal import DequeModule
internal import Messages
internal import Placement
internal import Raft
internal import Replication
internal import Transactions

/// The state of the whole store. Core 0 keeps it, and sends it with each portion of a sweep.
struct StoreView: Sendable {
    /// What every region has to follow. A change makes the sweep visit idle regions too.
    struct Demands: Equatable, Sendable {
        /// Whether the planner decides where the replicas are. It is never reset.
        var isPlaced = false
        /// The members of region 1; empty until its replica has caught up after the start. In an
        /// active cluster, the stores to which leaders may go.
        var members: [ReplicaID] = []
        /// `RegionRegistry.leaving` at the start of the round.
        var leaving: [StoreID] = []
        /// Whether this store is drained or leaves.
        var avoidsLeading = false
        /// Whether its process is about to end. It is never reset.
        var isStopping = false
        /// The latest time at which a value of any region is known to have expired.
        var latestExpiry = WallTime(milliseconds: 0)
        /// Since when the log's syncs are slow for any core.
        var slowSince: Instant?
        /// See `PlacementSettings`.
        var leaderZone = ""
        var isInLeaderZone = false
        var distances = StoreDistances()
        /// The distance of this store from the last known leader of region 1.
        var nearness = VoterReach.Nearness.unknown

        var isOutsideLeaderZone: Bool { !leaderZone.isEmpty && !isInLeaderZone }

        func takesLeaders(_ other: StoreID) -> Bool {
            isPlaced ? members.contains { $0.store == other } : !leaving.contains(other)
        }

        func hasInLeaderZone(_ other: StoreID) -> Bool { distances.zones[other] == leaderZone }
    }

    var demands = Demands()
    /// Whether the gateways were told that this store has caught up.
    var hasCaughtUp = false
    var regionCount = 1
    /// How many regions each store leads.
    var leaderCounts: [StoreID: Int] = [:]
    var loads = StoreLoads()
    var clusterTime = ClusterTime()
    /// See `GarbageSearch.Scope`.
    var unlockedBelow = Timestamp.zero

    /// A difference of one would only be reversed by a transfer.
    func leadsClearlyMore(than other: StoreID, as own: StoreID?) -> Bool {
        let count = own.flatMap { leaderCounts[$0] } ?? 0
        return leaderCounts[other] ?? 0 <= count - 2 - count / Limits.leaderImbalanceShare
    }
}

/// What a visit has found in a region. It remains true until the region takes a step.
struct RegionVisit: Sendable {
    /// The recorded time; nil while a split or a snapshot changes the data.
    var expired: WallTime?
    var term: Term
    var leadsOtherVoters: Bool
    /// Whether unequal counts of leaders are a reason to visit the region again.
    var mayBalance: Bool
    var links = LinkTally()
}

/// What a round has found in the regions of one core, or of all.
struct SweepFindings: Sendable {
    /// The regions whose recorded time is known. The other findings are complete only if these are
    /// all regions of the store.
    var regionCount = 0
    /// The earliest recorded time.
    var expired = WallTime(milliseconds: .max)
    var latestExpiry = WallTime(milliseconds: 0)
    var term: Term = 0
    /// The regions that this store leads although another voter exists.
    var leadingCount = 0
    /// The commands per second in the regions that this store leads.
    var load: UInt64 = 0
    /// The regions that have this load, in an active cluster.
    var heat: [HeatReport.Region] = []
    /// The loads that heartbeat replies have brought to one core since its last round.
    var loadsOfOthers: [StoreID: StoreLoad] = [:]
    /// The leaving stores that a region may still have as a member.
    var remaining: Set<StoreID> = []
    var links = LinkTally()
    var slowSince: Instant?
    var isDiskHung = false
    /// Whether a region has begun a change, and wants the next round soon.
    var isBusy = false

    mutating func add(_ visit: RegionVisit) {
        term = max(term, visit.term)
        links.add(visit.links)
        if visit.leadsOtherVoters { leadingCount += 1 }
        guard let time = visit.expired else { return }
        regionCount += 1
        expired = min(expired, time)
    }

    mutating func add(_ other: SweepFindings) {
        regionCount += other.regionCount
        expired = min(expired, other.expired)
        latestExpiry = max(latestExpiry, other.latestExpiry)
        term = max(term, other.term)
        leadingCount += other.leadingCount
        load += other.load
        links.add(other.links)
        heat += other.heat
        remaining.formUnion(other.remaining)
        slowSince = [slowSince, other.slowSince].compactMap { $0 }.min()
        isBusy = isBusy || other.isBusy
        isDiskHung = isDiskHung || other.isDiskHung
    }
}

/// The answer of a shard to one portion.
struct PortionReport: Sendable {
    var core: Int
    var visitedCount: Int
    /// See `StoreLoads.settledAt`.
    var loadSettledAt: Instant
    /// nil while the core has further regions to visit in this round.
    var findings: SweepFindings?
}

/// The progress of a round on one core.
struct CoreSweep: Sendable {
    var nextSlot = RegionTable.firstSlot
    var findings = SweepFindings()
    /// The conditions under which the idle regions were visited.
    var demands = StoreView.Demands()
    var lossCount: UInt64 = 0
    var hasNoRoom = false
    /// The rounds until idle regions are visited for balance again.
    var roundsUntilBalance = 0
    /// Whether this round visits idle leaders for balance.
    var isBalancing = false
}

/// The progress of a round over all cores, and the changes that wait for one.
struct StoreSweep: Sendable {
    /// The cores that have not finished the round. They take turns, one portion at a time.
    var cores: Deque<Int> = []
    var findings = SweepFindings()
    var coreLoads: [UInt64] = []
    /// How many more regions may be visited before the next pause.
    var room = 0
    /// When the next portion begins; nil while a core works on one.
    var nextAt: Instant? = .origin
    /// Whether the next round follows after a short pause.
    var isBusy = false

    /// The earliest recorded time of all regions, as of the last complete round.
    var expiredEverywhere: WallTime?
    /// Whether a region has arrived or left in this round, so that its count proves nothing.
    var hasChangedRegions = false
    /// The highest term of any region in the last round.
    var term: Term = 0

    /// The voters of all cores in the last round.
    var links = LinkTally()
    /// Whether a sync of any core hung in the last round.
    var isDiskHung = false

    /// The request that waits for the removal of a store.
    var removal: (id: GroupChangeID, store: StoreID, deadline: Instant)?
    /// How many regions a drain had left to move when it last made progress.
    var drainProgress: (remaining: Int, at: Instant)?

    mutating func hurry(at now: Instant) {
        isBusy = true
        nextAt = nextAt.map { min($0, now + Limits.regionPortionPause) }
    }
}
