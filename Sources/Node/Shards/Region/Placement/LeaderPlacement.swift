/// Decides where the leader of a region should go because of its load, and when it may move.
///
/// A leader stays for a tenure after each move, so that measurements include the move. A busy store
/// gives a region to a much less busy one. In an active cluster the planner decides on such
/// transfers (`HeatRule`), because it also knows the work of followers. A split makes some requests
/// dearer for good, so it needs an event loop that is really busy, and another one with time.
package import Base
package import Commands
package import Placement
package import Raft
package import Replication

package struct LeaderPlacement: Sendable {
    package struct Split: Hashable, Sendable {
        package var border: Key
        /// nil if the half is for another store.
        package var place: RegionAllocation.Place?
    }

    /// The inverse of the share of a busy loop's commands from which a region is worth a split.
    /// It also needs `busyStoreLoad`, or it would split for ever on a loop that has other work.
    private static let loopShare: UInt64 = 8

    private(set) var load = RegionLoad()
    /// When this replica began to lead, or last tried to move the leadership; nil once a change of
    /// `leader_zone` has ended that tenure.
    private var placedAt: Instant? = .origin
    private var leaderZone = ""
    var distances = VoterDistances()
    /// The target of a transfer for load, until that is told so.
    var relievedBy: ReplicaID?
    /// Whether a drain has woken this leader, which waits for the answers of its voters.
    var leavesWhenAnswered = false
    /// Until then the leader does not follow that of region 1, because load has brought it here.
    private var staysUntil = Instant.origin
    /// Until then the region does not sleep early, because a sweep has woken it for a change.
    private var awakeUntil = Instant.origin
    /// `ShardState.lossCount` when this region last reacted to broken connections.
    private var lossesSeen: UInt64 = 0

    package init() {}

    // MARK: Load

    package mutating func record(_ command: Command, oneOf count: Int = 1) {
        load.record(command, oneOf: count)
    }

    package mutating func add(work: Int, of command: Command, isReplicated: Bool = false) {
        load.add(work: work, of: command, isReplicated: isReplicated)
    }

    package mutating func endWindowWhenDue(
        at now: Instant, onCore core: Int, _ loads: StoreLoads, settings: ShardSettings
    ) {
        let isBusy = loads.loop(core).wasBusyLately && core < loads.cores.count
        load.endWindowWhenDue(
            at: now, after: settings.loadWindow,
            busyRate: isBusy
                ? max(settings.busyStoreLoad, loads.cores[core] / Self.loopShare) : nil)
        if now < staysUntil, self.isBusy(settings) { noteMoveForLoad(at: now) }
    }

    /// The region has other keys now.
    mutating func forgetLoad() { load = RegionLoad() }

    /// Whether the load of this region matters for the place of its leader.
    package func isBusy(_ settings: ShardSettings) -> Bool {
        load.rate >= settings.busyStoreLoad / Limits.busyRegionShare
    }

    // MARK: Moves

    package mutating func noteMove(at now: Instant) { placedAt = now }

    package func mayMove(at now: Instant, settings: ShardSettings) -> Bool {
        guard let tenure = settings.leaderTenure else { return false }
        return placedAt.map { $0 + tenure <= now } ?? true
    }

    package mutating func follow(leaderZone new: String) {
        if new != leaderZone { (leaderZone, placedAt) = (new, nil) }
    }

    package mutating func noteMoveForLoad(at now: Instant) {
        staysUntil = now + Limits.loadPlacementHold
    }

    /// Whether a move towards the leader of region 1 would neither undo a move for load nor cause
    /// one.
    package func mayGather(
        on store: StoreID, _ loads: StoreLoads, at now: Instant, settings: ShardSettings
    ) -> Bool {
        guard staysUntil <= now else { return false }
        guard load.rate > 0 else { return true }
        guard loads.ownWork == nil else { return fits(on: store, loads, settings: settings) }
        return loads.rate(of: store) + load.rate < settings.busyStoreLoad
    }

    /// Whether a move for the sake of the leader counts would not overload that store.
    package func fits(on store: StoreID, _ loads: StoreLoads, settings: ShardSettings) -> Bool {
        guard let own = loads.ownWork else {
            return !isBusy(settings) || loads.isImproved(byMoving: load.rate, to: store)
        }
        return load.rate == 0
            || loads.work[store] ?? own <= own - load.rates.leaderWork * 3 / 2
    }

    /// Whether a transfer of this leader outdates the planner's figures.
    func changesWork(_ loads: StoreLoads) -> Bool {
        loads.ownWork.map { load.rates.leaderWork > $0 / Limits.noticeableWorkShare } ?? false
    }

    /// The voter that should lead the whole region, because its store is much less busy.
    package func target(
        among voters: [ReplicaID], _ loads: StoreLoads, settings: ShardSettings
    ) -> ReplicaID? {
        guard isBusy(settings), loads.own >= settings.busyStoreLoad,
            let target = voters.min(by: { loads.rate(of: $0.store) < loads.rate(of: $1.store) }),
            loads.exceeds(target.store), loads.isImproved(byMoving: load.rate, to: target.store)
        else { return nil }
        return target
    }

    /// The split that takes half of the region's load off its loop; nil unless the loop is busy.
    package func split(
        onCore core: Int, among voters: [ReplicaID], _ loads: StoreLoads, settings: ShardSettings
    ) -> Result<Split, SplitObstacle>? {
        guard loads.loop(core).isBusy else { return nil }
        return load.splitKey.flatMap { key in
            if let calm = loads.calmCore {
                return .success(Split(border: key, place: .init(core: calm, of: settings.cores)))
            }
            // Below that rate, no leader would move to the other store.
            let hasStore =
                loads.own >= settings.busyStoreLoad
                && voters.contains {
                    loads.others[$0.store]?.isOccupied != true && loads.exceeds($0.store)
                        && !loads.isImproved(byMoving: load.rate, to: $0.store)
                }
            return hasStore ? .success(Split(border: key)) : .failure(.noSpareCore)
        }
    }

    // MARK: Sleep

    mutating func stayAwake(from now: Instant) { awakeUntil = now + Limits.awakeForChange }

    func maySleepEarly(at now: Instant) -> Bool { awakeUntil <= now }

    /// The stores whose connections have broken since the last call.
    @discardableResult
    mutating func takeLosses(_ losses: [StoreID: UInt64], count: UInt64) -> [StoreID] {
        guard lossesSeen != count else { return [] }
        defer { lossesSeen = count }
        return losses.filter { $0.value > lossesSeen }.keys.sorted()
    }
}
