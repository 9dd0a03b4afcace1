/// How the leader of region 1 passes the versions that clients read to its successors.
///
/// The `HoldRecord` in the log covers every use of a version from its floor on, so reads of recent
/// versions write nothing. Each round of the cleanup raises the floor. A read of an older version
/// lowers it again, and waits for that entry. History if it did not wait: (1) a page at an old
/// version is returned, (2) the leader fails before the record is committed, (3) the next leader
/// removes the version while the client pauses.
internal import Base
internal import Regions
internal import Storage
internal import Transactions

struct RecordedHolds: Sendable {
    var held = SnapshotHolds()
    /// The last record that was proposed, or that this leader has found in its data.
    var record = HoldRecord(floor: .zero)
    /// The entry that lowers the floor, until it is applied, and the floor without this entry.
    var lowering: (entry: UInt64, before: Timestamp)?
}

extension Region {
    /// How long a snapshot that is read page by page stays readable after each page: a client that
    /// pauses for longer than history is kept can continue.
    var snapshotHeld: Duration { settings.historyKept * 2 }

    /// Whether the next leader would keep every version that this one holds.
    var areHoldsRecorded: Bool { garbage.holds.lowering.map { isApplied($0.entry) } ?? true }

    mutating func hold(_ version: Timestamp, at now: Now) {
        guard isOracle else { return holdAtOracle(version) }
        let age = now.wall.milliseconds - min(now.wall.milliseconds, version.wall.milliseconds)
        guard knowsTime, version >= garbage.safePoint, age < Limits.snapshotHeldMilliseconds
        else { return }
        garbage.holds.held.use(version, until: now.instant + snapshotHeld)
        let floor = garbage.holds.record.floor
        guard version < floor else { return }
        if garbage.holds.lowering?.entry != entriesProposed + 1 {
            garbage.holds.lowering = (entriesProposed + 1, floor)
        }
        recordHolds(from: version, at: now)
    }

    /// Called in each round, so that the next leader waits only for the rest of each hold.
    mutating func raiseHoldFloor(to limit: Timestamp, at now: Now) {
        recordHolds(from: max(limit, garbage.holds.record.floor), at: now)
    }

    private mutating func recordHolds(from floor: Timestamp, at now: Now) {
        let record = garbage.holds.held.record(from: floor, at: now.instant)
        guard record != garbage.holds.record else { return }
        garbage.holds.record = record
        nextBatch.put(.raw, HoldRecord.key, record.encoded)
    }

    /// Called when this replica begins to serve, after it has loaded the time.
    mutating func loadHolds(at now: Now, on shard: inout ShardState) throws(StorageError) {
        garbage.holds = RecordedHolds()
        guard isOracle, mayHaveVersions else { return }
        guard let record = try HoldRecord(shard.readRecord(.raw, HoldRecord.key)) else {
            throw .failed("the record of held versions was not read from the disk")
        }
        garbage.holds.record = record
        guard inheritsHolds else { return }
        garbage.holds.held = SnapshotHolds(inheriting: record, for: snapshotHeld, at: now.instant)
    }

    /// The log has refused that entry. If it had a hold, the reads that wait for it are refused.
    mutating func forgetHolds(of entry: UInt64, on shard: inout ShardState) {
        guard let lowering = garbage.holds.lowering, lowering.entry == entry else { return }
        garbage.holds.record.floor = lowering.before
        refuseSnapshots(.noLeader, on: &shard)
    }
}
