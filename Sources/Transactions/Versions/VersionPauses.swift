/// The periods between two leaders of region 1, in which this cluster has issued no version.
///
/// A version from such a period belongs to a history that was undone. History without the record:
/// (1) a disk snapshot is taken, (2) a key changes, and a backup has it, (3) the snapshot returns,
/// (4) the next incremental backup calls the key unchanged, and the chain restores a wrong value.
package import Base
package import Storage

package struct VersionPauses: Hashable, Sendable {
    /// The key in the raw family. Frozen.
    package static let key = SystemSpace.key("pauses")
    /// Elections between two backups: 4 KiB. Everything before them counts as a pause.
    private static let countMax = 256

    /// The milliseconds of each beginning and end, in ascending order.
    package var bounds: [UInt64] = []

    package init() {}

    package mutating func add(_ pause: Range<WallTime>) {
        bounds += [pause.lowerBound.milliseconds, pause.upperBound.milliseconds]
        // Version 0 stays a legal base: it means that every value is saved.
        if bounds.count > 2 * Self.countMax { bounds.replaceSubrange(0..<3, with: [1]) }
    }

    package func contains(_ version: Timestamp) -> Bool {
        !bounds.count { $0 <= version.wall.milliseconds }.isMultiple(of: 2)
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
