/// Keys with versions that the cleanup has to look at once the safe point has reached them.
package import Base
package import Storage

package struct WrittenGroups: Hashable, Sendable {
    /// Some versions, with what they add to the `ReadAllowance` of their range.
    package struct Versions: Hashable, Sendable {
        package fileprivate(set) var oldest = Timestamp.newest
        package fileprivate(set) var newest = Timestamp.zero
        fileprivate var count = 0
        fileprivate var deletionCount = 0
        fileprivate var byteCount = 0

        mutating func add(_ version: Timestamp, _ record: UnsafeRawBufferPointer, keyBytes: Int) {
            (oldest, newest) = (min(oldest, version), max(newest, version))
            count += 1
            byteCount += keyBytes + record.count
            if VersionRecord.hasNoValue(record) { deletionCount += 1 }
        }
    }

    /// The keys of values.
    package private(set) var stored: GroupCover
    /// The keys of deletions and expiry records. History if they were among the others: (1) a
    /// folder of large values is deleted, (2) scattered puts widen its range, (3) the credit is
    /// spent before the pass reaches the folder.
    package private(set) var deleted: GroupCover
    /// The bounds of those versions.
    package private(set) var oldest = Timestamp.newest
    package private(set) var newest = Timestamp.zero
    private var deletionCount = 0
    private let creditPerVersion: Int

    package init(
        capacity: GroupCover.Capacity = Limits.writtenGroups,
        creditPerVersion: Int = Limits.bytesReadPerVersion
    ) {
        (stored, deleted) = (GroupCover(capacity: capacity), GroupCover(capacity: capacity))
        self.creditPerVersion = creditPerVersion
    }

    package var isEmpty: Bool { stored.isEmpty && deleted.isEmpty }
    package var byteCount: Int { stored.byteCount + deleted.byteCount }

    /// The reading that these versions justify if each deletion frees the largest value.
    package var owedBytes: Int {
        stored.creditBytes + deleted.creditBytes
            + deletionCount * Limits.valueBytes * Limits.bytesReadPerGarbageByte
    }

    /// Adds two groups and all between them.
    package mutating func add(
        _ first: UnsafeRawBufferPointer, through last: UnsafeRawBufferPointer, _ versions: Versions
    ) {
        let ofBytes = versions.byteCount * Limits.bytesReadPerWrittenByte
        let credit = GroupCover.Credit(bytes: versions.count * creditPerVersion + ofBytes)
        if versions.deletionCount > 0 {
            deleted.insert(first, through: last, credit: credit)
        } else {
            stored.insert(first, through: last, credit: credit)
        }
        deletionCount += versions.deletionCount
        (oldest, newest) = (min(oldest, versions.oldest), max(newest, versions.newest))
    }

    package mutating func add(_ other: WrittenGroups) {
        stored.insert(contentsOf: other.stored)
        deleted.insert(contentsOf: other.deleted)
        deletionCount += other.deletionCount
        (oldest, newest) = (min(oldest, other.oldest), max(newest, other.newest))
    }

    /// The keys may also have versions from this one on.
    mutating func extend(downTo version: Timestamp) { oldest = min(oldest, version) }

    /// Visits the versions that a batch stores, without intents. Those of a large batch are visited
    /// as the ranges around consecutive ones, which bounds the work of an event loop.
    // Hot path: every log entry.
    package static func forEachRange(
        in batch: WriteBatch,
        _ visit: (_ first: UnsafeRawBufferPointer, _ last: UnsafeRawBufferPointer, Versions) -> Void
    ) {
        let countMax = 1 + batch.count / Limits.rangesNotedPerEntry
        batch.arena.withUnsafeBytes { arena in
            var (first, last, versions) = (arena, arena, Versions())
            for operation in batch.operations where operation.kind == .put {
                let key = UnsafeRawBufferPointer(rebasing: arena[operation.key])
                let group = VersionGroup.shared(by: key)
                guard operation.family == .raw, group.count < key.count else { continue }
                let order = UnsafeRawBufferPointer(rebasing: key[group.count...])
                let version = VersionedSpace.version(order)
                guard version != .newest else { continue }
                if versions.count == 0 || compareBytes(group, first) < 0 { first = group }
                if versions.count == 0 || compareBytes(group, last) > 0 { last = group }
                let record = UnsafeRawBufferPointer(rebasing: arena[operation.value])
                versions.add(version, record, keyBytes: key.count)
                guard versions.count == countMax else { continue }
                visit(first, last, versions)
                versions = Versions()
            }
            if versions.count > 0 { visit(first, last, versions) }
        }
    }
}

extension Limits {
    /// Memory for the keys that a region has written between two rounds of its cleanup: about 900
    /// keys of 16 bytes. More are joined into ranges. Deleted keys have as much again.
    package static let writtenGroups = GroupCover.Capacity(byteCount: 56 << 10)
    /// Maximum number of ranges that are noted for one log entry, which takes half a millisecond.
    static let rangesNotedPerEntry = 2_048
}
