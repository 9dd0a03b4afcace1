/// The periods in which this cluster has issued no version: the time before it began or was
/// recovered, and that between two leaders of region 1.
///
/// A version from such a period belongs to another history. History without the record:
/// (1) a disk snapshot is taken, (2) a key changes, and a backup has it, (3) the snapshot returns,
/// (4) the next incremental backup calls the key unchanged, and the chain restores a wrong value.
package import Base
package import Storage

package struct VersionPauses: Hashable, Sendable {
    /// The key in the raw family. Frozen.
    package static let key = SystemSpace.key("pauses")
    /// Elections between two backups: 4 KiB. Everything before them counts as a pause.
    private static let countMax = 256
    /// The millisecond at which the first pause begins. Version 0 is in none: it asks for
    /// everything.
    private static let earliest: UInt64 = 1

    /// The milliseconds of each beginning and end, in ascending order.
    package var bounds: [UInt64] = []

    package init() {}

    /// The pauses of a cluster that begins at this time.
    package init(before beginning: WallTime) {
        if beginning.milliseconds > Self.earliest {
            bounds = [Self.earliest, beginning.milliseconds]
        }
    }

    package mutating func add(_ pause: Range<WallTime>) {
        bounds += [pause.lowerBound.milliseconds, pause.upperBound.milliseconds]
        if bounds.count > 2 * Self.countMax { bounds.replaceSubrange(0..<3, with: [Self.earliest]) }
    }

    /// The pauses that end after this version.
    package func after(_ version: Timestamp) -> VersionPauses {
        var later = VersionPauses()
        later.bounds = Array(bounds[(countOfBounds(upTo: version) / 2 * 2)...])
        return later
    }

    /// Where this cluster's history goes on, if the version is of another one; otherwise nil.
    ///
    /// Clients get three kinds of versions that were never issued, and so may lie in a pause: the
    /// safe point, the version for a time, and the predecessor of the first commit after the pause.
    package func end(ofForeign version: Timestamp, safePoint: Timestamp) -> Timestamp? {
        guard contains(version), contains(version.successor), version != safePoint,
            version != Self.mark(of: version.wall),
            let end = bounds.dropFirst(countOfBounds(upTo: version)).first
        else { return nil }
        return Timestamp(WallTime(milliseconds: end))
    }

    /// The millisecond at which the last pause before this version ends, or 0. Two copies of a
    /// cluster differ in it. The predecessor of the first version after a pause counts as after it.
    package func era(of version: Timestamp) -> UInt64 {
        bounds[..<(countOfBounds(upTo: version.successor) / 2 * 2)].last ?? 0
    }

    /// The version for a time that a client has named. All versions of a pause have the same state,
    /// so there it is one that no cluster issues. History otherwise: (1) a cluster is a minute old,
    /// (2) a watch of the last five minutes is refused.
    package func marking(_ version: Timestamp) -> Timestamp {
        contains(version) ? Self.mark(of: version.wall) : version
    }

    /// The last version of a millisecond cannot be the mark, because a new leader begins at one.
    private static func mark(of time: WallTime) -> Timestamp {
        Timestamp.last(of: time).predecessor
    }

    private func contains(_ version: Timestamp) -> Bool {
        !countOfBounds(upTo: version).isMultiple(of: 2)
    }

    private func countOfBounds(upTo version: Timestamp) -> Int {
        bounds.partitionPoint { $0 <= version.wall.milliseconds }
    }

    /// Eight bytes for each bound. Frozen.
    package var encoded: Bytes {
        SystemSpace.record(bounds.reduce(into: Bytes()) { $0.appendUInt64($1) })
    }

    /// Returns nil if memory does not have the record.
    package init?(_ found: consuming Lookup) throws(StorageError) {
        switch consume found {
        case .notCached: return nil
        case .missing: return
        case .found(let record):
            do throws(DecodeError) {
                var cursor = ByteCursor(try SystemSpace.content(of: record))
                while !cursor.isAtEnd { bounds.append(try cursor.readUInt64()) }
            } catch {
                throw .corrupt("the record of the pauses between versions: \(error)")
            }
        }
    }
}
