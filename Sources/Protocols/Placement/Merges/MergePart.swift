/// A frozen region, as the data of one of its voters has it.
internal import Base
package import Raft
package import Replication
package import Storage

package struct MergePart: Hashable, Sendable {
    package let region: RegionDescriptor
    /// The last applied entry, which is the freeze or a later one, and the members.
    package let applied: SnapshotIdentity
    /// The size of the key locks that the region hands over.
    package let lockBytes: Int
    /// Empty, except in a seed that version 0.6.0 has stored. It then puts the region's keys and
    /// its own records, but no entries of any index.
    package let content: WriteBatch

    package init(
        _ region: RegionDescriptor, applied: SnapshotIdentity, lockBytes: Int = 0,
        content: WriteBatch = WriteBatch()
    ) {
        (self.region, self.applied) = (region, applied)
        (self.lockBytes, self.content) = (lockBytes, content)
    }

    /// Returns the parts of those regions whose freezes the data has. It may wait for the disk.
    package static func read(
        _ regions: [RegionDescriptor], in view: any EngineView
    ) throws(StorageError) -> [MergePart] {
        var parts: [MergePart] = []
        for region in regions {
            let group = region.route.region
            let position = try view.get(.meta, AppliedRecord.key(of: group), tier: .disk)
            guard try RegionDescriptor.stored(of: group, in: view) == region,
                let applied = try RecoveredReplica.decode(position, group)
            else { continue }
            var lockBytes = 0
            if case .found(let locks) = try view.get(.raw, LockHandover.key(of: group), tier: .disk)
            {
                lockBytes = locks.count
            }
            parts.append(MergePart(region, applied: applied.snapshot, lockBytes: lockBytes))
        }
        return parts
    }

    /// The part of the content that lies in these spans.
    package func content(in spans: [KeySpan]) -> WriteBatch {
        let operations = content.operations.filter { operation in
            let key = Key(Bytes(content.arena[operation.key]))
            return spans.contains { $0.range.contains(key) }
        }
        return WriteBatch(operations: operations, arena: content.arena)
    }
}
