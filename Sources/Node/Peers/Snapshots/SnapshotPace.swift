/// Limits the total rate at which a store sends snapshots: the next chunk is sent when the previous
/// one would be complete at that rate.
///
/// The rest of the disk and network bandwidth remains for requests.
package import Base

package struct SnapshotPace: Sendable {
    /// A new rate applies from the next chunk on.
    package var bytesPerSecond = Limits.snapshotBytesPerSecond
    private var mayGoAt = Instant.origin

    package init() {}

    /// Returns the time at which a chunk of this size may be sent.
    package mutating func take(_ byteCount: Int, at now: Instant) -> Instant {
        let start = max(now, mayGoAt)
        let nanoseconds = UInt64(byteCount) * 1_000_000_000 / max(1, bytesPerSecond)
        mayGoAt = start + .nanoseconds(Int64(nanoseconds))
        return start
    }
}
