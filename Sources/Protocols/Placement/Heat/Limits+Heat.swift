/// The limits of balancing by load. Its unit is *work*: what one read per second costs a leader.

package import Base

extension Limits {
    /// The work of a write on every replica, and once more on the leader: a log entry, a share of
    /// a sync, and its application.
    package static let workPerWrite = 3
    /// The work below which a store is not worth relieving: some percent of a core.
    package static let busyStoreWork = 1_000
    /// The work, in percent of the mean, above which a store is hot, and at which it ceases to be.
    package static let hotPercent = 120
    package static let cooledPercent = 110
    /// The work that a store may have to take some from another, in percent of the other's.
    package static let coolerPercent = 85
    /// The inverse of the share of a store's work that is worth a transfer or a copy.
    package static let reliefWorkShare = 200
    /// The same for a transfer after which balancing by number waits for new figures.
    package static let noticeableWorkShare = 64

    /// The regions that one `HeatReport` names. It has only sums of the others.
    package static let busyRegionsPerReport = 32
    /// The hot stores that get relief in one round.
    package static let hotStoresPerRound = 16
    /// The changes of leaders that the planner remembers besides its own. Each round visits them.
    package static let departuresRemembered = 16_384

    /// The period of `HeatReport`s and of the planner's rounds: half a `loadWindow`.
    package static let pausesPerHeatRound = 5
    /// How long a store is hot before its leaders move, and before its replicas do.
    package static let pausesUntilTransfer = 30
    package static let pausesUntilHeatMove = 60
    /// How long a load counts without a report. A new leader needs a `loadWindow` to measure it.
    package static let pausesOfHeat = 30
    /// How long the order of a transfer is repeated: longer than a `leaderTenure`.
    package static let pausesPerTransfer = 45
}
