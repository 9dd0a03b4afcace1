/// The bounds of unique indexes.
package import Base

extension Limits {
    /// The bytes of cells and keys in one probe or one page of cells. That is a few thousand seeks,
    /// and a small part of the queue of a store.
    package static let bytesPerProbe = 64 << 10
    /// The probes that one commit has in flight, so that a usual prefix costs one round trip.
    package static let probesInFlight = 32
    /// The pause before a probe is repeated. It doubles, and begins near the time of one sync.
    package static let firstProbePause = Duration.milliseconds(1)
    /// How often that pause doubles: up to a quarter of a second.
    package static let probePauseDoublings = 8
    /// A loser that has given way repeatedly pauses for at least this many times the duration of
    /// its probes, which is about what the winner needs for its remaining steps.
    package static let roundsPerPause = 4
    /// How long an attempt waits for a rival that still prewrites, in addition to the time that its
    /// own prewrites took. The rival may be waiting for a lock of the attempt, and only this limit
    /// ends such a cycle.
    package static let probePatience = Duration.milliseconds(500)
    /// A large transaction claims cells anew if they expire within this time, which is longer
    /// than its commit.
    package static let earlyClaimSeconds: UInt64 = 60
    /// A batch commits this many claims strictly one after the other. With more, it commits up to
    /// as many side by side, or thousands of them would not end within its timeout.
    package static let claimsInOrder = 32
    /// The keys that a violated index names, which are enough to see what is wrong.
    package static let violationsListed = 10
}
