/// Finds moves from stores above their share of the data to stores below it.
///
/// One of the two has to be clearly off its share, and the move must not reverse their difference.
/// So every move brings the cluster closer to balance, and small changes of size cause none.

internal import Base
internal import Placement
internal import Replication

struct Balancer {
    private typealias Store = StoreChart.Store

    /// The difference of `StoreChart.Store.fill` that counts as an imbalance.
    static let margin = Store.even / 100 * Limits.imbalancePercent
    /// The reversal that is ignored, so that almost equal disks count as equal.
    private static let slack = margin / 5

    /// The difference of two stores that is worth a split, which is for good.
    private static let splitGap = 4 * margin

    /// The stores below their share, the emptiest first.
    private var targets: [Int]
    /// How many stores the searches have compared.
    private(set) var work = 0

    /// The smallest region that would move if it were smaller. It needs the fewest splits.
    private(set) var oversized: MapEntry?

    /// Returns nil if no region can move for balance now.
    init?(_ chart: StoreChart) {
        let stores = chart.stores
        targets = stores.indices.filter {
            Self.isTarget(stores[$0]) && chart.hasRoom(on: $0, for: 0, isRepair: false)
        }
        let fullest = stores.lazy.filter(Self.isSource).map(\.fill).max()
        guard chart.settings.balances, let fullest,
            targets.contains(where: { Self.isUneven(fullest, stores[$0].fill) })
        else { return nil }
        targets.sort { (stores[$0].fill, $0) < (stores[$1].fill, $1) }
    }

    /// About how many regions the stores without room lack for their shares.
    static func regionsWithoutRoom(in chart: StoreChart, total: ClusterMap.Tally) -> Int {
        guard chart.settings.balances else { return 0 }
        var lack: UInt64 = 0
        for (index, store) in chart.stores.enumerated()
        where store.isServing && store.fill < Store.even - margin
            && !chart.hasRoom(on: index, for: 0, isRepair: false)
        {
            lack += store.share - min(store.share, store.load)
        }
        return Int(clamping: lack.scaled(by: UInt64(total.regions), over: total.weight))
    }

    mutating func plan(
        for region: PlacedRegion, mark: RecentMoves.Mark?, in chart: StoreChart, heat: HeatRule
    ) -> Plan? {
        let (record, voters, stores) = (region.entry.record, region.voters, chart.stores)
        guard record.weight > 0, mark != .placedByHand, region.presentVoters == voters.count else {
            return nil
        }
        let sources = voters.filter { Self.isSource(stores[$0]) }
        for source in sources.sorted(by: { (stores[$0].fill, $0) > (stores[$1].fill, $1) }) {
            let from = stores[source]
            let others = voters.filter { $0 != source }
            let crowding = chart.topology.crowding(of: source, among: others)
            let isFull = !chart.hasRoom(on: source, for: 0, isRepair: false)
            for (place, target) in targets.enumerated() {
                work += 1
                let to = stores[target]
                guard Self.isTarget(to), Self.isUneven(from.fill, to.fill),
                    chart.topology.crowding(of: target, among: others) <= crowding,
                    !voters.contains(target), mark != .failed(on: to.id),
                    isFull || heat.allows(moving: region.entry, from: from.id, to: to.id)
                else { continue }
                guard chart.hasRoom(on: target, for: record.bytes, isRepair: false),
                    Self.keepsOrder(moving: record.weight, from: from, to: to)
                else {
                    considerSplit(of: region.entry, from: from, to: target, in: chart)
                    continue
                }
                // A piece of the region may return to a store that the whole has left.
                guard mark != .left(to.id) else { continue }
                if to.incoming + 1 >= Limits.movesPerStore { targets.remove(at: place) }
                let reason =
                    "store \(from.id) has \(from.fill / (Store.even / 100)) % of its share of the "
                    + "data, store \(to.id) has \(to.fill / (Store.even / 100)) %"
                return Plan(from: from.id, to: to.id, sender: from.id, cause: .size, reason: reason)
            }
        }
        return nil
    }

    /// Only if the halving ends with a piece that moves.
    private mutating func considerSplit(
        of entry: MapEntry, from: Store, to target: Int, in chart: StoreChart
    ) {
        let (bytes, least) = (entry.record.bytes, chart.options.splitBytesForMove)
        let (to, piece) = (chart.stores[target], min(bytes / 2, least))
        guard bytes > least, oversized.map({ entry.splitOrder < $0.splitOrder }) ?? true,
            from.fill >= to.fill + Self.splitGap,
            Self.keepsOrder(moving: piece, from: from, to: to),
            chart.hasRoom(on: target, for: piece, isRepair: false)
        else { return }
        oversized = entry
    }

    private static func keepsOrder(moving weight: UInt64, from: Store, to: Store) -> Bool {
        let rest = from.fill(withLoad: from.load - min(from.load, weight))
        return to.fill(withLoad: to.load + weight) <= min(rest, 1 << 62) + slack
    }

    private static func isSource(_ store: Store) -> Bool {
        store.isServing && store.load > store.share && store.outgoing < Limits.movesPerStore
    }

    private static func isTarget(_ store: Store) -> Bool {
        store.isServing && store.isSteady && store.load < store.share
            && store.incoming < Limits.movesPerStore
    }

    private static func isUneven(_ source: UInt64, _ target: UInt64) -> Bool {
        source > Store.even + margin || target < Store.even - margin
    }
}
