/// The load of a `PlacementModel`: 32 busy regions for each store, half of them on a tenth of the
/// stores.

internal import Base
internal import Placement
internal import Raft
internal import Replication

struct ModelHeat: Sendable {
    private static let regionsPerStore = 32

    private var rates: [Int: CommandRates] = [:]
    /// The busy regions that each store leads, and the reverse.
    private var led: [Int: Set<Int>] = [:]
    private(set) var leaders: [Int: Int] = [:]

    /// No load.
    init() {}

    init(_ regions: ModelRegions, stores: Int, generator: inout SeededGenerator) {
        let count = min(stores * Self.regionsPerStore, regions.count / 4)
        for index in (0..<regions.count).shuffled(using: &generator) where rates.count < count {
            let voters = regions[index].voters.ids.map { Int($0.store.number) }
            let leader = voters[index % voters.count]
            guard rates.count.isMultiple(of: 2) || leader <= max(1, stores / 10) else { continue }
            rates[index] = CommandRates(
                reads: .random(in: 0...400, using: &generator),
                writes: .random(in: 0...100, using: &generator))
            transfer(index, to: leader)
        }
    }

    mutating func transfer(_ index: Int, to store: Int) {
        guard rates[index] != nil else { return }
        if let old = leaders.updateValue(store, forKey: index) { led[old]?.remove(index) }
        led[store, default: []].insert(index)
    }

    func report(of store: Int, _ regions: ModelRegions) -> HeatReport {
        let own = (led[store] ?? []).compactMap { index in
            rates[index].map {
                HeatReport.Region(regions.id(of: index), $0, voters: regions[index].voters.ids)
            }
        }
        return HeatReport(of: own, ledBy: StoreID(UInt32(store)))
    }

    /// The work of the busiest store in percent of the mean; nil without load.
    func hottestPercent(_ regions: ModelRegions, stores: Int) -> Int? {
        var work = [Int](repeating: 0, count: stores + 1)
        for (index, rates) in rates {
            work[leaders[index] ?? 0] += rates.leaderWork
            for voter in regions[index].voters.ids {
                work[Int(voter.store.number)] += rates.replicaWork
            }
        }
        return rates.isEmpty ? nil : (work.max() ?? 0) * stores * 100 / max(1, work.reduce(0, +))
    }
}
