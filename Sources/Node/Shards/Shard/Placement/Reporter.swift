/// Decides when this store reports to region 1, and which of the regions that it leads.
///
/// One report is in flight at a time. A changed region is in each report until a reply says that
/// the map has it. A new leader of region 1 knows no leaders and no proofs about locks, so it gets
/// all regions again.

package import Base
internal import DequeModule
package import Placement
package import Raft
package import Replication
package import Transactions

package struct Reporter: Sendable {
    /// The inverse of the share of its size by which a region changes before it is reported. Each
    /// such report costs an entry of region 1.
    private static let sizeStepShare: UInt64 = 16
    /// The inverse of the share of `pause` after which a refused report is repeated.
    private static let retryShare = 20

    private let pause: Duration
    private var led: [GroupID: LedRegion] = [:]
    /// Each is in `isChanged` or no longer of interest.
    private var changed: Deque<GroupID> = []
    private var isChanged: Set<GroupID> = []
    private var inFlight: (number: UInt64, to: StoreID, regions: [GroupID])?
    private var term: Term = 0
    /// When a report is due without a change, or the one in flight counts as lost.
    private var dueAt = Instant.origin
    /// No report is sent earlier.
    private var restsUntil = Instant.origin

    package init(pause: Duration) { self.pause = pause }

    package var nextDeadline: Instant {
        inFlight == nil && !isChanged.isEmpty ? restsUntil : max(dueAt, restsUntil)
    }

    // MARK: The regions that this store leads

    package mutating func note(leading region: RegionLocation, in term: Term) {
        let group = region.region.route.region
        // Ranges only shrink, so an earlier proof covers the keys that are left.
        let proof =
            region.region.versionedRange.isEmpty ? .newest : led[group]?.unlockedBelow ?? .zero
        // After a split the map estimates the size until it is measured.
        let old = led[group]?.record
        let bytes = old?.region.range == region.region.range ? old?.bytes : nil
        let record = MapRecord(region.region, membership: region.membership, bytes: bytes ?? 0)
        let new = LedRegion(record, term: term, unlockedBelow: proof)
        if led.updateValue(new, forKey: group) != new { markChanged(group) }
    }

    package mutating func forget(_ group: GroupID) {
        led[group] = nil
        isChanged.remove(group)
    }

    package mutating func note(bytes: UInt64, of group: GroupID) {
        guard let old = led[group]?.record.bytes,
            max(old, bytes) - min(old, bytes) > old / Self.sizeStepShare
        else { return }
        led[group]?.record.bytes = bytes
        markChanged(group)
    }

    package mutating func note(unlockedBelow version: Timestamp, in group: GroupID) {
        guard let old = led[group]?.unlockedBelow, old < version else { return }
        led[group]?.unlockedBelow = version
        markChanged(group)
    }

    func region(_ group: GroupID) -> LedRegion? { led[group] }

    package var leaderCount: Int { led.count }

    private mutating func markChanged(_ group: GroupID) {
        guard led[group] != nil, isChanged.insert(group).inserted else { return }
        changed.append(group)
    }

    // MARK: Reports

    /// Gives up the report in flight if it is overdue, and returns the store that was silent.
    package mutating func takeOverdue(at now: Instant) -> StoreID? {
        guard let store = inFlight?.to, dueAt <= now else { return nil }
        giveUp()
        return store
    }

    /// Called at `nextDeadline`. Returns the regions for the report.
    package mutating func begin(_ number: UInt64, to store: StoreID, at now: Instant) -> [LedRegion]
    {
        var regions: [LedRegion] = []
        while regions.count < Limits.regionsPerReport, let group = changed.popFirst() {
            if isChanged.remove(group) != nil, let region = led[group] { regions.append(region) }
        }
        inFlight = (number, store, regions.map(\.record.region.route.region))
        dueAt = now + pause
        return regions
    }

    /// Returns false for a reply to another report than the one in flight.
    package mutating func finish(with reply: ReportReply, at now: Instant) -> Bool {
        guard let store = inFlight?.to, inFlight?.number == reply.number else { return false }
        if reply.term != term {
            term = reply.term
            let reported = Set(inFlight?.regions ?? [])
            for group in led.keys.sorted() where !reported.contains(group) { markChanged(group) }
        }
        if reply.isRecorded { inFlight = nil } else { refused(by: store, at: now) }
        return true
    }

    /// That store will not record the report in flight, if it has it.
    package mutating func refused(by store: StoreID, at now: Instant) {
        guard inFlight?.to == store else { return }
        giveUp()
        (dueAt, restsUntil) = (now, now + pause / Self.retryShare)
    }

    private mutating func giveUp() {
        for group in inFlight.take()?.regions ?? [] { markChanged(group) }
    }
}
