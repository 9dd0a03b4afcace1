/// Everything that a frozen region passes on: its keys with their versions, outcomes and verdicts,
/// and its own records, but no entries of any index.
internal import Base
package import Raft
package import Replication
package import Storage
internal import Transactions

package struct MergePart: Hashable, Sendable {
    package let region: RegionDescriptor
    /// The last applied entry, which is the freeze or a later one, and the members.
    package let applied: SnapshotIdentity
    /// Puts to the raw family.
    package let content: WriteBatch

    /// Reads the part of a region from the data of its leader. It may wait for the disk.
    /// - Returns: the answer for the director; nil if the data does not have the freeze yet.
    package static func read(
        _ region: RegionDescriptor, in view: any EngineView
    ) throws(StorageError) -> MergeMessage? {
        let group = region.route.region
        let position = try view.get(.meta, AppliedRecord.key(of: group), tier: .disk)
        guard try RegionDescriptor.stored(of: group, in: view) == region,
            let applied = try RecoveredReplica.decode(position, group)
        else { return nil }
        let records = [
            TimeRecord.key(of: group), group.records.safePoint, DeletionRecord.key(of: group),
            RestoreRecord.key(of: group), LockHandover.key(of: group), group.records.sectionsKey,
        ]
        let spans = RegionDescriptor.spansOfKeys(in: region.range)
            .filter { $0.range.start.bytes.first != IndexSection.space }
        let locks = KeyRange(only: LockHandover.key(of: group))
        var (content, bytesMax) = (WriteBatch(), Limits.mergeBytes)
        for range in records.map({ KeyRange(only: $0) }) + spans.map(\.range) {
            let outcome = try view.scan(.raw, range, reverse: false, tier: .disk) { key, value in
                let byteCount = key.count + value.count
                if range == locks { bytesMax += min(byteCount, Limits.lockBytesPerMerge) }
                guard content.byteCount + byteCount <= bytesMax else { return .stop }
                content.put(.raw, Key(Bytes(key)), Bytes(value))
                return .more
            }
            guard outcome == .complete else { return .answer(region.route, .tooLarge) }
        }
        return .part(MergePart(region: region, applied: applied.snapshot, content: content))
    }

    /// One of the region's own records.
    func record(_ key: Key) -> Lookup {
        operation(on: key).map { .found(Bytes(content.arena[$0.value])) } ?? .missing
    }

    /// The bytes of the key locks in the content. They do not count towards `Limits.mergeBytes`.
    package var lockBytes: Int {
        let found = operation(on: LockHandover.key(of: region.route.region))
        return found.map { $0.key.count + $0.value.count } ?? 0
    }

    private func operation(on key: Key) -> WriteBatch.Operation? {
        content.operations.first { content.arena[$0.key].elementsEqual(key.bytes) }
    }

    /// The part of the content that lies in these spans.
    package func content(in spans: [KeySpan]) -> WriteBatch {
        let operations = content.operations.filter { operation in
            let key = Key(Bytes(content.arena[operation.key]))
            return spans.contains { $0.range.contains(key) }
        }
        return WriteBatch(operations: operations, arena: content.arena)
    }

    /// The highest version of a key.
    var newestVersion: Timestamp {
        var newest = Timestamp.zero
        for operation in content.operations {
            let key = content.arena[operation.key]
            guard key.first == VersionedSpace.prefix else { continue }
            var inverted: UInt64 = 0
            for byte in key.suffix(8) { inverted = inverted << 8 | UInt64(byte) }
            newest = max(newest, Timestamp(rawValue: ~inverted))
        }
        return newest
    }
}
