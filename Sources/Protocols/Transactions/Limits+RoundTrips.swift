/// The limits of the shortcuts that save round trips between stores.
package import Base

extension Limits {
    /// The longest wait for an earlier entry or request, in order to share the next one. That
    /// covers a round trip within a zone, and is short beside one between distant zones.
    package static let batchingWait = Duration.milliseconds(5)
    /// Number of requests for timestamps that one gateway has in flight for its leaders.
    package static let grantsInFlight = 4
    /// How long after a client has needed a timestamp, the next one is prepared for. Regions stay
    /// awake for about as long.
    package static let timestampDemandLasts = Duration.seconds(3)
    /// Number of regions that a page asks at once after its first. Most of that work is wasted if
    /// the second region fills the page.
    package static let regionsScannedAtOnce = 8
    /// Number of regions in which one request reads single keys at the same time.
    package static let regionsReadAtOnce = 64
    /// Bytes of encoded results in one lock, so that those of all parts fit `outcomeBytes`.
    package static let resultBytesPerLock = outcomeBytes / partsPerAsyncCommit / 4 * 3
    /// Number of writes in a group, all of which are decided in one step of the event loop.
    package static let writesPerGroup = 256
    /// Bytes of their changes, after which the other members continue in the next entry.
    package static let bytesPerGroup = 1 << 20
}
