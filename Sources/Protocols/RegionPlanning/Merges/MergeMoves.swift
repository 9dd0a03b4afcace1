/// Brings the regions of a merge to the stores of the largest one, with one move at a time.
internal import Base
internal import Placement
internal import Raft
internal import Replication

struct MergeMoves: Sendable {
    /// The moves that may still begin. A move that is given up or undone therefore ends the merge.
    private var movesLeft: Int?

    /// Returns whether all regions have the same voters.
    mutating func advance(
        _ entries: [MapEntry], isByHand: Bool, _ chart: StoreChart, _ moves: inout Moves,
        at now: Instant
    ) throws(Merge.Failure) -> Bool {
        guard let largest = entries.max(by: { $0.splitOrder < $1.splitOrder }) else { return true }
        let wanted = largest.record.voterStores
        let other = entries.first { $0.record.voterStores != wanted }
        let isMoving = entries.contains { moves.contains($0.id) }
        guard other != nil || isMoving else { return true }
        // Balancing would part them again.
        for entry in entries { moves.hold(entry.id, chart.options, at: now) }
        guard let other, !isMoving else { return false }
        let left =
            movesLeft ?? entries.flatMap(\.record.voterStores).count { !wanted.contains($0) }
        guard left > 0, let (source, target) = Self.step(of: other, towards: wanted, chart) else {
            throw Merge.Failure(regions: [other.id], obstacle: .elsewhere)
        }
        movesLeft = left - 1
        let plan = Plan(
            from: source, to: target, sender: source, cause: isByHand ? .manual : .size,
            reason: "it merges with region \(largest.id)")
        moves.begin(Move(plan, of: other, at: now))
        return false
    }

    /// Of the voters that have to go, the one that is most like the new one goes first. So the
    /// region stays spread over zones, racks and hosts.
    private static func step(
        of entry: MapEntry, towards wanted: [StoreID], _ chart: StoreChart
    ) -> (from: StoreID, to: StoreID)? {
        let own = entry.record.voterStores
        guard own.count == wanted.count, let target = wanted.first(where: { !own.contains($0) }),
            let index = chart.index(of: target), chart.stores[index].isServing,
            chart.stores[index].isPresent,
            chart.hasRoom(on: index, for: entry.record.bytes, isRepair: false)
        else { return nil }
        func crowding(without source: StoreID) -> Topology.Crowding {
            let others = own.filter { $0 != source }.compactMap(chart.index(of:))
            return chart.topology.crowding(of: index, among: others)
        }
        let source = own.filter { !wanted.contains($0) }
            .min { crowding(without: $0) < crowding(without: $1) }
        return source.map { ($0, target) }
    }
}

extension MapRecord {
    /// In ascending order.
    var voterStores: [StoreID] { membership.voters.ids.map(\.store).sorted() }
}
