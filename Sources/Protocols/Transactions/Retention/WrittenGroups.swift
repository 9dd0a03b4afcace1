/// Keys with versions that the cleanup has to look at once the safe point has reached them.
package import Base
package import Storage

package struct WrittenGroups: Hashable, Sendable {
    package private(set) var keys: GroupCover
    /// The bounds of those versions.
    package private(set) var oldest = Timestamp.newest
    package private(set) var newest = Timestamp.zero

    package init(capacity: GroupCover.Capacity = Limits.writtenGroups) {
        keys = GroupCover(capacity: capacity)
    }

    /// Adds two groups and all between them.
    package mutating func add(
        _ first: UnsafeRawBufferPointer, through last: UnsafeRawBufferPointer,
        at versions: ClosedRange<Timestamp>
    ) {
        keys.insert(first, through: last)
        (oldest, newest) = (min(oldest, versions.lowerBound), max(newest, versions.upperBound))
    }

    package mutating func add(_ other: WrittenGroups) {
        keys.insert(contentsOf: other.keys)
        (oldest, newest) = (min(oldest, other.oldest), max(newest, other.newest))
    }

    /// Visits the versions that a batch stores, without intents. Those of a large batch are visited
    /// as the ranges around consecutive ones, which bounds the work of an event loop.
    // Hot path: every log entry.
    package static func forEachRange(
        in batch: WriteBatch,
        _ visit: (
            _ first: UnsafeRawBufferPointer, _ last: UnsafeRawBufferPointer, ClosedRange<Timestamp>
        ) -> Void
    ) {
        let countMax = 1 + batch.count / Limits.rangesNotedPerEntry
        batch.arena.withUnsafeBytes { arena in
            var (first, last, count) = (arena, arena, 0)
            var (oldest, newest) = (Timestamp.newest, Timestamp.zero)
            for operation in batch.operations where operation.kind == .put {
                let key = UnsafeRawBufferPointer(rebasing: arena[operation.key])
                let group = VersionGroup.shared(by: key)
                guard operation.family == .raw, group.count < key.count else { continue }
                let order = UnsafeRawBufferPointer(rebasing: key[group.count...])
                let version = VersionedSpace.version(order)
                guard version != .newest else { continue }
                if count == 0 || compareBytes(group, first) < 0 { first = group }
                if count == 0 || compareBytes(group, last) > 0 { last = group }
                (oldest, newest, count) = (min(oldest, version), max(newest, version), count + 1)
                guard count == countMax else { continue }
                visit(first, last, oldest...newest)
                (oldest, newest, count) = (.newest, .zero, 0)
            }
            if count > 0 { visit(first, last, oldest...newest) }
        }
    }
}

extension Limits {
    /// Memory for the keys that a region has written between two rounds of its cleanup: about 900
    /// keys of 16 bytes. With more, the cleanup also reads keys between them.
    package static let writtenGroups = GroupCover.Capacity(byteCount: 40 << 10)
    /// Maximum number of ranges that are noted for one log entry, which takes half a millisecond.
    static let rangesNotedPerEntry = 2_048
}
