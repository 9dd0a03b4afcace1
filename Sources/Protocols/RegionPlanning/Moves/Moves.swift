/// The moves in progress, at most one for each region, and their orders.

internal import Base
internal import Placement
internal import Raft
internal import Replication

struct Moves: Sendable {
    private var running: [GroupID: Move] = [:]
    /// The regions of `running` by the store to which they move.
    private var incoming: [StoreID: [GroupID]] = [:]
    private(set) var recent = RecentMoves()
    /// Until when repairs prefer other stores, because a copy to this one was given up.
    private var stalls: [StoreID: Instant] = [:]
    private(set) var finished: [MoveCause: UInt64] = [:]
    private(set) var cancelled: UInt64 = 0

    var count: Int { running.count }
    var regions: [GroupID] { running.keys.sorted() }

    subscript(region: GroupID) -> Move? { running[region] }

    func contains(_ region: GroupID) -> Bool { running.index(forKey: region) != nil }

    func hasStalled(on store: StoreID, at now: Instant) -> Bool { now < stalls[store] ?? .origin }

    mutating func giveUpCopy(of region: GroupID) { running[region]?.giveUpCopy() }

    /// Keeps balancing away from a region for a while.
    mutating func hold(_ region: GroupID, _ options: PlacementOptions, at now: Instant) {
        recent.add(.placedByHand, of: region, until: now + options.pauses(Limits.pausesAfterMove))
    }

    /// For results that do not depend on the order.
    func forEachUnordered(_ visit: (Move) -> Void) { running.values.forEach(visit) }

    /// Replaces a move of the same region. `advance` sends the first order.
    mutating func begin(_ move: Move) {
        remove(move.entry.id)
        running[move.entry.id] = move
        if let target = move.to { incoming[target, default: []].append(move.entry.id) }
    }

    private mutating func remove(_ region: GroupID) {
        guard let target = running.removeValue(forKey: region)?.to else { return }
        incoming[target]?.removeAll { $0 == region }
        if incoming[target]?.isEmpty == true { incoming[target] = nil }
    }

    /// Returns whether the region has a move that should advance now.
    mutating func follow(_ entry: MapEntry, at now: Instant) -> Bool {
        running[entry.id]?.follow(entry, at: now) ?? false
    }

    /// A store sends one snapshot at a time to each other one, so the progress of a copy also
    /// excuses the moves that wait behind it. A snapshot that begins again makes no progress until
    /// it is further than before, so one that always fails is given up.
    mutating func follow(_ copies: [CopyProgress], from sender: StoreID, at now: Instant) {
        for copy in copies {
            guard let move = running[copy.region], move.to == copy.target,
                move.sentBytes < copy.sentBytes
            else { continue }
            running[copy.region]?.sentBytes = copy.sentBytes
            for region in incoming[copy.target] ?? []
            where region == copy.region || running[region]?.waits(behind: sender) == true {
                running[region]?.noteCopied(copy.sentBytes - move.sentBytes, at: now)
            }
        }
    }

    /// Sends the next order of a move, or ends it. Returns whether it has ended.
    @discardableResult
    mutating func advance(
        _ region: GroupID, _ chart: StoreChart, _ map: ClusterMap, at now: Instant,
        into effects: inout [Director.Effect]
    ) -> Bool {
        guard var move = running[region] else { return false }
        switch move.next(chart, mayShrink: map.mayShrink(region), at: now) {
        case .wait: break
        case .order(let step):
            let record = move.entry.record
            let order = MoveOrder(
                step, for: record.region.route, membershipNumber: record.membership.number)
            effects.append(.send(.order(order), to: move.nextReceiver(chart)))
        case .finished:
            finished[move.cause, default: 0] += 1
            effects.append(
                .note(PlacementNote("move_finished", "\(move) is done (\(move.reason))")))
            end(move, isFinished: true, chart.options, at: now)
            return true
        case .givenUp(let reason):
            cancelled += 1
            let text = "\(move) is cancelled, because \(reason)"
            effects.append(.note(PlacementNote("move_cancelled", text, isWarning: true)))
            end(move, isFinished: false, chart.options, at: now)
            return true
        }
        running[region] = move
        return false
    }

    private mutating func end(
        _ move: Move, isFinished: Bool, _ options: PlacementOptions, at now: Instant
    ) {
        let region = move.entry.id
        remove(region)
        let until = now + options.pauses(Limits.pausesAfterMove)
        // A merge holds the regions that it moves.
        if isFinished, move.cause == .manual || recent.mark(of: region, at: now) == .placedByHand {
            recent.add(.placedByHand, of: region, until: until)
        } else if isFinished, move.cause == .size, let source = move.from {
            recent.add(.left(source), of: region, until: until)
        } else if !isFinished, move.hasStalled, let target = move.to {
            stalls = stalls.filter { now < $0.value }
            stalls[target] = until
            recent.add(.failed(on: target), of: region, until: until)
        }
    }
}

/// What the planner should not undo or repeat soon. A new planner knows none of it.
struct RecentMoves: Sendable {
    enum Mark: Hashable, Sendable {
        case placedByHand
        /// Balancing has moved the region away from this store.
        case left(StoreID)
        case failed(on: StoreID)
    }

    /// When the newer half is full, it replaces the older one.
    private var newer: [GroupID: (mark: Mark, until: Instant)] = [:]
    private var older: [GroupID: (mark: Mark, until: Instant)] = [:]

    func mark(of region: GroupID, at now: Instant) -> Mark? {
        (newer[region] ?? older[region]).flatMap { now < $0.until ? $0.mark : nil }
    }

    mutating func add(_ mark: Mark, of region: GroupID, until: Instant) {
        if newer.count >= Limits.movesRemembered / 2 { (older, newer) = (newer, [:]) }
        newer[region] = (mark, until)
    }
}
