/// The regions of a shard, with the indexes that keep the cost of an event independent of their
/// number: by group and by deadline, and the regions that this turn has touched.
///
/// A region keeps its slot until its replica is destroyed. Region 1 has the first slot on every
/// core, with or without a replica. It is stepped in every turn, so a shard without splits uses
/// none of the indexes.
///
/// The usage and the summary of a region follow each of its steps, and the deadline follows the
/// turn. History otherwise: (1) a step changes the range of a region, (2) a snapshot arrives in the
/// same turn, (3) the directory admits or refuses it by the old range.
internal import Base
internal import Commands
internal import Messages
internal import Replication

typealias RegionSlot = Int

struct RegionTable {
    static let firstSlot: RegionSlot = 0

    private struct Entry {
        var usage = WriteUsage()
        /// What the directory was told last.
        var summary: RegionSummary?
        var isTouched = false
        /// Whether the region has taken a step in this turn.
        var hasStepped = false
    }

    var regions: [Region] = []
    var deadlines = DeadlineHeap()
    /// What the last visit of a sweep has found in each region; nil if a visit is due.
    var visits: [RegionVisit?] = []
    private var entries: [Entry] = []
    private var slots: [GroupID: RegionSlot] = [:]
    /// The slots whose replica has retired and is not at rest yet.
    var retiring: [RegionSlot] = []
    private var vacant: [RegionSlot] = []
    private(set) var touched: [RegionSlot] = []

    /// How many of these regions each store leads.
    private(set) var leaderCounts: [StoreID: Int] = [:]
    private(set) var usage = WriteUsage()

    // Hot path: region 1 needs no hash.
    func slot(of group: GroupID) -> RegionSlot? { group == .first ? Self.firstSlot : slots[group] }

    @discardableResult
    mutating func add(_ region: consuming Region) -> RegionSlot {
        let group = region.group
        invariant(slots[group] == nil, "a store has one replica of region \(group)")
        let slot = group == .first ? Self.firstSlot : vacant.popLast() ?? regions.count
        if group != .first { slots[group] = slot }
        if slot == regions.count {
            region.slot = slot
            regions.append(region)
            entries.append(Entry())
            visits.append(nil)
            deadlines.addSlot()
        } else {
            replace(slot, by: region)
        }
        if slot != Self.firstSlot {
            deadlines.set(regions[slot].nextDeadline(hasFailed: false), of: slot)
        }
        return slot
    }

    var count: Int { regions.count - vacant.count }

    /// Takes a retired replica out of the indexes and totals.
    mutating func vacate(_ slot: RegionSlot, for empty: consuming Region) {
        slots[regions[slot].group] = nil
        retiring.removeAll { $0 == slot }
        if slot != Self.firstSlot { vacant.append(slot) }
        if let store = entries[slot].summary?.leader { leaderCounts[store, default: 0] -= 1 }
        usage = usage - entries[slot].usage
        entries[slot] = Entry(isTouched: entries[slot].isTouched)
        deadlines.set(.distantFuture, of: slot)
        replace(slot, by: empty)
    }

    private mutating func replace(_ slot: RegionSlot, by region: consuming Region) {
        region.slot = slot
        // The first slot also remembers whether the store is drained, and the state of its disk.
        if slot == Self.firstSlot { region.preference = regions[slot].preference }
        regions[slot] = region
        visits[slot] = nil
    }

    /// Brings the totals up to date after a step of that region.
    /// - Returns: the region's summary if it has changed.
    mutating func update(_ slot: RegionSlot) -> RegionSummary? {
        let old = entries[slot].summary
        let (used, summary) = Self.read(&regions[slot]) { ($0.usage(), $0.summary(after: old)) }
        usage = usage + used - entries[slot].usage
        entries[slot].usage = used
        guard let new = summary, new != old else { return nil }
        entries[slot].summary = new
        if let store = old?.leader { leaderCounts[store, default: 0] -= 1 }
        if let store = new.leader { leaderCounts[store, default: 0] += 1 }
        return new
    }

    /// Names a stored value that does not show the region's last step; nil if there is none.
    mutating func outdatedValue(of slot: RegionSlot) -> String? {
        if var fresh = regions[slot].replica?.freshStatus() {
            fresh.nextDeadline = regions[slot].status.nextDeadline
            if fresh != regions[slot].status { return "status" }
        }
        let entry = entries[slot]
        guard entry.hasStepped else { return nil }
        if regions[slot].usage() != entry.usage { return "usage" }
        let summary = regions[slot].summary(after: entry.summary)
        return summary == nil || summary == entry.summary ? nil : "summary"
    }

    mutating func accepts(_ command: Command, by route: RegionRoute, in slot: RegionSlot) -> Bool {
        Self.read(&regions[slot]) { $0.range.accepts(command, by: route) }
    }

    func usage(besides slot: RegionSlot) -> WriteUsage { usage - entries[slot].usage }

    /// Reads a region in place. A method call on an element of an array copies the element, which
    /// took an eighth of the time of a replicated write.
    @inline(never)
    static func read<Value>(_ region: inout Region, _ body: (inout Region) -> Value)
        -> Value
    {
        body(&region)
    }

    // MARK: The current turn

    func hasStepped(_ slot: RegionSlot) -> Bool { entries[slot].hasStepped }

    mutating func touch(_ slot: RegionSlot) {
        entries[slot].hasStepped = true
        guard slot != Self.firstSlot, !entries[slot].isTouched else { return }
        entries[slot].isTouched = true
        touched.append(slot)
    }

    /// Has to precede each use of `deadlines`.
    mutating func updateDeadlines(hasFailed: Bool) {
        for slot in touched {
            let deadline = Self.read(&regions[slot]) { $0.nextDeadline(hasFailed: hasFailed) }
            deadlines.set(deadline, of: slot)
        }
    }

    /// Forgets the touched regions, except for those with work for the next turn.
    mutating func endTurn() {
        entries[Self.firstSlot].hasStepped = false
        var kept = 0
        for index in touched.indices {
            let slot = touched[index]
            entries[slot].hasStepped = false
            entries[slot].isTouched = Self.read(&regions[slot]) { $0.hasWorkForNextTurn() }
            guard entries[slot].isTouched else { continue }
            touched[kept] = slot
            kept += 1
        }
        touched.removeLast(touched.count - kept)
    }
}
