/// How the leader of region 1 passes the versions that clients read to its successors.
///
/// The `HoldRecord` in the log covers every use of a version from its floor on, so reads of recent
/// versions write nothing. Each round of the cleanup raises the floor. A read of an older version
/// lowers it again, and waits for that entry. History if it did not wait: (1) a page at an old
/// version is returned, (2) the leader fails before the record is committed, (3) the next leader
/// removes the version while the client pauses.
internal import Base
internal import Commands
internal import Storage
internal import Transactions

struct RecordedHolds: Sendable {
    private let holdTime: Duration
    private var held: VersionHolds
    /// The last record that was proposed, or that this leader has found in its data.
    private var record: HoldRecord
    /// The entry that lowers the floor, until it is applied, and the floor without this entry.
    private var lowering: (entry: UInt64, before: Timestamp)?

    init(_ record: HoldRecord, settings: CleanupSettings) {
        holdTime = settings.holdTime
        held = VersionHolds(countMax: settings.holdsMax)
        self.record = record
    }

    /// Assumes every hold that the predecessors may have promised.
    mutating func inherit(at now: Instant) { held.inherit(record, for: holdTime, at: now) }

    func oldest(at now: Instant) -> Timestamp? { held.oldest(at: now) }

    /// Whether the record has holds whose remaining time shrinks.
    var isCountingDown: Bool { !record.older.isEmpty }

    /// The entry without which the next leader would not keep every held version.
    var awaitedEntry: UInt64? { lowering?.entry }

    /// - Returns: the record that this entry has to contain, if the last one is not enough.
    mutating func use(_ version: Timestamp, entry: UInt64, at now: Instant) -> HoldRecord? {
        held.use(version, for: holdTime, at: now)
        guard version < record.floor else { return nil }
        if lowering?.entry != entry { lowering = (entry, record.floor) }
        return renewRecord(from: version, at: now)
    }

    /// - Returns: the record for the next entry; nil if it has not changed.
    mutating func raiseFloor(to limit: Timestamp, at now: Instant) -> HoldRecord? {
        renewRecord(from: max(limit, record.floor), at: now)
    }

    private mutating func renewRecord(from floor: Timestamp, at now: Instant) -> HoldRecord? {
        let renewed = held.record(from: floor, at: now)
        defer { record = renewed }
        return renewed == record ? nil : renewed
    }

    mutating func applied() { lowering = nil }

    /// The awaited entry was refused.
    mutating func refused() { record.floor = lowering?.before ?? record.floor }
}
