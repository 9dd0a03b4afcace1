/// The stored keys of all versions of one key of the versioned space.
///
/// In the family `raw`, keys that begin with `prefix` end with eight bytes that order the versions,
/// the newest first. This is all that an engine needs to find and to cache the newest version. No
/// group is the beginning of another one. The outcomes of requests have the same form under the
/// prefix `o`, so `scanGroup` finds them too.
package import Base

package enum VersionGroup {
    /// Frozen, like the number of bytes that order the versions.
    package static let prefix: UInt8 = 0x74
    package static let orderCount = 8

    package static let all = KeyRange(prefix: Key([prefix]))

    /// The least stored key that a group can have.
    package static func firstKey(of group: Key) -> Key { group.bytes.withUnsafeBytes(firstKey) }

    package static func firstKey(of group: UnsafeRawBufferPointer) -> Key {
        var stored = Bytes()
        stored.reserveCapacity(group.count + orderCount)
        stored.append(contentsOf: group)
        stored.appendUInt64(0)
        return Key(stored)
    }

    /// The part of a stored key that all its versions share; the whole key if it has no versions.
    package static func shared(by key: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        guard key.first == prefix, key.count > orderCount else { return key }
        return UnsafeRawBufferPointer(rebasing: key[..<(key.count - orderCount)])
    }

    /// The last eight bytes of a stored key, or of a result of `EngineView.newest`.
    package static func order(of stored: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: stored[(stored.count - orderCount)...])
    }

    /// The same bytes as a number, which is lower for a newer version.
    package static func number(of stored: UnsafeRawBufferPointer) -> UInt64 {
        UInt64(bigEndian: order(of: stored).loadUnaligned(as: UInt64.self))
    }

    /// A result of `EngineView.newest`.
    package static func joined(
        _ record: UnsafeRawBufferPointer, withOrderOf key: UnsafeRawBufferPointer
    ) -> Bytes {
        var bytes = Bytes()
        bytes.reserveCapacity(record.count + orderCount)
        bytes.append(contentsOf: record)
        bytes.append(contentsOf: order(of: key))
        return bytes
    }
}

extension EngineView {
    package func scanGroup(
        from start: Key, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        let group = Key(Bytes(start.bytes.dropLast(VersionGroup.orderCount)))
        let range = KeyRange(start: start, end: group.prefixSuccessor)
        return try scan(.raw, range, reverse: false, tier: tier, visit)
    }

    package func showVersion(
        from start: UnsafeRawBufferPointer, tier: ReadTier, _ visit: VersionVisitor
    ) throws(StorageError) -> Bool {
        try seekVersion(from: start, tier: tier, visit)
    }

    /// The same without a cache.
    package func seekVersion(
        from start: UnsafeRawBufferPointer, tier: ReadTier, _ visit: VersionVisitor
    ) throws(StorageError) -> Bool {
        let outcome = try scanGroup(from: Key(Bytes(start)), tier: tier) { key, record in
            visit(VersionGroup.order(of: key), record)
            return .stop
        }
        return outcome != .notCached
    }

    /// Finds the newest version of the group by a scan.
    package func scanNewest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        var found: Bytes?
        let start = VersionGroup.firstKey(of: group)
        let outcome = try scanGroup(from: start, tier: tier) { key, record in
            found = VersionGroup.joined(record, withOrderOf: key)
            return .stop
        }
        if let found { return .found(found) }
        return outcome == .notCached ? .notCached : .missing
    }

    package func newest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try scanNewest(of: group, tier: tier)
    }
}

extension KeyValueEngine {
    package var latest: any EngineView { view() }
    package var writeMark: UInt64? { nil }
}
