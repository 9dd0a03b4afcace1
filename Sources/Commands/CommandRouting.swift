/// The keys of a command, and the regions that have them.
package import Base
internal import Raw
package import Replication
internal import Transactions

extension Command {
    /// The keys of a command on a range of raw keys.
    package var rawRange: KeyRange? {
        switch self {
        case .raw(let command): command.range
        case .rangeDeletion(let step): step.keys
        case .transaction, .commitStep: nil
        }
    }

    /// The raw keys that the command names; nil for commands on other keys.
    package var rawExtent: KeyRange? { rawKey.map { KeyRange(only: $0) } ?? rawRange }

    /// The versioned keys that the command needs; nil if it needs none. It is never empty.
    package var versionedExtent: KeyRange? {
        if case .transaction(let transaction) = self { return transaction.extent }
        if case .commitStep(let step) = self { return step.extent }
        return nil
    }

    /// The stored keys that the command needs; nil for records of the cluster, which region 1 has.
    package var storedExtent: KeyRange? {
        rawExtent.map(RawSpace.range) ?? versionedExtent.map(VersionedSpace.range)
    }

    /// The key of a command on one raw key.
    fileprivate var rawKey: Key? { if case .raw(.get(let key)) = self { key } else { writtenKey } }
}

extension RegionMap {
    /// The region that has the least key of a command. Region 1 has the records of the cluster.
    // Hot path: every request. While there is one region, no stored key is computed.
    package func route(of command: Command) -> RegionRoute {
        guard regions.count > 1 else { return regions[0].route }
        if let key = command.rawKey ?? command.rawRange?.start {
            return route(ofStored: RawSpace.key(key))
        }
        return dividedExtent(of: command).map { route(ofVersioned: $0.start) } ?? .first
    }

    /// The region that has all keys of a command; nil if the command spans regions.
    package func route(ofAll command: Command) -> RegionRoute? {
        if regions.count > 1, let range = command.rawRange, firstPiece(of: range) != range {
            return nil
        }
        guard let extent = dividedExtent(of: command) else { return route(of: command) }
        let found = indices(of: VersionedSpace.range(extent))
        return found.count == 1 ? regions[found.lowerBound].route : nil
    }

    /// The region that has all keys of a run; nil if the run spans regions.
    package func route(ofAll run: [Command]) -> RegionRoute? {
        guard regions.count > 1 else { return regions[0].route }
        let first = route(ofAll: run[0])
        return run.dropFirst().allSatisfy { route(ofAll: $0) == first } ? first : nil
    }

    /// The first keys of the regions that begin inside the versioned keys of a command.
    package func versionedBorders(in command: Command) -> [Key] {
        guard let extent = dividedExtent(of: command) else { return [] }
        return regions[indices(of: VersionedSpace.range(extent))].dropFirst()
            .map { KeySpace.position(of: $0.range.start).key }
    }

    /// The versioned keys of a command; nil while region 1 has all versioned keys.
    private func dividedExtent(of command: Command) -> KeyRange? {
        let isDivided = regions[regions.count - 1].range.start.bytes.first == VersionedSpace.prefix
        return isDivided ? command.versionedExtent : nil
    }
}

extension RegionKeys {
    /// Whether the region has every key of the command.
    // Hot path: commands on one raw key allocate nothing.
    package func contain(_ command: Command) -> Bool {
        if let key = command.rawKey { return raw.contains(key) }
        if let extent = command.rawExtent {
            return extent.isEmpty || extent.intersection(raw) == extent
        }
        guard versioned != .all, let extent = command.versionedExtent else {
            return group == .first
        }
        return extent.intersection(versioned) == extent
    }
}
