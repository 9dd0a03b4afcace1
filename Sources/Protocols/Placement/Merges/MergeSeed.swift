/// The beginning of a merged region: its sources and its members. Region 1 keeps it from the
/// decision until the stores have planted it. Each computes the same data from its frozen sources.
///
/// This is the complete list of what the new region inherits:
///
///     keys, versions, outcomes   stay where they are; no source has a lock or closed keys
///     key locks                  those that the sources have handed over, with their queues
///     epoch                      above those of all sources, so that maps replace them
///     log position               above those of all sources, so raw versions keep rising
///     recorded time              the latest, so expired values stay expired
///     safe point                 the highest, so no read meets a collected version
///     border marks               those of the two outer borders
///     restores                   the unreadable versions of all, and the last attempt that opened
///     expiry index               a backlog, from which its leader builds the index anew
///     declared indexes           all sections with their entries, and the highest revision
///     change index               the newest records of each source, and a mark below them
internal import Base
package import Raft
package import Replication
package import Storage
internal import Transactions

package struct MergeSeed: Hashable, Sendable {
    package let group: GroupID
    package let membership: Membership
    /// At least two neighbours, in the order of their keys.
    package let parts: [MergePart]
    /// Whether version 0.6.0 has stored this seed. Its parts then replace the sources, which the
    /// stores may have destroyed.
    package internal(set) var hasKeys = false

    package init(group: GroupID, membership: Membership, parts: [MergePart]) {
        (self.group, self.membership, self.parts) = (group, membership, parts)
    }

    package var region: RegionDescriptor {
        let epoch = parts.map(\.region.route.epoch).reduce(0, max) + 1
        var region = RegionDescriptor(
            route: RegionRoute(region: group, epoch: epoch),
            range: KeyRange(start: parts[0].region.range.start, end: parts.last?.region.range.end))
        region.hasAutomaticStart = parts[0].region.hasAutomaticStart
        return region
    }

    package var sources: [GroupID] { parts.map(\.region.route.region) }

    /// Where the log begins.
    package func start() -> SnapshotIdentity {
        let positions = parts.map(\.applied.position)
        let position = LogPosition(
            index: positions.map(\.index).reduce(0, max) + 1,
            term: positions.map(\.term).reduce(1, max))
        return SnapshotIdentity(position: position, membership: membership)
    }

    /// One atomic write that dissolves the sources, and gives their keys to the new region. Its
    /// position is marked like an installed snapshot, because it reaches the disk before the log.
    /// - Parameters:
    ///   - local: the data of a store whose sources have stopped at their freezes.
    ///   - inheritedBytes: of the change index of each source.
    package func data(
        in local: any EngineView, inheritedBytes: Int
    ) throws(StorageError) -> WriteBatch {
        var batch = region.command
        let position = AppliedRecord(group: group, snapshot: start()).encoded
        batch.put(.meta, AppliedRecord.key(of: group), position)
        batch.put(.meta, AppliedRecord.stagedKey(of: group), position)
        let view = hasKeys ? try unpack(into: &batch) : local
        for part in parts where !hasKeys { batch.append(part.region.dissolved.command) }
        try addTime(from: view, to: &batch)
        try addMarks(from: view, to: &batch)
        try addRestores(from: view, to: &batch)
        if let locks = try LockHandover.joined(records(LockHandover.key(of:), in: view)) {
            batch.put(.raw, LockHandover.key(of: group), locks)
        }
        guard !region.versionedRange.isEmpty else { return batch }
        ExpiryIndex.addBacklog(region.versionedRange, of: group.records, to: &batch)
        try addSections(from: view, to: &batch)
        try addHistory(from: view, inheritedBytes: inheritedBytes, to: &batch)
        return batch
    }

    /// Adds the keys of the parts, and returns all their content.
    private func unpack(into batch: inout WriteBatch) throws(StorageError) -> any EngineView {
        let engine = MemoryEngine()
        for part in parts {
            batch.append(part.content(in: RegionDescriptor.spansOfKeys(in: part.region.range)))
            try engine.write(part.content, sync: false)
        }
        return engine.view()
    }

    private func records(
        _ key: (GroupID) -> Key, in view: any EngineView
    ) throws(StorageError) -> [Lookup] {
        try sources.map { source throws(StorageError) in
            try view.get(.raw, key(source), tier: .disk)
        }
    }

    private func addTime(from view: any EngineView, to batch: inout WriteBatch) throws(StorageError)
    {
        var joined = TimeRecord()
        for found in try records(TimeRecord.key(of:), in: view) {
            let time = try TimeRecord(found) ?? TimeRecord()
            joined.expired = max(joined.expired, time.expired)
            joined.lastExpiry = max(joined.lastExpiry, time.lastExpiry)
            joined.heldUntil = max(joined.heldUntil, time.heldUntil)
        }
        batch.put(.raw, TimeRecord.key(of: group), joined.encoded)
    }

    private func addMarks(
        from view: any EngineView, to batch: inout WriteBatch
    ) throws(StorageError) {
        var joined = DeletionRecord()
        for (place, found) in try records(DeletionRecord.key(of:), in: view).enumerated() {
            guard case .found(let bytes) = found else { continue }
            do throws(DecodeError) {
                let marks = try DeletionRecord(decoding: bytes).marks
                if place == 0 { joined.marks.start = marks.start }
                if place == parts.count - 1 { joined.marks.end = marks.end }
            } catch {
                throw .corrupt("the deletion record of region \(sources[place]): \(error)")
            }
        }
        batch.put(.raw, DeletionRecord.key(of: group), joined.encoded)
    }

    private func addRestores(
        from view: any EngineView, to batch: inout WriteBatch
    ) throws(StorageError) {
        var joined = RestoreRecord()
        for found in try records(RestoreRecord.key(of:), in: view) {
            joined.join(try RestoreRecord(found))
        }
        if joined != RestoreRecord() {
            batch.put(.raw, RestoreRecord.key(of: group), joined.encoded)
        }
    }

    private func addSections(
        from view: any EngineView, to batch: inout WriteBatch
    ) throws(StorageError) {
        var old: [(sections: IndexSections, keys: KeyRange)] = []
        for (part, found) in zip(parts, try records(\.records.sectionsKey, in: view)) {
            old.append((try IndexSections(found), part.region.versionedRange))
        }
        let new = IndexSections(merging: old, keys: region.versionedRange, hasEntries: !hasKeys)
        if new != IndexSections() { new.store(in: group.records, into: &batch) }
    }

    /// Adds the safe point and the change index.
    private func addHistory(
        from view: any EngineView, inheritedBytes: Int, to batch: inout WriteBatch
    ) throws(StorageError) {
        var safePoint = Timestamp.zero
        for found in try records(\.records.safePoint, in: view) {
            safePoint = max(safePoint, try SafePoint.read(found) ?? .zero)
        }
        batch.put(.raw, group.records.safePoint, SafePoint.encode(safePoint))
        var mark = safePoint
        for part in parts {
            var changes = ChangeIndex.Inheritance(of: part.region.versionedRange, by: group.records)
            try changes.addStored(
                of: part.region.route.region.records, above: safePoint, byteLimit: inheritedBytes,
                in: view)
            batch.append(changes.batch)
            mark = max(mark, changes.mark, part.content.newestVersion)
        }
        ChangeIndex.addMark(mark, of: group.records, to: &batch)
    }
}

extension WriteBatch {
    fileprivate var newestVersion: Timestamp {
        let keys = operations.map { arena[$0.key] }.filter { $0.first == VersionedSpace.prefix }
        return keys.map { key in
            key.suffix(VersionGroup.orderCount).withUnsafeBytes(VersionedSpace.version)
        }.reduce(.zero, max)
    }
}
