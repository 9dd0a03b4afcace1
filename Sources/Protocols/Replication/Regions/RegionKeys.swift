/// The keys of a region in the two key spaces.
///
/// Regions divide one ordered space: all raw keys, then all versioned keys. A *border* is a stored
/// key in that space. The border of a versioned key lies before all its versions, so they stay
/// together. Region 1 is always the last region. Once it begins at `KeySpace.systemBorder`, it has
/// only the records of the cluster.
package import Base
internal import Raw
package import Transactions

/// The raw values appear in the API.
package enum KeySpace: String, CaseIterable, Hashable, Sendable {
    case raw
    case versioned = "kv"

    /// The border behind all keys of both spaces. Frozen.
    package static let systemBorder = Key([VersionedSpace.prefix + 1])

    package func border(at key: Key) -> Key {
        self == .raw ? RawSpace.key(key) : Key(VersionedSpace.prefix(of: key))
    }

    /// Where everything that is stored under these keys stands.
    package func storedRange(_ keys: KeyRange) -> KeyRange {
        self == .raw ? RawSpace.range(keys) : VersionedSpace.range(keys)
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
    package let group: GroupID

    package init(of region: RegionDescriptor) {
        let none = KeyRange(end: .least)
        group = region.route.region
        guard !region.isSystem else {
            (raw, versioned) = (none, none)
            return
        }
        let start = KeySpace.position(of: region.range.start)
        let end = region.range.end.flatMap {
            $0 == KeySpace.systemBorder ? nil : KeySpace.position(of: $0)
        }
        raw =
            start.space == .raw
            ? .init(start: start.key, end: end?.space == .raw ? end?.key : nil) : none
        versioned =
            end?.space == .raw
            ? none : .init(start: start.space == .raw ? .least : start.key, end: end?.key)
    }
}

extension RegionDescriptor {
    /// The region's raw keys, without the prefix of their space. The range may be empty.
    package var rawRange: KeyRange { RegionKeys(of: self).raw }
    package var versionedRange: KeyRange { RegionKeys(of: self).versioned }

    /// Whether this is region 1 without the keys of users.
    package var isSystem: Bool { range.start == KeySpace.systemBorder }

    package func canSplit(border: Key) -> Bool {
        range.contains(border) && border > max(range.start, RawSpace.key(.least))
    }
}

extension GroupID {
    package var records: RegionRecords {
        self == .first ? .first : RegionRecords(prefix: RegionDescriptor.ownKey("", of: self).bytes)
    }
}
