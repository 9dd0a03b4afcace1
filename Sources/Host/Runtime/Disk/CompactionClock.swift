/// The expiry time up to which compactions drop values: those that have expired for every reader,
/// including earlier ones and those of slow replicas.
///
/// It is the earliest recorded time of all regions (`TimeRecord`), because a compaction does not
/// know the region of a value. A local clock could be ahead. Values that other stores still return
/// would then be deleted, and would be missing after this store becomes the leader.
package import Base
internal import Failpoints
package import Injection
internal import Raw
package import Storage
private import Synchronization

package final class CompactionClock: Sendable {
    /// In milliseconds. 0 means that the time is unknown, and nothing is dropped.
    private let recorded = Atomic<UInt64>(0)
    private let horizon = Mutex(ExpiryHorizon())
    /// The time of `horizon`, which compactions read for every value.
    private let horizonMilliseconds = Atomic<UInt64>(0)

    package init() {}

    /// - Parameter time: nil if the record is not in memory at the moment; the previous value then
    ///   stays valid.
    package func note(_ time: WallTime?) {
        guard let time else { return }
        recorded.store(time.milliseconds, ordering: .releasing)
    }

    /// Drops nothing until the next time is noted and has passed the horizon again. A compaction
    /// that is running needs no care: its tables were chosen before the arriving region's.
    package func suspend() {
        horizon.withLock { horizon in
            horizon = ExpiryHorizon()
            recorded.store(0, ordering: .releasing)
            horizonMilliseconds.store(0, ordering: .relaxed)
        }
    }

    /// Lets compactions follow the recorded time, as far as `ExpiryHorizon` allows.
    package func advance(at now: Instant, _ views: () -> OpenViews) {
        let time = WallTime(milliseconds: recorded.load(ordering: .acquiring))
        let views = views()
        horizon.withLock { horizon in
            // A suspension since the first read must not be undone.
            let latest = WallTime(milliseconds: recorded.load(ordering: .acquiring))
            horizon.advance(to: min(time, latest), views, at: now)
            horizonMilliseconds.store(horizon.time.milliseconds, ordering: .relaxed)
        }
    }

    /// Compactions drop values with this expiry or an earlier one.
    var expired: WallTime {
        let settled = horizonMilliseconds.load(ordering: .relaxed)
        return WallTime(milliseconds: min(settled, recorded.load(ordering: .relaxed)))
    }

    package func isGarbage(
        _ failpoints: FailpointRegistry
    ) -> @Sendable (UnsafeRawBufferPointer) -> Bool {
        { [self] value in
            RawRecord.isExpired(value, at: expired)
                && failpoints.reached(.compactionExpired) != .kept
        }
    }
}
