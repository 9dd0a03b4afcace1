/// Watches that one round serves together: their ranges, and the version that each has reached.
///
/// Nearly all members are at the version of the group, so a round costs what it delivers and not
/// the number of watches. A member that has joined with another version keeps that until the rounds
/// have passed both. History that this prevents: (1) a watch at 50 joins a round from 40, (2) it
/// gets 45 again.
package import API
package import Base
package import KnownBugs
package import Replication
package import Transactions

package struct WatchGroup: Sendable {
    /// The same changes for several watches.
    package struct Delivery: Hashable, Sendable {
        package var watches: [ExchangeID]
        /// Whole commits within the ranges of these watches, in order.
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
    /// The members with more than one range.
    private var scattered: Set<ExchangeID> = []
    package private(set) var count = 0

    package init(at version: Timestamp?, detail: ChangeDetail, mutations: Mutations = Mutations()) {
        self.version = version
        self.detail = detail
        rules = GatewayRules(mutations: mutations)
    }

    // MARK: Members

    /// - Parameter ranges: disjoint.
    package mutating func add(_ watch: ExchangeID, of ranges: [KeyRange], at reached: Timestamp?) {
        for range in ranges {
            if audiences[range] == nil { tree.insert(range) }
            audiences[range, default: []].append(watch)
        }
        if ranges.count > 1 { scattered.insert(watch) }
        if reached != version { ownVersions[watch] = reached }
        count += 1
    }

    package mutating func remove(_ watch: ExchangeID, of ranges: [KeyRange]) {
        for range in ranges {
            guard let place = audiences[range]?.firstIndex(of: watch) else { return }
            audiences[range]?.remove(at: place)
            if audiences[range]?.isEmpty == true {
                audiences[range] = nil
                tree.remove(range)
            }
        }
        scattered.remove(watch)
        ownVersions[watch] = nil
        count -= 1
    }

    /// Whether all members watch the same keys.
    var isUniform: Bool { audiences.values.allSatisfy { $0.count == count } }

    private func watches(of range: KeyRange) -> [ExchangeID] { audiences[range] ?? [] }

    /// The members with a key in any of these ranges, each once.
    package func watches(overlapping ranges: [KeyRange] = [.all]) -> [ExchangeID] {
        var (seen, listed) = (Set<KeyRange>(), Set<ExchangeID>())
        return ranges.flatMap(tree.ranges).filter { seen.insert($0).inserted }.flatMap(watches(of:))
            .filter { !scattered.contains($0) || listed.insert($0).inserted }
    }

    // MARK: Versions

    package func version(of watch: ExchangeID) -> Timestamp? { ownVersions[watch] ?? version }

    /// What the next round asks of region 1; nil without members.
    package func poll(waits: Bool) -> FeedPoll? {
        let own = ownVersions.values.min()
        let after = ownVersions.count == count ? own : version.map { min($0, own ?? $0) }
        return tree.hull().map {
            FeedPoll(
                range: $0, after: after, waits: waits, isForArchive: detail.isForArchive && !waits)
        }
    }

    /// Every member has all its commits up to this version.
    package mutating func advance(to reached: Timestamp) {
        let common = max(version ?? reached, reached)
        version = common
        guard !ownVersions.isEmpty else { return }
        ownVersions = ownVersions.mapValues { max($0, reached) }.filter { $0.value != common }
    }

    // MARK: Rounds

    /// The ranges that a round reads. A uniform group leaves out the keys between its ranges.
    /// History otherwise: (1) a watch has `a` and `c`, (2) a restore closes `b`, (3) the watch
    /// ends.
    package func pieces(of named: [KeyRange], by map: RegionMap) -> [KeyRange] {
        guard !scattered.isEmpty, isUniform else { return hulls(of: named, by: map) }
        return tree.ranges(overlapping: .all).flatMap { own in
            hulls(of: named.filter(own.overlaps).map(own.intersection), by: map)
        }
    }

    /// One range for each region in which a named range meets a watch.
    private func hulls(of named: [KeyRange], by map: RegionMap) -> [KeyRange] {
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
        let byRange = found.map { Delivery(watches: watches(of: $0.range), changes: $0.changes) }
        return joined(byRange).flatMap { deliveries(of: $0.changes, to: $0.watches) }
    }

    /// Gives a member that is in several deliveries a single one, so that its commits are whole and
    /// in order. Members share it if the same ranges of theirs have changed, whatever else they
    /// watch.
    private func joined(_ parts: [Delivery]) -> [Delivery] {
        guard parts.count > 1, !scattered.isEmpty else { return parts }
        var partsOfWatch: [ExchangeID: [Int]] = [:]
        for (index, part) in parts.enumerated() {
            for watch in part.watches { partsOfWatch[watch, default: []].append(index) }
        }
        var places: [[Int]: Int] = [:]
        var joined: [Delivery] = []
        for watch in parts.lazy.flatMap(\.watches) {
            guard let own = partsOfWatch.removeValue(forKey: watch) else { continue }
            let place = places[own] ?? joined.count
            if place == joined.count {
                places[own] = place
                let changes = own.flatMap { parts[$0].changes }.sorted { $0.position < $1.position }
                joined.append(Delivery(watches: [], changes: changes))
            }
            joined[place].watches.append(watch)
        }
        return joined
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
