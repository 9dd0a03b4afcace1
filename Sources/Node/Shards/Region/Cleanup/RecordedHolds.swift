/// How the leader of region 1 passes the versions that clients read to its successors.
///
/// The `HoldRecord` in the log covers every use of a version from its floor on, so reads of recent
/// versions write nothing. Each round of the cleanup raises the floor, and above all versions if
/// nothing was read since the last one. A read below the floor lowers it again, and waits for that
/// entry. History if it did not wait: (1) a page at an old version is returned, (2) the leader
/// fails before the record is committed, (3) the next one removes the version during a pause.
internal import Base
internal import Commands
internal import Storage
internal import Transactions

struct RecordedHolds: Sendable {
    /// The inverse of the share of `holdTime` for the parts of a request: the longest timeout.
    private static let partShare = 2
    /// The same after the last page of a scan, which its client may have to ask for again.
    private static let releasedShare = 20

    private let holdTime: Duration
    private var held: VersionHolds
    private var scans = ScanHolds()
    /// The floor for the uses since the last round, and whether there were any.
    private var round = (floor: Timestamp.newest, hasUses: false)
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

    func oldest(at now: Instant) -> Timestamp? { scans.joined(with: held, at: now).oldest(at: now) }

    /// Whether the record has holds whose remaining time shrinks.
    var isCountingDown: Bool { !record.older.isEmpty }

    /// Whether a new leader would hold anything.
    var isInherited: Bool { isCountingDown || record.floor < .newest }

    /// The entry without which the next leader would not keep every held version.
    var awaitedEntry: UInt64? { lowering?.entry }

    /// - Returns: the record that this entry has to contain, if the last one is not enough.
    mutating func note(_ use: VersionUse, entry: UInt64, at now: Instant) -> HoldRecord? {
        switch use.kind {
        case .named: held.use(use.version, for: holdTime, at: now)
        case .scanBegins, .page: scans.use(use, for: holdTime, overflow: &held, at: now)
        case .part:
            // The version is new, so a round records the hold before it matters.
            held.use(use.version, for: holdTime / Self.partShare, at: now)
            return nil
        case .scanEnds:
            scans.release(use.version, at: now + holdTime / Self.releasedShare)
            return nil
        }
        round.hasUses = true
        guard use.version < record.floor else { return nil }
        if lowering?.entry != entry { lowering = (entry, record.floor) }
        return renewRecord(from: min(use.version, round.floor), at: now)
    }

    /// - Returns: the record for the next entry; nil if it has not changed.
    mutating func raiseFloor(to limit: Timestamp, at now: Instant) -> HoldRecord? {
        defer { round = (limit, false) }
        return renewRecord(from: round.hasUses ? max(limit, record.floor) : .newest, at: now)
    }

    private mutating func renewRecord(from floor: Timestamp, at now: Instant) -> HoldRecord? {
        let renewed = scans.joined(with: held, at: now).record(from: floor, at: now)
        defer { record = renewed }
        return renewed == record ? nil : renewed
    }

    mutating func applied() { lowering = nil }

    /// The awaited entry was refused.
    mutating func refused() { record.floor = lowering?.before ?? record.floor }
}
