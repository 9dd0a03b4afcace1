/// The limits of placement. Periods are counted in report pauses (`PlacementOptions`), which last a
/// second in production.

package import Base

extension Limits {
    // MARK: Messages

    /// Changed regions in one report. With the longest keys it has about 2 MiB.
    package static let regionsPerReport = 256
    /// Local replicas in one report. A full store names all of them in about four minutes.
    package static let replicasPerReport = 64
    /// Locations in the reply to one lookup, so that a scan does not ask for each region.
    package static let regionsPerLookup = 16
    /// Regions in one answer to `AdminRequest.regions`.
    package static let regionsPerListing = 1_000
    /// Other stores whose numbers of leaders one reply contains.
    package static let leaderCountsPerReply = 32
    /// Moves in one overview.
    package static let movesPerOverview = 1_000

    // MARK: Settings

    /// Voters of a region. More of them slow down every write for little safety.
    package static let replicasMax = 7
    /// Labels of a store, and entries of `PlacementSettings.spreadBy`.
    package static let labelsPerStore = 8
    /// The length of a label's name, and of its value, as in Kubernetes.
    package static let labelBytes = 63
    /// Stores of a cluster. Every store keeps a record of each.
    package static let storesMax = 2_048
    /// Stores of an active cluster that have got a number and have not reported yet.
    package static let storesJoiningActive = 64
    /// The values of `PlacementSettings.replaceAfterSeconds`: from one restart to a year.
    package static let replaceAfterSeconds: ClosedRange<UInt64> = 5...31_536_000
    /// The values of `PlacementSettings.moveBytesPerSecond`. Below them a region takes hours.
    package static let moveBytesPerSecond: ClosedRange<UInt64> = (64 << 10)...(1 << 40)
}
