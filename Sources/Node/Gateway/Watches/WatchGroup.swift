/// Watches that one round serves together: their ranges, and the version that each has reached.
///
/// Nearly all members are at the version of the group, so a round costs what it delivers and not
/// the number of watches. A member that has joined with another version keeps that until the rounds
/// have passed both. History that this prevents: (1) a watch at 50 joins a round from 40, (2) it
/// gets 45 again.
package import API
package import Base
package import Replication
package import Transactions

package struct WatchGroup: Sendable {
    /// The same changes for several watches.
    package struct Delivery: Hashable, Sendable {
        package var watches: [ExchangeID]
        /// Whole commits within the range of these watches, in order.
        package var changes: [Change]
    }

    package let detail: ChangeDetail
    private let rules: GatewayRules
    private var tree = RangeTree()
    /// The members with each range, oldest first.
    private var audiences: [KeyRange: [ExchangeID]] = [:]
    /// nil until the first news, for watches that begin now.
    private var version: Timestamp?
    private var ownVersions: [ExchangeID: Timestamp] = [:]
    package private(set) var count = 0

    package init(at version: Timestamp?, detail: ChangeDetail, mutations: Mutations = Mutations()) {
        self.version = version
        self.detail = detail
        rules = GatewayRules(mutations: mutations)
    }

    // MARK: Members

    package mutating func add(_ watch: ExchangeID, of range: KeyRange, at reached: Timestamp?) {
        if audiences[range] == nil { tree.insert(range) }
        audiences[range, default: []].append(watch)
        if reached != version { ownVersions[watch] = reached }
        count += 1
    }

    package mutating func remove(_ watch: ExchangeID, of range: KeyRange) {
        guard let place = audiences[range]?.firstIndex(of: watch) else { return }
        audiences[range]?.remove(at: place)
        if audiences[range]?.isEmpty == true {
            audiences[range] = nil
            tree.remove(range)
        }
        ownVersions[watch] = nil
        count -= 1
    }

    /// The distinct ranges that overlap this one, in their order.
    package func ranges(overlapping range: KeyRange = .all) -> [KeyRange] {
        tree.ranges(overlapping: range)
    }

    package func watches(of range: KeyRange) -> [ExchangeID] { audiences[range] ?? [] }

    /// The members with a key in any of these ranges, each once.
    package func watches(overlapping ranges: [KeyRange] = [.all]) -> [ExchangeID] {
        var seen: Set<KeyRange> = []
        return ranges.flatMap(tree.ranges).filter { seen.insert($0).inserted }.flatMap(watches(of:))
    }

    // MARK: Versions

    package func version(of watch: ExchangeID) -> Timestamp? { ownVersions[watch] ?? version }

    /// What the next round asks of region 1; nil without members.
    package func poll(waits: Bool) -> FeedPoll? {
        let own = ownVersions.values.min()
        let after = ownVersions.count == count ? own : version.map { min($0, own ?? $0) }
        return tree.hull().map { FeedPoll(range: $0, after: after, waits: waits) }
    }

    /// Every member has all its commits up to this version.
    package mutating func advance(to reached: Timestamp) {
        let common = max(version ?? reached, reached)
        version = common
        guard !ownVersions.isEmpty else { return }
        ownVersions = ownVersions.mapValues { max($0, reached) }.filter { $0.value != common }
    }

    // MARK: Rounds

    /// One range for each region in which a named range meets a watch.
    package func pieces(of named: [KeyRange], by map: RegionMap) -> [KeyRange] {
        var pieces: [KeyRange] = []
        var lastPlace: RegionMap.Place?
        for range in named {
            var rest = tree.hull(within: range)
            while let wanted = rest {
                let first = map.firstPiece(of: wanted, in: .versioned)
                let place = map.place(ofVersioned: first.start)
                if let piece = tree.hull(within: first) {
                    pieces.append(piece.hull(with: place == lastPlace ? pieces.popLast() : nil))
                    lastPlace = place
                }
                rest = first.end.flatMap { tree.hull(within: KeyRange(start: $0, end: wanted.end)) }
            }
        }
        return pieces
    }

    /// Divides the changes among the members that lack them. `advance` follows.
    package func deliveries(of changes: [Change]) -> [Delivery] {
        var places: [KeyRange: Int] = [:]
        var found: [(range: KeyRange, changes: [Change])] = []
        if audiences.count == 1, let range = tree.hull() {
            found = [(range, changes.filter { range.contains($0.position.key) })]
        } else {
            for change in changes {
                tree.forEach(containing: change.position.key) { range in
                    let place = places[range] ?? found.count
                    if place == found.count {
                        places[range] = place
                        found.append((range, []))
                    }
                    found[place].changes.append(change)
                }
            }
        }
        return found.flatMap { deliveries(of: $0.changes, to: watches(of: $0.range)) }
    }

    private func deliveries(of changes: [Change], to watches: [ExchangeID]) -> [Delivery] {
        guard let first = changes.first?.position.version else { return [] }
        guard !ownVersions.isEmpty || version ?? .zero >= first, rules.watchesSkipOwnVersions else {
            return [Delivery(watches: watches, changes: changes)]
        }
        let byVersion = Dictionary(grouping: watches) {
            max(version(of: $0) ?? .zero, first.predecessor)
        }
        return byVersion.sorted { $0.key < $1.key }.compactMap { reached, watches in
            let rest = changes.drop { $0.position.version <= reached }
            return rest.isEmpty ? nil : Delivery(watches: watches, changes: Array(rest))
        }
    }
}
