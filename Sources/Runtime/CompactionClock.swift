/// The expiry time up to which compactions drop values: those that have expired for every reader,
/// including earlier ones and those of slow replicas.
///
/// It is the earliest recorded time of all regions (`TimeRecord`), because a compaction does not
/// know the region of a value. A local clock could be ahead. Values that other stores still return
/// would then be deleted, and would be missing after this store becomes the leader.
package import Base
internal import Failpoints
package import Injection
internal import Regions
private import Synchronization

package final class CompactionClock: Sendable {
    /// 0 means that the time is unknown, and nothing is dropped.
    private let milliseconds = Atomic<UInt64>(0)

    package init() {}

    /// - Parameter time: nil if the record is not in memory at the moment; the previous value then
    ///   stays valid.
    package func note(_ time: WallTime?) {
        guard let time else { return }
        milliseconds.store(time.milliseconds, ordering: .relaxed)
    }

    package func isGarbage(
        _ failpoints: FailpointRegistry
    ) -> @Sendable (UnsafeRawBufferPointer) -> Bool {
        { [self] value in
            let time = WallTime(milliseconds: milliseconds.load(ordering: .relaxed))
            return RawRecord.isExpired(
                value, at: time.subtracting(seconds: Limits.expiredSecondsKept))
                && failpoints.reached(.compactionExpired) != .kept
        }
    }
}
