/// The keys of a region in the two key spaces.
///
/// Regions divide one ordered space: all raw keys, then all versioned keys. A *border* is a stored
/// key in that space. The border of a versioned key lies before all its versions, so they stay
/// together. Region 1 is always the last region.
package import Base
package import Transactions

/// The raw values appear in the API.
package enum KeySpace: String, CaseIterable, Hashable, Sendable {
    case raw
    case versioned = "kv"

    package func border(at key: Key) -> Key {
        self == .raw ? RawSpace.key(key) : Key(VersionedSpace.prefix(of: key))
    }

    /// The space and the user's key of a border.
    package static func position(of border: Key) -> (space: KeySpace, key: Key) {
        if border.bytes.first == VersionedSpace.prefix, let key = VersionedSpace.user(of: border) {
            return (.versioned, key)
        }
        return (.raw, Key(Bytes(border.bytes.dropFirst())))
    }
}

/// A region's keys as users name them, computed once because every command is compared with them.
package struct RegionKeys: Hashable, Sendable {
    package let raw: KeyRange
    package let versioned: KeyRange
    private let group: GroupID

    package init(of region: RegionDescriptor) {
        let start = KeySpace.position(of: region.range.start)
        let end = region.range.end.map(KeySpace.position)
        let none = KeyRange(end: .least)
        raw =
            start.space == .raw
            ? .init(start: start.key, end: end?.space == .raw ? end?.key : nil) : none
        versioned =
            end?.space == .raw
            ? none : .init(start: start.space == .raw ? .least : start.key, end: end?.key)
        group = region.route.region
    }

    /// Whether the region has every key of the command.
    // Hot path: commands on one raw key allocate nothing.
    package func contain(_ command: RawCommand) -> Bool {
        if case .get(let key) = command { return raw.contains(key) }
        if let key = command.writtenKey { return raw.contains(key) }
        if let extent = command.rawExtent {
            return extent.isEmpty || extent.intersection(raw) == extent
        }
        guard versioned != .all, let extent = command.versionedExtent else {
            return group == .first
        }
        return extent.intersection(versioned) == extent
    }
}

extension RegionDescriptor {
    /// The region's raw keys, without the prefix of their space. The range may be empty.
    package var rawRange: KeyRange { RegionKeys(of: self).raw }
    package var versionedRange: KeyRange { RegionKeys(of: self).versioned }

    package func canSplit(border: Key) -> Bool {
        range.contains(border) && border > max(range.start, RawSpace.key(.least))
    }
}

extension GroupID {
    package var records: RegionRecords {
        self == .first ? .first : RegionRecords(prefix: RegionDescriptor.ownKey("", of: self).bytes)
    }
}

extension RawCommand {
    /// The versioned keys that the command needs; nil if it needs none. It is never empty.
    package var versionedExtent: KeyRange? {
        if case .transaction(let transaction) = self { return transaction.extent }
        if case .step(let step) = self { return step.extent }
        return nil
    }

    /// The stored keys that the command needs; nil for records of the cluster, which region 1 has.
    package var storedExtent: KeyRange? {
        rawExtent.map(RawSpace.range) ?? versionedExtent.map(VersionedSpace.range)
    }
}
