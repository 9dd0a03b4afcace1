/// The keys of a command, and the regions that have them.
package import Base
internal import Raw
package import Replication
package import Transactions

extension Command {
    /// The keys of a command on a range of raw keys.
    package var rawRange: KeyRange? {
        switch self {
        case .raw(let command): command.range
        case .rangeDeletion(let step): step.keys
        case .restore(let step): step.firstKey(in: .raw)
        case .transaction, .commitStep, .timestamps, .feed, .open, .index: nil
        }
    }

    /// The raw keys that the command names; nil for commands on other keys.
    package var rawExtent: KeyRange? { rawKey.map { KeyRange(only: $0) } ?? rawRange }

    /// The versioned keys that the command needs; nil if it needs none. It is never empty.
    package var versionedExtent: KeyRange? {
        if case .transaction(let transaction) = self { return transaction.extent }
        if case .commitStep(let step) = self { return step.extent }
        if case .feed(let step) = self { return step.extent }
        if case .open(let step) = self { return step.extent }
        if case .restore(let step) = self { return step.firstKey(in: .versioned) }
        if case .index(let step) = self { return step.firstKey }
        return nil
    }

    /// The bounds of `versionedExtent` for the frequent commands, whose keys are compared without
    /// building a range; nil for other commands.
    fileprivate var hull: KeyHull? {
        switch self {
        case .transaction(let transaction) where !transaction.hasSettingsOutcome: transaction.hull
        case .commitStep(.prewrite(let prewrite)): prewrite.hull
        default: nil
        }
    }

    /// The stored keys that the command needs; nil for records of the cluster, which region 1 has.
    package var storedExtent: KeyRange? {
        guard !hasSettingsOutcome else { return nil }
        return rawExtent.map(RawSpace.range) ?? versionedExtent.map(VersionedSpace.range)
    }

    /// Whether region 1 has the record of the command's outcome, even without the key of its
    /// anchor.
    fileprivate var hasSettingsOutcome: Bool {
        if case .transaction(let transaction) = self {
            transaction.hasSettingsOutcome
        } else {
            false
        }
    }

    /// The key of a command on one raw key.
    fileprivate var rawKey: Key? { if case .raw(.get(let key)) = self { key } else { writtenKey } }
}

extension RegionMap {
    /// The region that has the least key of a command. Region 1 has the records of the cluster.
    // Hot path: every request. While there is one region, no stored key is computed.
    package func route(of command: Command) -> RegionRoute {
        guard count > 1 else { return lastRoute }
        if let key = command.rawKey ?? command.rawRange?.start {
            return route(ofStored: RawSpace.key(key))
        }
        // Only a prewrite has other keys than the anchor of its part.
        if case .commitStep(let step) = command, step.isRepeatable, dividesVersionedKeys {
            return route(ofVersioned: step.anchor)
        }
        return dividedExtent(of: command).map { route(ofVersioned: $0.start) } ?? .first
    }

    /// The region that has all keys of a command; nil if the command spans regions.
    package func route(ofAll command: Command) -> RegionRoute? {
        if count > 1, let range = command.rawRange, firstPiece(of: range) != range { return nil }
        if dividesVersionedKeys, let hull = command.hull { return route(ofAll: hull) }
        guard let extent = dividedExtent(of: command) else { return route(of: command) }
        return route(ofAllVersioned: extent)
    }

    private func route(ofAll hull: KeyHull) -> RegionRoute? {
        guard let (least, greatest) = hull.keys else {
            guard let extent = hull.range else { return .first }
            return route(ofAllVersioned: extent)
        }
        let first = place(ofVersioned: least)
        return least == greatest || place(ofVersioned: greatest) == first ? self[first].route : nil
    }

    private func route(ofAllVersioned extent: KeyRange) -> RegionRoute? {
        let found = places(of: VersionedSpace.range(extent))
        return found.lowerBound == found.upperBound ? self[found.lowerBound].route : nil
    }

    /// The region that has all keys of a run; nil if the run spans regions.
    package func route(ofAll run: [Command]) -> RegionRoute? {
        guard count > 1 else { return lastRoute }
        let first = route(ofAll: run[0])
        return run.dropFirst().allSatisfy { route(ofAll: $0) == first } ? first : nil
    }

    /// The first keys of the regions in which a transaction has keys, except the first region's.
    package func versionedBorders(in command: Command) -> [Key] {
        guard case .transaction(let transaction) = command, dividesVersionedKeys,
            !(transaction.hasSettingsOutcome && last.isSystem)
        else { return [] }
        let hull = transaction.hull
        if let (least, greatest) = hull.keys, least == greatest { return [] }
        guard route(ofAll: hull) == nil else { return [] }
        func border(of region: RegionDescriptor) -> Key {
            KeySpace.position(of: region.range.start).key
        }
        guard hull.keys != nil else {
            return visits(of: transaction).dropFirst().map { border(of: $0.region) }
        }
        // Hot path: single keys need no ranges, whose stored bounds cost three times as much.
        let places = transaction.keysAndRanges.keys.map(place(ofVersioned:))
        return zip(places, places.dropFirst()).compactMap { $0 == $1 ? nil : border(of: self[$1]) }
    }

    /// The regions in which a transaction has keys, in their order, each with the least stored key
    /// that the transaction needs there. The regions between its keys cost nothing.
    package func visits(of transaction: Transaction) -> [(region: RegionDescriptor, key: Key)] {
        var visits: [(region: RegionDescriptor, key: Key)] = []
        for extent in transaction.extents {
            var rest = VersionedSpace.range(extent)
            if let visited = visits.last?.region.range {
                guard let end = visited.end else { break }
                rest.start = max(rest.start, end)
            }
            guard !rest.isEmpty else { continue }
            visits += regions(at: places(of: rest)).map { ($0, max(rest.start, $0.range.start)) }
        }
        return visits
    }

    /// Whether region 1 lacks some versioned keys. As the system region it lacks all.
    private var dividesVersionedKeys: Bool {
        count > 1 && last.range.start.bytes.first ?? 0 >= VersionedSpace.prefix
    }

    /// The versioned keys of a command; nil while region 1 has all versioned keys.
    private func dividedExtent(of command: Command) -> KeyRange? {
        guard dividesVersionedKeys else { return nil }
        return command.hasSettingsOutcome && last.isSystem ? nil : command.versionedExtent
    }
}

extension RegionKeys {
    /// Whether the region has every key of the command.
    // Hot path: commands on one raw key allocate nothing.
    package func contain(_ command: Command) -> Bool {
        if let key = command.rawKey { return raw.contains(key) }
        if let extent = command.rawExtent {
            return extent.isEmpty || raw.covers(extent)
        }
        if group == .first, versioned == .all { return true }
        if case .commitStep(let step) = command, step.isRepeatable {
            return versioned.contains(step.anchor)
        }
        let hull = command.hull
        if let (least, greatest) = hull?.keys {
            return versioned.start <= least && versioned.end.map { greatest < $0 } ?? true
        }
        guard !command.hasSettingsOutcome, let extent = hull?.range ?? command.versionedExtent
        else {
            return group == .first
        }
        return versioned.start <= extent.start
            && versioned.end.map { end in extent.end.map { $0 <= end } ?? false } ?? true
    }
}
