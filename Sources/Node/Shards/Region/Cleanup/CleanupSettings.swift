/// The periods and sizes of the cleanup of versions, outcomes and expired values. A simulation sets
/// them smaller than production does.
internal import Base
package import Storage
internal import Transactions

package struct CleanupSettings: Hashable, Sendable {
    /// How long old versions remain readable, unless the cluster has a setting.
    package var historyKept: Duration
    /// Time between two rounds, each of which advances the safe point.
    package var roundPause: Duration
    /// Time until the first round of a leader, and until a failed step is repeated.
    package var firstPause: Duration

    /// How long a version remains readable after each use: a client that pauses for longer than
    /// history is kept can continue its scan.
    package var holdTime: Duration
    /// The age from which on a use no longer holds a version.
    package var holdAgeMax = Duration.milliseconds(Limits.versionHeldMilliseconds)
    /// The number of holds above which two are merged: `2...HoldRecord.countMax`.
    package var holdsMax = HoldRecord.countMax

    /// How long the outcome of a request with an `Idempotency-Key` is kept at least.
    package var outcomeKept = Duration.seconds(Limits.outcomeKeptSeconds)
    /// Time between two passes over outcomes and verdicts.
    package var outcomePause = Limits.outcomeRoundPause

    package var visitsPerStep = Limits.garbageVisitsPerStep
    package var bytesPerEntry = Limits.garbageBytesPerEntry
    /// Memory for the keys that were written between two rounds.
    package var writtenKeys = Limits.writtenGroups
    package var bytesReadPerVersion = Limits.bytesReadPerVersion
    package var postponedMax = Limits.garbagePostponedMax
    /// The size that a region is assumed to have until it is measured.
    package var unmeasuredRegionBytes = 0

    package var expiryPause = Limits.expiryRoundPause
    package var expiriesPerEntry = Limits.expiriesPerEntry

    package init(
        historyKept: Duration = Limits.historyKept, roundPause: Duration = Limits.garbageRoundPause
    ) {
        self.historyKept = historyKept
        self.roundPause = roundPause
        firstPause = min(Limits.firstCleanupPause, roundPause / 4)
        holdTime = historyKept * 2
    }
}

extension Limits {
    /// Time until the first round of a new leader. An election takes longer, so the cleanup
    /// advances at any rate of elections.
    static let firstCleanupPause = Duration.milliseconds(500)
    /// The factor by which the log entries of a long pass grow at most, to 512 KiB. With entries of
    /// one size, clients that send large batches could write versions faster than they are deleted.
    static let garbageEntryGrowth = 16
    /// How long garbage waits at most because it is not worth the reading. A full region then
    /// costs 120 KiB of reads per second.
    static let garbagePostponedMax = Duration.seconds(86_400)
}

extension WallTime {
    func subtracting(_ duration: Duration) -> WallTime {
        let amount = duration.wholeNanoseconds / 1_000_000
        return WallTime(milliseconds: milliseconds - min(milliseconds, amount))
    }

    /// Zero if `earlier` is later.
    func elapsed(since earlier: WallTime) -> Duration {
        .milliseconds(milliseconds - min(milliseconds, earlier.milliseconds))
    }
}
