/// Decides when a slow or full disk, or a stop of the writes, becomes an event. A condition that
/// lasts, or comes and goes, causes few of them.
package import Base

package struct DiskEvents: Sendable {
    package enum Change: Hashable, Sendable {
        case full, freed
        /// The slow syncs since the last such event.
        case slow(syncs: UInt64)
        case writesStopped, writesResumed
    }

    /// A bound of the histogram, just below the default threshold of slow requests.
    package static let slowMilliseconds: UInt64 = 250
    /// A write of the data that has waited this long is reported. One that only waits for a flush
    /// needs less, and the default timeout of a request is longer.
    package static let stopNotice = Duration.seconds(5)
    /// How long the disk must have had space before it counts as freed.
    private static let calm = Duration.seconds(5)

    private var lastFullAt: Instant?
    private var areWritesStopped = false
    private var slowSyncs: UInt64 = 0
    private var slowDueAt = Instant.origin

    package init() {}

    package mutating func observe(isFull: Bool, syncs: Histogram, at now: Instant) -> [Change] {
        var changes: [Change] = []
        if isFull {
            if lastFullAt == nil { changes.append(.full) }
            lastFullAt = now
        } else if let last = lastFullAt, now >= last + Self.calm {
            lastFullAt = nil
            changes.append(.freed)
        }
        let fast = syncs.kind.bounds.count { $0 <= Self.slowMilliseconds * 1_000_000 }
        let slow = syncs.counts.dropFirst(fast).reduce(0, +)
        if slow > slowSyncs, now >= slowDueAt {
            changes.append(.slow(syncs: slow - slowSyncs))
            (slowSyncs, slowDueAt) = (slow, now + .seconds(60))
        }
        return changes
    }

    /// - Parameter waited: for how long the current write of the data has waited.
    package mutating func observe(waited: Duration) -> Change? {
        guard areWritesStopped != (waited >= Self.stopNotice) else { return nil }
        areWritesStopped.toggle()
        return areWritesStopped ? .writesStopped : .writesResumed
    }
}
