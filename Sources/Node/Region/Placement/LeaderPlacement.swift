/// Decides where the leader of a region should go because of its load, and when it may move.
///
/// A leader stays for a tenure after each move, so that measurements include the move. A busy store
/// gives a region to a much less busy one. It splits a region that has too much load to be moved as
/// a whole. In an active cluster the planner decides on such transfers (`HeatRule`), because it
/// also knows the work of followers. A replica stays on its core, so load moves between cores only
/// by a split.
package import Base
package import Commands
internal import Placement
package import Raft
package import Replication

package struct LeaderPlacement: Sendable {
    package enum Relief: Hashable, Sendable {
        case transfer(to: ReplicaID)
        /// nil for any core.
        case split(at: Key, onto: RegionAllocation.Place?)
    }

    private(set) var load = RegionLoad()
    /// When this replica began to lead, or last tried to move the leadership.
    private var placedAt = Instant.origin
    /// Until then the region does not sleep early, because a sweep has woken it for a change.
    private var awakeUntil = Instant.origin
    /// `ShardState.lossCount` when this region last reacted to broken connections.
    private var lossesSeen: UInt64 = 0

    package init() {}

    // MARK: Load

    package mutating func record(_ command: Command) { load.record(command) }

    package mutating func endWindowWhenDue(at now: Instant, settings: ShardSettings) {
        load.endWindowWhenDue(at: now, after: settings.loadWindow, busyRate: settings.busyStoreLoad)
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
        settings.leaderTenure.map { placedAt + $0 <= now } ?? false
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

    /// What takes load off this store; nil if it is not much busier than one of these voters.
    package func relief(
        among voters: [ReplicaID], _ loads: StoreLoads, settings: ShardSettings
    ) -> Relief? {
        let target = voters.min {
            loads.others[$0.store, default: 0] < loads.others[$1.store, default: 0]
        }
        guard loads.own >= settings.busyStoreLoad, let target, loads.exceeds(target.store) else {
            return nil
        }
        if loads.isImproved(byMoving: load.rate, to: target.store) {
            return loads.ownWork == nil ? .transfer(to: target) : nil
        }
        return load.splitKey.map { .split(at: $0, onto: nil) }
    }

    /// What takes half of the region's load off its core.
    package func relief(ofCore own: Int, _ loads: StoreLoads, settings: ShardSettings) -> Relief? {
        let least = settings.busyStoreLoad * Limits.busyCoreFactor
        guard let core = loads.core(toRelieve: own, above: least, by: load.rate / 2),
            let key = load.splitKey
        else { return nil }
        return .split(at: key, onto: RegionAllocation.Place(core: core, of: settings.cores))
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
