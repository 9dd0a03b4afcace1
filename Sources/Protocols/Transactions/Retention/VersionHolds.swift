/// The versions that clients read, which keep their history from being collected.
///
/// Each use of a version holds it for a while, and all newer versions with it. So a newer version
/// needs its own hold only if that ends later, and the holds are sorted by version and by end. The
/// leader keeps them in memory, and a `HoldRecord` in the log passes them to the next leader.
package import Base
package import Storage

package struct VersionHolds: Sendable {
    private struct Hold: Sendable {
        var version: Timestamp
        var end: Instant
    }

    private var holds: [Hold] = []
    private let countMax: Int

    package init(countMax: Int = HoldRecord.countMax) {
        invariant(2...HoldRecord.countMax ~= countMax, "a record has room for all holds")
        self.countMax = countMax
    }

    /// Adopts the holds with which a new leader begins.
    /// - Parameter duration: how long one use holds a version.
    package mutating func inherit(_ record: HoldRecord, for duration: Duration, at now: Instant) {
        for hold in record.older { use(hold.version, for: hold.remaining, at: now) }
        if record.floor < .newest { use(record.floor, for: duration, at: now) }
    }

    package mutating func use(_ version: Timestamp, for duration: Duration, at now: Instant) {
        let end = now + duration
        guard !holds.contains(where: { $0.version <= version && $0.end >= end }) else { return }
        holds.removeAll { $0.end <= now || $0.version >= version && $0.end <= end }
        let place = holds.firstIndex { $0.version > version } ?? holds.count
        holds.insert(Hold(version: version, end: end), at: place)
        if holds.count > countMax { mergeNeighbours() }
    }

    /// Lets one hold end with the next one, where that prolongs the least: with 64 holds, by a
    /// thirtieth of their duration at most.
    ///
    /// A hold stands for all uses that end after its predecessor, so earlier merges count too. The
    /// first hold has no predecessor, and never changes. History that this prevents: (1) clients
    /// read at ever newer versions, (2) each one prolongs the same hold, (3) that hold never ends.
    private mutating func mergeNeighbours() {
        func span(_ place: Int) -> UInt64 {
            holds[place + 1].end.nanoseconds - holds[place - 1].end.nanoseconds
        }
        guard let place = (1..<holds.count - 1).min(by: { span($0) < span($1) }) else { return }
        let merged = holds.remove(at: place + 1)
        holds[place].end = merged.end
    }

    /// The oldest version that is held; nil if none is.
    package func oldest(at now: Instant) -> Timestamp? { holds.first { $0.end > now }?.version }

    /// A record that covers all current holds, and all later uses of `floor` and newer versions.
    package func record(from floor: Timestamp, at now: Instant) -> HoldRecord {
        var record = HoldRecord(floor: floor)
        record.older = holds.filter { $0.version < floor && $0.end > now }
            .map { HoldRecord.Hold(version: $0.version, remaining: $0.end.since(now)) }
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
    /// The most holds of a leader. A record has about 1 KiB then.
    package static let countMax = 64

    /// The leader may hold this version and newer ones at any moment, without another record.
    /// It is `newest` while no client reads.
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
