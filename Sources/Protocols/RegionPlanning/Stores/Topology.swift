/// The failure domains of the stores: one level for each label of `spreadBy` that tells some stores
/// apart. A domain lies within one of the level before, so rack 1 of two zones is two racks.

internal import Placement
internal import Replication

struct Topology: Sendable {
    /// For each level, the most important in the highest byte, with how many replicas of a region a
    /// store shares its domain. Less is better. Counting pairs, and not different values, prefers
    /// 2 + 2 + 1 replicas in three zones to 3 + 1 + 1, which would not survive the loss of a zone.
    typealias Crowding = UInt64

    private struct Domain: Hashable {
        var parent: Int
        var value: String?
    }

    /// The stores in ascending order. The other members take and return indexes of this list.
    let stores: [StoreID]
    /// The label of each level.
    private(set) var labels: [String] = []
    /// The number of each store's domain, level after level.
    private var domains: [Int] = []

    init(_ state: ClusterState) {
        stores = state.stores.keys.sorted()
        var parents = stores.map { _ in 0 }
        var count = 1
        for label in state.settings.spreadBy {
            var numbers: [Domain: Int] = [:]
            let level = zip(stores, parents).map { store, parent in
                let domain = Domain(parent: parent, value: state.stores[store]?.labels[label])
                let number = numbers[domain] ?? numbers.count
                numbers[domain] = number
                return number
            }
            guard numbers.count > count else { continue }
            (parents, count) = (level, numbers.count)
            labels.append(label)
            domains += level
        }
    }

    /// The store's domain on the most important level.
    func domain(of store: Int) -> Int { labels.isEmpty ? 0 : domains[store] }

    // Hot path: once for each store in each search for a target.
    func crowding(of store: Int, among others: [Int]) -> Crowding {
        let count = stores.count
        guard store < count else { return 0 }
        var result: Crowding = 0
        for level in 0..<labels.count {
            let own = domains[level * count + store]
            result <<= 8
            for other in others
            where other != store && other < count && domains[level * count + other] == own {
                result += 1
            }
        }
        return result
    }

    /// The crowding of all pairs of these stores.
    func crowding(of members: [Int]) -> Crowding {
        members.reduce(0) { $0 + crowding(of: $1, among: members) } / 2
    }

    /// The least crowding that so many of these stores can have. Domains are nested, so choosing
    /// the best store each time finds it.
    func leastCrowding(of count: Int, among candidates: [Int]) -> Crowding {
        guard !labels.isEmpty else { return 0 }
        var chosen: [Int] = []
        for _ in 0..<min(count, candidates.count) {
            var best = (store: 0, crowding: Crowding.max)
            for store in candidates where !chosen.contains(store) {
                let crowding = crowding(of: store, among: chosen)
                if crowding < best.crowding { best = (store, crowding) }
                if crowding == 0 { break }
            }
            chosen.append(best.store)
        }
        return crowding(of: chosen)
    }

    /// The label of the most important level on which two crowdings differ.
    func label(between first: Crowding, and second: Crowding) -> String {
        labels[labels.count - 1 - (63 - (first ^ second).leadingZeroBitCount) / 8]
    }
}
