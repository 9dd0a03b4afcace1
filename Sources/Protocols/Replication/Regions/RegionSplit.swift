/// The log entry that divides a region at a key. No data is copied.
///
/// The keys below the split key become a new region, the child. So the end of a region never
/// changes, and region 1 remains the last one.
///
/// This is the complete list of what a child inherits:
///
///     keys and values   stay where they are; only the two descriptors change
///     epoch             the parent's plus one, for both
///     log position      its log begins after the split entry, so versions of a key keep rising
///     membership        the parent's at the split entry
///     recorded time     a copy of the parent's `TimeRecord`, so expired values stay expired
///     group clock       a copy of the parent's, on each store (`NewRegion`)
///     border marks      the parent's mark of its start; a split waits while there is an intent
///     leadership        the store of the parent's leader campaigns first
///     locks, outcomes   stay where they are, with the keys that they are anchored at
///     safe point        a copy of the parent's (`Region.addVersionRecords`)
///     closed version    a copy of the parent's, if its leader has written one
///     expiry index      a backlog, from which its leader builds the index anew
///     change index      its items of the parent's newest records, and a mark below them
///     declared indexes  the sections that begin below the border, and the revision
///     key locks         those of its keys, with their queues (`LockHandover`)
///     restores          a copy of the parent's `RestoreRecord`, so closed keys stay closed
///
/// It needs no largest read timestamp: it commits only with timestamps that region 1 issues after
/// the split (`OracleClient`). It needs no election promise either: the child exists only once the
/// split is committed, and a leader uses its lease only when it has applied all committed entries.
///
/// The parent keeps the position of the entry in its data (`SnapshotSummary`).
package import Base
internal import Raft
package import Storage

package struct RegionSplit: Hashable, Sendable {
    /// The parent after the split.
    package let parent: RegionDescriptor
    package let child: RegionDescriptor

    /// - Parameter border: a stored key for which `region.canSplit` is true.
    package init(
        of region: RegionDescriptor, border: Key, child id: GroupID, isAutomatic: Bool = false
    ) {
        invariant(region.canSplit(border: border), "both halves of a split have keys")
        let epoch = region.route.epoch + 1
        var parent = RegionDescriptor(
            route: RegionRoute(region: region.route.region, epoch: epoch),
            range: KeyRange(start: border, end: region.range.end))
        var child = RegionDescriptor(
            route: RegionRoute(region: id, epoch: epoch),
            range: KeyRange(start: region.range.start, end: border))
        (parent.hasAutomaticStart, child.hasAutomaticStart) = (
            isAutomatic, region.hasAutomaticStart
        )
        (self.parent, self.child) = (parent, child)
    }

    /// Reads the split in a command of that region; nil for any other command.
    init?(in command: WriteBatch, of region: RegionDescriptor) throws(DecodeError) {
        guard command.isSplit else { return nil }
        parent = try RegionDescriptor(decoding: Bytes(command.arena[command.operations[0].value]))
        child = try RegionDescriptor(decoding: Bytes(command.arena[command.operations[1].value]))
        let before = KeyRange(start: child.range.start, end: parent.range.end)
        guard parent.route.region == region.route.region,
            parent.route.epoch == region.route.epoch + 1, before == region.range,
            child.range.end == parent.range.start
        else { throw DecodeError(expected: "a split of \(region.route)", offset: 0) }
    }

    /// The command of the split entry.
    /// - Parameter time: the last record that the parent has proposed.
    package func command(inheriting time: TimeRecord) -> WriteBatch {
        var batch = WriteBatch()
        for region in [parent, child] {
            batch.put(.meta, RegionDescriptor.key(of: region.route.region), region.encoded)
        }
        var time = time
        // Only region 1 issues timestamps.
        time.bound = WallTime(milliseconds: 0)
        batch.put(.raw, TimeRecord.key(of: child.route.region), time.encoded)
        return batch
    }

    /// Adds the child's position to the batch that applies the split. It is marked like an
    /// installed snapshot, because the data may reach the disk before the child's log does.
    func addPosition(_ start: SnapshotIdentity, to batch: inout WriteBatch) {
        let group = child.route.region
        let record = AppliedRecord(group: group, snapshot: start).encoded
        batch.put(.meta, AppliedRecord.key(of: group), record)
        batch.put(.meta, AppliedRecord.stagedKey(of: group), record)
    }
}

extension WriteBatch {
    // Hot path: every entry. An ordinary command fails the test of the family.
    var isSplit: Bool {
        operations.count >= 2 && operations[0].family == .meta
            && arena[operations[0].key].starts(with: RegionDescriptor.keys.start.bytes)
    }
}

extension RegionDescriptor {
    /// The descriptor of a replica that has neither applied its split nor installed a snapshot.
    package static func empty(_ group: GroupID) -> RegionDescriptor {
        RegionDescriptor(route: RegionRoute(region: group, epoch: 0), range: KeyRange(end: .least))
    }

    package var isInitialized: Bool { route.epoch > 0 }
}
