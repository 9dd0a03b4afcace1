/// The regions of all cores of a store, as the shard of core 0 knows them.
///
/// The directory decides which region may write which keys. A region gets its keys from here, by a
/// split, by a merge or for a snapshot. It gives keys up only after the host has finished the split
/// or the snapshot that takes them. So a report that is late only keeps keys claimed for longer.
///
/// In an active cluster, keys that no region claims are erased (`Erasures`).
internal import Base
internal import DequeModule
internal import Placement
internal import Raft
internal import Replication

/// What a shard reports to the directory whenever it changes.
struct RegionSummary: Equatable, Sendable {
    /// The epoch of the last range that the host has finished.
    var epoch: UInt64
    /// The store that leads or is about to.
    var leader: StoreID?
    var isCatchingUp = true
    /// The number of the applied membership. The next field is set only if there is one.
    var membershipNumber: UInt32 = 0
    /// nil unless this replica serves as the leader.
    var termAsLeader: Term?
}

struct RegionDirectory {
    private struct Entry {
        var summary: RegionSummary
        /// The end of the claim, which never changes.
        let end: Key?
        /// The keys are claimed for a snapshot that the empty replica may still refuse.
        var isReserved = false
        /// Empty until it is numbered.
        var membership = Membership()
        var isInLeaderless = false
    }

    /// The ranges that the regions may write, in key order and without overlaps.
    private var claims: [RegionDescriptor] = []
    private var erasures = Erasures()
    /// How many local regions each store is a member of.
    private var sharedCounts: [StoreID: Int] = [:]
    /// The regions that had no leader when they were added or named last.
    private var leaderless: Deque<GroupID> = []
    private var entries: [GroupID: Entry] = [:]
    /// The number of claims that do not begin where the previous one ends.
    private var gapCount = 0

    private(set) var leaderCounts: [StoreID: Int] = [:]
    private(set) var catchingUpCount = 0
    /// The claims whose start the cluster has chosen by itself.
    private(set) var automaticCount = 0
    /// The highest id that this store has seen, including those of empty replicas.
    var highestGroup = GroupID.first

    /// - Parameter regions: the regions that the store has recovered.
    init(_ regions: [RegionDescriptor]) {
        for region in regions.sorted(by: { $0.range.start < $1.range.start }) {
            highestGroup = max(highestGroup, region.route.region)
            if region.isInitialized { insert(region, at: claims.count) }
        }
    }

    var count: Int { claims.count }

    /// Whether some keys belong to no local region. Unless the cluster is active, a snapshot has
    /// skipped a split.
    var hasGap: Bool { gapCount > 0 }

    func contains(_ group: GroupID) -> Bool { entries[group] != nil }

    func summary(of group: GroupID) -> RegionSummary? { entries[group]?.summary }

    func leader(of group: GroupID) -> StoreID? { entries[group]?.summary.leader }

    /// The regions that claim stored keys of that range, in key order.
    func regions(overlapping range: KeyRange, limit: Int) -> ArraySlice<RegionDescriptor> {
        claims[position(of: range.start)...].prefix(limit).prefix { $0.range.overlaps(range) }
    }

    func location(of region: RegionDescriptor) -> RegionLocation? {
        guard let entry = entries[region.route.region], entry.membership.number > 0 else {
            return nil
        }
        return RegionLocation(region, membership: entry.membership, leader: entry.summary.leader)
    }

    /// The first key of the range that no local region has, unless that is far from its start.
    func firstUnclaimed(in range: KeyRange) -> Key? {
        var next = range.start
        for claim in regions(overlapping: range, limit: Limits.regionsPerRefusal) {
            guard claim.range.start <= next else { break }
            guard let end = claim.range.end else { return nil }
            next = end
        }
        return range.contains(next) ? next : nil
    }

    /// The members of the local regions, in ascending order.
    var neighbours: [StoreID] { sharedCounts.keys.sorted() }

    func sharesRegion(with store: StoreID) -> Bool { sharedCounts[store] != nil }

    /// The next regions without a leader, in rotation.
    mutating func nextLeaderless(_ count: Int) -> [GroupID] {
        var found: [GroupID] = []
        while found.count < count, let group = leaderless.popFirst() {
            guard let entry = entries[group], entry.isInLeaderless else { continue }
            entries[group]?.isInLeaderless = false
            if entry.summary.leader == nil { found.append(group) }
        }
        for group in found { noteLeaderless(group) }
        return found
    }

    private mutating func noteLeaderless(_ group: GroupID) {
        guard entries[group]?.isInLeaderless == false else { return }
        entries[group]?.isInLeaderless = true
        leaderless.append(group)
    }

    // MARK: Reports of the shards

    mutating func update(_ membership: Membership, of group: GroupID) {
        guard let old = entries[group]?.membership else { return }
        entries[group]?.membership = membership
        for member in membership.everyone { sharedCounts[member.store, default: 0] += 1 }
        for member in old.everyone {
            sharedCounts[member.store] = sharedCounts[member.store].flatMap {
                $0 > 1 ? $0 - 1 : nil
            }
        }
    }

    mutating func update(_ region: RegionDescriptor, _ summary: RegionSummary) {
        let group = region.route.region
        guard let old = entries[group]?.summary else { return }
        entries[group]?.summary = summary
        count(old, by: -1)
        count(summary, by: 1)
        if summary.leader == nil { noteLeaderless(group) }
        guard summary.epoch == region.route.epoch, let position = position(of: region),
            claims[position].route.epoch <= region.route.epoch, claims[position] != region
        else { return }
        erasures.add(KeyRange(start: claims[position].range.start, end: region.range.start))
        replace(position..<position + 1, with: [region])
    }

    /// Passes the keys of a child from its parent to it in one step, so that no snapshot finds them
    /// unclaimed in between.
    mutating func split(_ parent: GroupID, into child: RegionDescriptor) {
        let (group, position) = (child.route.region, position(of: child.range.start))
        highestGroup = max(highestGroup, group)
        guard position < claims.count, let border = child.range.end,
            claims[position].route.region == parent, !contains(group)
        else { return invariant(false, "region \(parent) claims the keys of region \(group)") }
        var rest = claims[position]
        (rest.route.epoch, rest.range.start) = (child.route.epoch, border)
        replace(position..<position + 1, with: [rest])
        insert(child, at: position)
    }

    /// Whether the local regions of these keys have exactly these descriptors.
    func has(exactly sources: [RegionDescriptor]) -> Bool {
        guard let first = sources.first else { return false }
        return claims[position(of: first.range.start)...].starts(with: sources)
    }

    /// Passes the keys of stopped regions to the merged one in one step, so that nothing erases
    /// them in between. They are reserved until `endReservation`.
    mutating func merge(into region: RegionDescriptor) {
        let first = position(of: region.range.start)
        let sources = regions(overlapping: region.range, limit: Limits.regionsPerMerge)
        for source in sources { _ = remove(source.route.region) }
        replace(first..<first + sources.count, with: [])
        reserve(region)
    }

    // MARK: Snapshots

    enum Admission {
        case refused
        /// The region has these keys already.
        case admitted
        /// The keys are claimed until `endReservation`.
        case reserved
    }

    /// A snapshot must not contain keys of another local region. History: (1) the parent lags
    /// behind its split, (2) a snapshot of the child is installed, (3) the parent applies an old
    /// write over a newer value of the child. The first snapshot of a region claims its keys before
    /// its core sees it. History: (1) an old snapshot of a region and one of its child both fit a
    /// gap, (2) two cores install them at the same time.
    mutating func admit(snapshotOf region: RegionDescriptor) -> Admission {
        let group = region.route.region
        guard !blocks(region) else { return .refused }
        if let entry = entries[group] { return entry.isReserved ? .refused : .admitted }
        reserve(region)
        return .reserved
    }

    private mutating func reserve(_ region: RegionDescriptor) {
        insert(region, at: position(of: region.range.start))
        entries[region.route.region]?.isReserved = true
    }

    mutating func endReservation(of region: RegionDescriptor, isAccepted: Bool) {
        entries[region.route.region]?.isReserved = false
        if !isAccepted { release(region.route.region) }
    }

    /// Whether another region claims keys of this one, or they are being erased.
    func blocks(_ region: RegionDescriptor) -> Bool {
        erasures.isErasing(region.range)
            || regions(overlapping: region.range, limit: 2)
                .contains { $0.route.region != region.route.region }
    }

    // MARK: Keys without a region

    /// Ends the claim of a region, if it has one.
    mutating func release(_ group: GroupID) {
        guard let entry = remove(group) else { return }
        // The next claim is the first that ends later.
        let position = entry.end.map { self.position(of: $0) - 1 } ?? claims.count - 1
        erasures.add(claims[position].range)
        replace(position..<position + 1, with: [])
    }

    /// From now on, keys are erased that no region claims.
    mutating func beginErasing() { erasures.begin() }

    /// The next range for the host to erase; nil while it erases another one.
    mutating func beginErasure() -> KeyRange? {
        while let range = erasures.next {
            let claim = regions(overlapping: range, limit: 1).first?.range
            if let unclaimed = erasures.take(before: claim) { return unclaimed }
        }
        return nil
    }

    /// Whether unclaimed keys of this range are certainly gone.
    func isErased(_ range: KeyRange) -> Bool { erasures.hasErased(range) }

    mutating func endErasure() { erasures.end() }

    // MARK: Claims

    private mutating func insert(_ region: RegionDescriptor, at position: Int) {
        let summary = RegionSummary(epoch: region.route.epoch)
        entries[region.route.region] = Entry(summary: summary, end: region.range.end)
        count(summary, by: 1)
        noteLeaderless(region.route.region)
        replace(position..<position, with: [region])
    }

    /// Leaves the claim to the caller.
    private mutating func remove(_ group: GroupID) -> Entry? {
        update(Membership(), of: group)
        guard let entry = entries.removeValue(forKey: group) else { return nil }
        count(entry.summary, by: -1)
        return entry
    }

    private mutating func replace(_ old: Range<Int>, with new: [RegionDescriptor]) {
        gapCount -= (old.lowerBound...old.upperBound).count(where: followsGap)
        automaticCount += new.count(where: \.hasAutomaticStart)
        automaticCount -= claims[old].count(where: \.hasAutomaticStart)
        claims.replaceSubrange(old, with: new)
        gapCount += (old.lowerBound...old.lowerBound + new.count).count(where: followsGap)
    }

    private func followsGap(_ position: Int) -> Bool {
        guard position < claims.count else { return false }
        let previousEnd = position == 0 ? Key.least : claims[position - 1].range.end
        return previousEnd != claims[position].range.start
    }

    private mutating func count(_ summary: RegionSummary, by change: Int) {
        if summary.isCatchingUp { catchingUpCount += change }
        if let store = summary.leader { leaderCounts[store, default: 0] += change }
    }

    /// The claim of a region, which contains all its later ranges.
    private func position(of region: RegionDescriptor) -> Int? {
        let position = position(of: region.range.start)
        let isFound =
            position < claims.count && claims[position].route.region == region.route.region
        return isFound ? position : nil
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
}
