/// Recovers all replicas of a store, including those whose split a crash has interrupted.
///
/// A split writes to the data and to the child's log, and either write can be lost alone:
/// - The data has the split, the log does not. The log is repaired as after a snapshot.
/// - The log has the child, the data does not. This log proves that the split was committed, so the
///   parent's entries up to the split are applied again before any replica starts.
///
/// History if the child waited for the running parent instead: (1) the child's log has acknowledged
/// entries, (2) the parent receives a snapshot and never applies the split, (3) the child has no
/// data to apply its entries to.
///
/// A merge writes to the data first. A source that is dissolved there counts as destroyed, whatever
/// its log says.
internal import Base
package import Raft
package import Storage

/// The records of one region in the data.
struct StoredRegion {
    var region: RegionDescriptor
    var applied: AppliedRecord?
    var staged: AppliedRecord?

    init(_ group: GroupID, in data: any KeyValueEngine) throws(StorageError) {
        region = try RegionDescriptor.stored(of: group, in: data.latest) ?? .empty(group)
        applied = try RecoveredReplica.applied(of: group, in: data)
        staged = try RecoveredReplica.decode(
            data.get(.meta, AppliedRecord.stagedKey(of: group), tier: .disk), group)
    }

    /// The records that a split writes for its child.
    init(_ child: RegionDescriptor, at start: SnapshotIdentity) {
        region = child
        applied = AppliedRecord(group: child.route.region, snapshot: start)
        staged = applied
    }

    init(empty group: GroupID) { region = .empty(group) }

    /// The log of a child whose split has reached only the data.
    func missingLog(on store: StoreID) -> RecoveredLog {
        let id = applied?.snapshot.membership.member(on: store) ?? ReplicaID(on: store)
        return RecoveredLog(
            group: region.route.region, base: GroupBase(replica: id, snapshot: .empty),
            hardState: .initial, entries: [])
    }
}

package struct RecoveredStore: Sendable {
    /// In the order of their groups. The first one is always of region 1; if that has a tombstone,
    /// it is empty and only stands for the store.
    package private(set) var replicas: [RecoveredReplica] = []
    /// The last replica of each region that this store has destroyed and not received again.
    package private(set) var tombstones: [GroupID: ReplicaID] = [:]
    /// The regions with a tombstone whose `ReplicaDestruction` has to be repeated.
    package private(set) var unfinished: [GroupID] = []

    /// - Parameters:
    ///   - mending: false to write nothing. The result then describes the regions but must not be
    ///     started.
    ///   - assumesCommitted: treats every split in a log as committed, as `martlet recover` does.
    package init(
        log: any RaftLogStore, data: any KeyValueEngine, mending: Bool = true,
        assumesCommitted: Bool = false
    ) throws(StorageError) {
        invariant(!mending || !assumesCommitted, "only committed entries are applied")
        var logs = Dictionary(uniqueKeysWithValues: try log.recover().map { ($0.group, $0) })
        guard let first = logs[.first] else {
            throw .corrupt("the Raft log has no records of group \(GroupID.first): it was lost")
        }
        tombstones = logs.filter(\.value.base.isDestroyed).mapValues(\.replica)
        logs = logs.filter { !$0.value.base.isDestroyed }
        let stored = try RecoveredReplica.storedGroups(in: data)
        let unflushed = Set(logs.values.filter { $0.base.index > 0 }.map(\.group))
            .subtracting(stored)
        var pending: [StoredRegion] = []
        for group in stored { pending.append(try StoredRegion(group, in: data)) }
        while var next = pending.popLast() {
            let group = next.region.route.region
            if next.region.isDissolved, tombstones[group] == nil {
                tombstones[group] = logs.removeValue(forKey: group)?.replica ?? first.replica
            }
            guard tombstones[group] == nil else {
                if next.applied != nil {
                    unfinished.append(group)
                } else if group == .first,
                    case .found = try data.get(.meta, StoreTable.key, tier: .disk)
                {
                    // The table can be there before the replica has applied any entry.
                    unfinished.append(group)
                }
                continue
            }
            let found = logs.removeValue(forKey: group) ?? next.missingLog(on: first.replica.store)
            // Only the first generation of region 1 begins with all keys.
            if found.replica.generation > 0, next.applied == nil { next.region = .empty(group) }
            var replica = try RecoveredReplica(found, next, log: log, mending: mending)
            var (splits, final) =
                unflushed.isEmpty && !assumesCommitted
                ? ([], replica.region) : try replica.loggedSplits()
            while !assumesCommitted, let last = splits.last,
                !unflushed.contains(last.split.child.route.region)
            {
                splits.removeLast()
            }
            for (split, index) in splits {
                if mending { try replica.replay(split, at: index, into: data) }
                replica.region = split.parent
                pending.append(StoredRegion(split.child, at: replica.identity(at: index)))
            }
            if assumesCommitted { replica.region = final }
            replicas.append(replica)
        }
        // The remaining logs belong to empty replicas; any other log is refused as corrupt.
        for found in logs.values.sorted(by: { $0.group < $1.group }) {
            let stored = try StoredRegion(found.group, in: data)
            replicas.append(try RecoveredReplica(found, stored, log: log, mending: mending))
        }
        if first.base.isDestroyed {
            let nothing = StoredRegion(empty: .first)
            replicas.append(try RecoveredReplica(first, nothing, log: log, mending: false))
        }
        replicas.sort { $0.group < $1.group }
    }
}

extension RecoveredReplica {
    fileprivate typealias LoggedSplit = (split: RegionSplit, index: LogIndex)

    /// `RecoveredStore.replicas`.
    package static func all(
        log: any RaftLogStore, data: any KeyValueEngine, mending: Bool = true,
        assumesCommitted: Bool = false
    ) throws(StorageError) -> [RecoveredReplica] {
        try RecoveredStore(
            log: log, data: data, mending: mending, assumesCommitted: assumesCommitted
        ).replicas
    }

    /// The regions that the data contains, by id.
    package static func storedGroups(in data: any KeyValueEngine) throws(StorageError) -> [GroupID]
    {
        var groups = [GroupID.first]
        let keys = RegionDescriptor.keys
        _ = try data.view().scan(.meta, keys, reverse: false, tier: .disk) { key, _ in
            let digits = key.dropFirst(keys.start.bytes.count)
            let group = GroupID(digits.reduce(0) { $0 << 8 | UInt64($1) })
            if group != .first { groups.append(group) }
            return .more
        }
        return groups
    }

    /// The splits among the entries that are not applied, and the region after the last entry.
    fileprivate func loggedSplits() throws(StorageError) -> ([LoggedSplit], RegionDescriptor) {
        var (splits, region) = ([LoggedSplit](), region)
        for (index, record) in zip((applied + 1)..., records) {
            do throws(DecodeError) {
                guard let command = try CommandRecord.batch(ofEntry: record) else { continue }
                try region.followFreeze(in: command)
                guard let split = try RegionSplit(in: command, of: region) else { continue }
                splits.append((split, index))
                region = split.parent
            } catch {
                throw unreadable(index, error)
            }
        }
        return (splits, region)
    }

    /// Applies the entries up to a split. No sync is needed, because the next start repeats this.
    fileprivate mutating func replay(
        _ split: RegionSplit, at end: LogIndex, into data: any KeyValueEngine
    ) throws(StorageError) {
        var batch = WriteBatch()
        for (index, record) in zip(applied + 1...end, records) {
            do throws(DecodeError) {
                if let command = try CommandRecord.batch(ofEntry: record) { batch.append(command) }
            } catch {
                throw unreadable(index, error)
            }
            guard index == end || batch.byteCount >= Limits.mergedWriteBytes else { continue }
            let position = AppliedRecord(group: group, snapshot: identity(at: index))
            batch.put(.meta, AppliedRecord.key(of: group), position.encoded)
            if index == end { split.addPosition(position.snapshot, to: &batch) }
            try data.write(batch, sync: false)
            batch = WriteBatch()
        }
        records.removeFirst(Int(end - applied))
        state.applied = end
    }

    fileprivate func identity(at index: LogIndex) -> SnapshotIdentity {
        var identity = state.snapshot
        for entry in state.entries.prefix(Int(index - identity.position.index)) {
            identity.position = LogPosition(index: identity.position.index + 1, term: entry.term)
            if case .membership(let membership) = entry.content { identity.membership = membership }
        }
        return identity
    }

    private func unreadable(_ index: LogIndex, _ error: DecodeError) -> StorageError {
        .corrupt("entry \(index) of group \(group) cannot be read: \(error)")
    }
}
