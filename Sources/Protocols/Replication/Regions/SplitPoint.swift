/// Finds the key at which a large region is divided into halves of about equal size.
///
/// It bisects the key range with the engine's size estimates, and may wait for the disk.
package import Base
internal import Raw
package import Storage
internal import Transactions

package enum SplitPoint {
    /// Returns a border; nil if the region's keys take at most `limit` bytes, or if
    /// there is only one of them.
    /// - Parameter size: estimates the bytes in a range of stored keys.
    package static func find(
        in region: RegionDescriptor, above limit: UInt64, view: any EngineView,
        size: (KeyRange) throws(StorageError) -> UInt64
    ) throws(StorageError) -> Key? {
        let (start, end) = (RawSpace.key(.least), VersionedSpace.range(.all).end)
        let all = region.range.intersection(KeyRange(start: start, end: end))
        let total = try size(all)
        guard total > limit else { return nil }
        return try Bisection.border(in: all, of: view) { (key) throws(StorageError) in
            try size(KeyRange(start: all.start, end: key)) < total / 2
        }
    }
}
