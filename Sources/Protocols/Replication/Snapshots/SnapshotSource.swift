/// Creates the chunks of a snapshot from one consistent view, in order, starting at any chunk that
/// was created before.
///
/// The applied record in the view identifies the snapshot. The chunks contain the spans of the
/// region as of the same view. The first chunk contains those of the meta family: the descriptor,
/// and for region 1 the table of stores, so that a later leader never assigns a number twice.
internal import Base
package import Raft
package import Storage

package struct SnapshotSource: Sendable {
    package let group: GroupID
    package let region: RegionDescriptor
    package let snapshot: SnapshotIdentity
    package let origin: UInt64
    private let leaderTerm: Term
    private let view: any EngineView
    private let chunkBytes: Int
    /// The first key of each chunk created so far, and of the next one.
    private var starts: [Key] = [.least]
    private var chunkCount: UInt64?

    /// Nil if no entry was applied yet.
    /// - Parameters:
    ///   - origin: a new random number.
    ///   - leaderTerm: the term of the leader that sends it.
    package init?(
        of group: GroupID, from view: any EngineView, origin: UInt64, leaderTerm: Term,
        chunkBytes: Int = Limits.snapshotChunkBytes
    ) throws(StorageError) {
        let found = try view.get(.meta, AppliedRecord.key(of: group), tier: .disk)
        guard let applied = try RecoveredReplica.decode(found, group) else { return nil }
        guard let region = try RegionDescriptor.stored(of: group, in: view) else {
            throw .corrupt("region \(group) has applied entries, but no descriptor")
        }
        self.group = group
        self.region = region
        snapshot = applied.snapshot
        self.origin = origin
        self.leaderTerm = leaderTerm
        self.view = view
        self.chunkBytes = chunkBytes
    }

    /// Creates a chunk that was created before or is the next one; nil after the last.
    package mutating func chunk(_ number: UInt64) throws(StorageError) -> SnapshotChunk? {
        if let chunkCount, number >= chunkCount { return nil }
        invariant(number < starts.count, "chunks are made in order")
        var batch = WriteBatch()
        for key in region.metadataKeys where number == 0 {
            if case .found(let value) = try view.get(.meta, key, tier: .disk) {
                batch.put(.meta, key, value)
            }
        }
        var next: Key?
        let rest = KeyRange(start: starts[Int(number)])
        let limit = chunkBytes
        for range in region.dataRanges where next == nil && range.overlaps(rest) {
            let part = range.intersection(rest)
            _ = try view.scan(.raw, part, reverse: false, tier: .disk) { key, value in
                if batch.byteCount >= limit {
                    next = Key(Bytes(key))
                    return .stop
                }
                batch.put(.raw, Key(Bytes(key)), Bytes(value))
                return .more
            }
        }
        if let next {
            if number + 1 == starts.count { starts.append(next) }
        } else {
            chunkCount = number + 1
        }
        return SnapshotChunk(
            group: group, snapshot: snapshot, origin: origin, leaderTerm: leaderTerm,
            number: number, isLast: next == nil, content: CommandRecord.encode(batch))
    }
}
