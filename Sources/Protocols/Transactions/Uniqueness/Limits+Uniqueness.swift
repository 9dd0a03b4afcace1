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
    /// The bytes of the holders that stay in one report. Any one of them fails the attempt, and the
    /// next attempt learns of the others.
    static let holderBytesPerProbe = 4 * bytesPerProbe
    /// The claims from which on a probe walks through a section. Fewer are sought one by one,
    /// because a walk also passes the tombstones between them.
    static let claimsWalked = 64
    /// The entries that such a walk passes before it seeks, which costs about as much.
    static let entriesBeforeSeek = 4
    /// The writes of a batch that commit in one transaction, and the bytes of their keys and
    /// values. That is one part, so their locks last about as long as those of a single write.
    package static let jointWrites = keysPerPart
    package static let jointBytes = bytesPerPart
    /// The bytes that an undo may write together with the holders of its values: as many as the
    /// largest other transaction, which a watch can still pass.
    package static let widenedUndoBytes = 64 << 20
    /// The bytes of the blocks that a restore keeps in memory, to load them again after the last
    /// one. With more, the file has to be sent again.
    package static let postponedBlockBytes = 16 << 20
    /// The keys that a violated index names, which are enough to see what is wrong.
    package static let violationsListed = 10
}
