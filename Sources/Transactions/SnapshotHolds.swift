/// The versions that clients read page by page, which keep their history from being collected.
///
/// Each use of a version holds it for twice as long as history is kept, and for a day at most. The
/// leader keeps the holds in memory, and a `HoldRecord` in the log passes them to the next leader.
package import Base
package import Storage

package struct SnapshotHolds: Sendable {
    /// Held versions that are remembered one by one.
    private static let countMax = 4_096

    private var until: [Timestamp: Instant] = [:]
    /// Stands for all others: the oldest of them, until the last of them is over.
    private var others: (oldest: Timestamp, until: Instant)?

    package init() {}

    /// The holds with which a new leader begins.
    /// - Parameter duration: how long one use holds a version.
    package init(inheriting record: HoldRecord, for duration: Duration, at now: Instant) {
        use(record.floor, until: now + duration)
        for hold in record.older { use(hold.version, until: now + hold.remaining) }
    }

    package mutating func use(_ version: Timestamp, until end: Instant) {
        if until[version] != nil || until.count < Self.countMax {
            until[version] = max(until[version] ?? end, end)
        } else if let known = others {
            others = (min(known.oldest, version), max(known.until, end))
        } else {
            others = (version, end)
        }
    }

    /// The oldest version that is held; nil if none is.
    package mutating func oldest(at now: Instant) -> Timestamp? {
        until = until.filter { $0.value > now }
        if let known = others, known.until <= now { others = nil }
        return [until.keys.min(), others?.oldest].compactMap(\.self).min()
    }

    /// A record that covers all current holds, and all later uses of `floor` and newer versions.
    package func record(from floor: Timestamp, at now: Instant) -> HoldRecord {
        var all = until
        if let others { all[others.oldest] = max(all[others.oldest] ?? now, others.until) }
        var record = HoldRecord(floor: floor)
        var covered = now
        // A hold also keeps all newer versions, so these count only if they are held for longer.
        for (version, end) in all.sorted(by: { $0.key < $1.key })
        where version < floor && end > covered {
            covered = end
            if record.older.count < HoldRecord.countMax {
                record.older.append(HoldRecord.Hold(version: version, remaining: end.since(now)))
            } else {
                record.older[HoldRecord.countMax - 1].remaining = end.since(now)
            }
        }
        return record
    }
}

/// The holds that a new leader of region 1 has to assume.
///
/// It contains durations, which each leader counts down on its monotonic clock and records again in
/// every round of the cleanup. So the holds end although leaders change often, and no clock that
/// jumps can end them early.
package struct HoldRecord: Hashable, Sendable {
    package struct Hold: Hashable, Sendable {
        package var version: Timestamp
        package var remaining: Duration
    }

    /// The key in the raw family. Frozen.
    package static let key = SystemSpace.key("holds")
    /// The last of this many holds also stands for all further ones. A record has about 1 KiB then.
    package static let countMax = 64

    /// The leader may hold this version and newer ones at any moment, without another record.
    package var floor: Timestamp
    /// The holds of older versions, the oldest first.
    package var older: [Hold] = []

    package init(floor: Timestamp) { self.floor = floor }

    /// The floor, then the version and the nanoseconds of each hold, in eight bytes each. Frozen.
    package var encoded: Bytes {
        var bytes = Bytes()
        bytes.appendUInt64(floor.rawValue)
        for hold in older {
            bytes.appendUInt64(hold.version.rawValue)
            bytes.appendUInt64(hold.remaining.wholeNanoseconds)
        }
        return SystemSpace.record(bytes)
    }

    /// Without a record, any version may be held.
    /// - Returns: nil if memory does not have the record.
    package init?(_ found: consuming Lookup) throws(StorageError) {
        floor = .zero
        switch consume found {
        case .notCached: return nil
        case .missing: return
        case .found(let record):
            do throws(DecodeError) {
                var cursor = ByteCursor(try SystemSpace.content(of: record))
                floor = Timestamp(rawValue: try cursor.readUInt64())
                while !cursor.isAtEnd {
                    let version = Timestamp(rawValue: try cursor.readUInt64())
                    let remaining = Int64(clamping: try cursor.readUInt64())
                    older.append(Hold(version: version, remaining: .nanoseconds(remaining)))
                }
            } catch {
                throw .corrupt("the record of held versions: \(error)")
            }
        }
    }
}
