/// The expiry time up to which compactions may drop values. It follows the recorded time of the
/// regions, as soon as no reader can see an earlier record.
///
/// A compaction filter ignores views. History that this prevents: (1) a view contains the recorded
/// time 10 and a value that expires at 11, (2) the time 12 is recorded, and a compaction drops the
/// value, (3) the view misses a value that has not expired for it.
///
/// The horizon waits instead of keeping a distance, because the recorded time stops shortly after
/// the last expiry. The values within that distance would never be dropped.
package import Base

package struct ExpiryHorizon: Sendable {
    /// Values with this expiry or an earlier one may be dropped.
    package private(set) var time = WallTime(milliseconds: 0)
    /// The next value of `time`, with the engine's sequence number and the time when it was noted.
    private var next: (time: WallTime, sequence: UInt64, since: Instant)?

    package init() {}

    /// - Parameter views: read after `recorded`, so that their newest state contains that record.
    package mutating func advance(to recorded: WallTime, _ views: OpenViews, at now: Instant) {
        if let next {
            let kept = Duration.seconds(Int64(Limits.expiredSecondsKept))
            guard views.allContain(next.sequence), next.since + kept <= now else { return }
            time = next.time
        }
        next = (recorded, views.newestSequence, now)
    }
}

/// The states of the data that readers can see, as sequence numbers of the engine's writes.
package struct OpenViews: Sendable {
    package var newestSequence: UInt64
    /// Nil while no view is open.
    package var oldestSequence: UInt64?

    package init(newestSequence: UInt64, oldestSequence: UInt64? = nil) {
        self.newestSequence = newestSequence
        self.oldestSequence = oldestSequence
    }

    /// Whether every view contains all writes up to `sequence`.
    func allContain(_ sequence: UInt64) -> Bool { oldestSequence ?? .max >= sequence }
}
