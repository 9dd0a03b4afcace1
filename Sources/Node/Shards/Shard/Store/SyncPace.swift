/// Decides when the disk of a store's log counts as slow, from how long its syncs take.
///
/// A sync counts as slow once for every `Limits.slowSync` that it takes. Several slow syncs in a
/// row mark the disk as slow. Only a long period without any clears the mark, so that bursts do not
/// make it flap.
///
/// Each check counts at most one slow sync, so a paused process does not look like a slow disk.
package import Base
package import Raft

package struct SyncPace: Hashable, Sendable {
    private var handedOver = DurabilityToken(number: 0)
    /// When the current sync began or was last counted.
    private var since: Instant?
    /// A write that waits for a snapshot to be installed. Syncs are not timed until it ends.
    private var snapshot: DurabilityToken?
    private var slowCount = 0
    private var slowAt = Instant.origin
    /// Since when the disk is slow; nil: it is not.
    package private(set) var slowSince: Instant?

    /// How often the current sync has been counted.
    private var overdueCount = 0
    /// Whether the sync with which the host tests an idle disk does not end.
    var isProbeHung = false

    package init() {}

    /// Whether the current sync does not end.
    package var isHung: Bool { isProbeHung || overdueCount >= Limits.slowSyncsOfHungDisk }

    /// Whether every write that `began` has ended.
    var isIdle: Bool { since == nil && snapshot == nil }

    package mutating func began(_ write: LogWrite, at now: Instant) {
        handedOver = write.token
        if write.snapshot != nil { snapshot = write.token }
        since = snapshot == nil ? since ?? now : nil
    }

    package mutating func ended(_ token: DurabilityToken, at now: Instant) {
        look(at: now)
        overdueCount = 0
        if let snapshot, snapshot <= token { self.snapshot = nil }
        since = token < handedOver && snapshot == nil ? now : nil
    }

    package mutating func look(at now: Instant) {
        if let since, now >= since + Limits.slowSync {
            let isNext = slowCount > 0 && now < slowAt + Limits.slowSyncsApart
            slowCount = isNext ? slowCount + 1 : 1
            slowAt = now
            overdueCount += 1
            self.since = now
            if slowCount >= Limits.slowSyncsOfSlowDisk { slowSince = slowSince ?? now }
        }
        if slowSince != nil, now >= slowAt + Limits.slowDiskHold { slowSince = nil }
    }
}
