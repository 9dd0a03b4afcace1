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

    // MARK: Periods

    /// The silence after which a store is down: several lost reports.
    package static let pausesUntilDown = 5
    /// The silence that a planner records for its successors: more than one lost report.
    package static let pausesUntilRecorded = 3
    /// How often an absence is recorded again until the store is dead. Each record is sent to all
    /// stores.
    package static let recordsPerAbsence = 10
    /// How long a store that was down is no target, because it may fail again.
    package static let pausesAfterReturn = 60
    /// How long a join waits for the former store at its address, whose disk may be mounted late.
    package static let pausesUntilLost = 15
    /// How long a move waits for a change of members, or for a target that is absent.
    package static let pausesPerMoveStep = 30
    /// How long a move waits for its learner, beyond the time that the copy should take.
    package static let pausesPerCopy = 600
    /// How long balancing does not undo a move.
    package static let pausesAfterMove = 600

    // MARK: The planner

    /// Planned moves into one store, and out of it. As many again may be requested by hand.
    package static let movesPerStore = 2
    /// Voters of region 1 in a cluster with at least as many stores.
    package static let systemVoters = 5
    /// The part of its capacity up to which a move may fill a store, and a repair.
    package static let fillPercent: UInt64 = 80
    package static let repairFillPercent: UInt64 = 90
    /// How far a store may be from its share of the data before regions move for balance.
    package static let imbalancePercent: UInt64 = 5
    /// The bytes that a region counts at least, so that small regions are balanced by their number.
    package static let regionWeightMin: UInt64 = 1 << 20
    /// Records of the map that one step loads or examines: a millisecond or two of work.
    package static let recordsPerStep = 512
    /// Stores that the searches for targets compare in one step: about as much work.
    package static let candidatesPerStep = 65_536
    /// Moves that one step begins or repeats, and records that it writes: about as much work.
    package static let changesPerStep = 128
    /// Finished moves that the planner remembers in order not to undo them.
    package static let movesRemembered = 65_536

    // MARK: Queues of the director

    /// Reported regions that wait for the log. Further ones are refused, and reported again.
    package static let regionsUnrecorded = 16 * regionsPerReport
    /// The size of a write of the map above which it takes no further record.
    package static let mapWriteBytes = 256 << 10
    /// Answers that wait for the log. Further ones are dropped, and their requests repeated.
    package static let answersHeld = 256
    /// Stores that are sent the cluster state at one time without having asked for it.
    package static let statePushes = 16
}
