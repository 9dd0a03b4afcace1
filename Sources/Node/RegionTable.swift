/// The regions of a shard, with the indexes that keep the cost of an event independent of their
/// number: by group, by key and by deadline, and the regions that this turn has touched.
///
/// A region keeps its slot until the node stops. Region 1 has the first slot; it is stepped in
/// every turn, so a shard without splits uses none of the indexes.
internal import Base
internal import Regions

typealias RegionSlot = Int

struct RegionTable {
    static let firstSlot: RegionSlot = 0

    /// What a region adds to the totals of its shard.
    struct Summary: Equatable {
        /// The store that leads or is about to.
        var leader: StoreID?
        var backlogBytes = 0
        /// The part of the backlog that is committed and waits only for the local disk.
        var applyingBytes = 0
        var isCatchingUp = false
    }

    private struct Entry {
        var summary = Summary()
        var isTouched = false
        /// The epoch of the range in `claims`; 0 if there is none.
        var claimedEpoch: UInt64 = 0
    }

    var regions: [Region] = []
    var deadlines = DeadlineHeap()
    private var entries: [Entry] = []
    private var slots: [GroupID: RegionSlot] = [:]
    /// The ranges that the regions may write, in key order and without overlaps. A range shrinks
    /// only when the host has finished the split or the snapshot that reduces it.
    private var claims: [(range: KeyRange, slot: RegionSlot)] = []
    /// The number of claims that do not begin where the previous one ends.
    private var gapCount = 0
    private(set) var touched: [RegionSlot] = []
    private(set) var highestGroup = GroupID.first

    private(set) var leaderCounts: [StoreID: Int] = [:]
    private(set) var backlogBytes = 0
    private var applyingBytes = 0
    private(set) var catchingUpCount = 0

    var initializedCount: Int { claims.count }

    /// Whether some keys belong to no local region, because a snapshot has skipped a split.
    var hasGap: Bool { gapCount > 0 }

    // Hot path: region 1 needs no hash.
    func slot(of group: GroupID) -> RegionSlot? { group == .first ? Self.firstSlot : slots[group] }

    @discardableResult
    mutating func add(_ region: consuming Region) -> RegionSlot {
        let (slot, group) = (regions.count, region.group)
        invariant(slots[group] == nil, "a store has one replica of region \(group)")
        slots[group] = slot
        highestGroup = max(highestGroup, group)
        region.slot = slot
        regions.append(region)
        entries.append(Entry())
        deadlines.addSlot()
        update(slot, hasFailed: false)
        return slot
    }

    /// Brings the indexes and totals up to date after a step of that region.
    mutating func update(_ slot: RegionSlot, hasFailed: Bool) {
        if slot != Self.firstSlot {
            deadlines.set(regions[slot].nextDeadline(hasFailed: hasFailed), of: slot)
        }
        if entries[slot].claimedEpoch != regions[slot].descriptor.route.epoch { claim(slot) }
        let (old, new) = (entries[slot].summary, regions[slot].summary)
        guard old != new else { return }
        entries[slot].summary = new
        backlogBytes += new.backlogBytes - old.backlogBytes
        applyingBytes += new.applyingBytes - old.applyingBytes
        catchingUpCount += (new.isCatchingUp ? 1 : 0) - (old.isCatchingUp ? 1 : 0)
        guard old.leader != new.leader else { return }
        if let store = old.leader { leaderCounts[store, default: 0] -= 1 }
        if let store = new.leader { leaderCounts[store, default: 0] += 1 }
    }

    func backlogBytes(besides slot: RegionSlot) -> Int {
        backlogBytes - entries[slot].summary.backlogBytes
    }

    func applyingBytes(besides slot: RegionSlot) -> Int {
        applyingBytes - entries[slot].summary.applyingBytes
    }

    // MARK: The current turn

    mutating func touch(_ slot: RegionSlot) {
        guard slot != Self.firstSlot, !entries[slot].isTouched else { return }
        entries[slot].isTouched = true
        touched.append(slot)
    }

    /// Forgets the touched regions, except for those with work for the next turn.
    mutating func endTurn() {
        var kept = 0
        for index in touched.indices {
            let slot = touched[index]
            entries[slot].isTouched = regions[slot].hasWorkForNextTurn
            guard entries[slot].isTouched else { continue }
            touched[kept] = slot
            kept += 1
        }
        touched.removeLast(touched.count - kept)
    }

    // MARK: Keys

    /// The regions that claim stored keys of that range, in key order.
    func slots(overlapping range: KeyRange, limit: Int) -> [RegionSlot] {
        claims[position(of: range.start)...].prefix(limit).prefix { $0.range.overlaps(range) }
            .map(\.slot)
    }

    /// The first claim that ends after the key.
    private func position(of key: Key) -> Int {
        var (low, high) = (0, claims.count)
        while low < high {
            let middle = (low + high) / 2
            if let end = claims[middle].range.end, end <= key {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }

    private mutating func claim(_ slot: RegionSlot) {
        let isNew = entries[slot].claimedEpoch == 0
        guard isNew || regions[slot].replica?.isRangeChanging != true else { return }
        entries[slot].claimedEpoch = regions[slot].descriptor.route.epoch
        let range = regions[slot].descriptor.range
        let position = position(of: range.start)
        gapCount -= gaps(before: position)
        if isNew {
            // A parent with further splits in progress still claims the keys of this child.
            if position < claims.count, claims[position].range.overlaps(range), let end = range.end
            {
                claims[position].range.start = end
            }
            claims.insert((range, slot), at: position)
            gapCount += gaps(before: position + 1)
        } else {
            claims[position].range = range
        }
        gapCount += gaps(before: position)
    }

    private func gaps(before position: Int) -> Int {
        guard position < claims.count else { return 0 }
        let previousEnd = position == 0 ? Key.least : claims[position - 1].range.end
        return previousEnd == claims[position].range.start ? 0 : 1
    }
}
