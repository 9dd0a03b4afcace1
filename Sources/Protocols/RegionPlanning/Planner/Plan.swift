/// What the planner concludes about one region, and about all of them.

internal import Base
internal import Placement
internal import Raft
internal import Replication
internal import Transactions

/// A move that has not begun.
struct Plan: Sendable {
    var from: StoreID?
    var to: StoreID?
    var sender: StoreID?
    var cause: MoveCause
    var reason: String
}

/// While a move waits for a busy store, no less urgent one begins.
enum Urgency: Comparable, Sendable {
    /// A repair of a region that lacks more than one voter.
    case rescue
    case repair, empty, spread, size
}

enum RegionNeed: Sendable {
    case content
    case move(Plan)
    /// The region can move as soon as other moves have ended.
    case waiting(Urgency)
    case blocked(Obstacle)
}

/// Why a region that should move cannot.
enum Obstacle: Comparable, Hashable, CaseIterable, Sendable {
    case noMajority, repairPaused, unreportedChild, noStore, unsteadyStores, noRoom
    case noRoomToSpread, noRoomToBalance, incompleteMap

    var text: String {
        switch self {
        case .noMajority:
            "most of their voters are absent; start those stores, or use martlet recover"
        case .repairPaused:
            "a third of the stores is absent, so repairs wait; start them, or remove those "
                + "that are lost (martlet stores --remove N)"
        case .unreportedChild: "they have split, and wait for the new region to report"
        case .noStore: "no further store can take a replica; add a store, or lower replicas"
        case .unsteadyStores:
            "the stores that could take them are down, or have returned less than a minute ago"
        case .noRoom: "no store that could take them has room; add a store, or free disk space"
        case .noRoomToSpread:
            "no store in the zone, rack or host that they lack has room; add a store there"
        case .noRoomToBalance:
            "the stores with less than their share are \(Limits.fillPercent) % full, or have "
                + "\(Limits.regionsPerStore) regions; free disk space there"
        case .incompleteMap: "some regions have not reported yet, and no move begins before that"
        }
    }
}

/// The result of one pass over the map.
struct Census: Sendable {
    var lackingReplicas = 0
    /// nil before the first region.
    var toleratedFailures: Int?
    var unlockedBelow = Timestamp.newest
    var blocked: [Obstacle: Int] = [:]
    /// The most urgent move that has to wait.
    var waiting = Urgency.size
    /// See `Balancer.oversized`. It counts only after a pass without moves and splits.
    var oversized: MapEntry?
    var isQuiet = true

    mutating func count(_ region: PlacedRegion) {
        let present = region.presentVoters
        if present < region.wanted { lackingReplicas += 1 }
        let spare = present - (region.voters.count / 2 + 1)
        toleratedFailures = min(toleratedFailures ?? spare, spare)
        unlockedBelow = min(unlockedBelow, region.entry.unlockedBelow)
    }
}

/// A region with its voters as indexes of a `StoreChart`.
struct PlacedRegion: Sendable {
    let entry: MapEntry
    let voters: [Int]
    let presentVoters: Int
    let wanted: Int

    /// - Parameter chart: made from the same map as the entry.
    init(_ entry: MapEntry, in chart: StoreChart) {
        self.entry = entry
        voters = entry.record.membership.voters.ids.compactMap { chart.index(of: $0.store) }
        presentVoters = voters.count { chart.stores[$0].isPresent }
        wanted = chart.wantedVoters(of: entry.id)
    }
}
