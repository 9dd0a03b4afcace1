/// The limits of regions, their splits and the placement of their leaders.
extension Limits {
    /// Regions of one store above which splits are refused, because each region costs memory and
    /// time at every start.
    package static let regionsPerStore = 16_384
    /// Replicas of one core above which messages for unknown regions are dropped. Stores split
    /// concurrently, so they can exceed `regionsPerStore` a little.
    package static let replicasPerCore = 2 * regionsPerStore
    /// The regions of a store share the log that is kept for lagging followers, in at most this
    /// many parts. With a smaller part, a short absence would cost a snapshot of a busy region.
    package static let logSharesMax = 32
    /// The size at which a region splits. Writes of different regions share no log entry, and a
    /// transaction across them costs four times as much. A snapshot of it takes some minutes.
    package static let regionBytes: UInt64 = 10 << 30
    /// On small disks it is less, so that this many regions fit on the smallest store.
    package static let regionsPerCapacity: UInt64 = 8
    /// The size up to which neither a small disk nor a failed snapshot splits a region.
    package static let regionBytesMin: UInt64 = 1 << 30

    /// The size above which a region splits without `--region-size`.
    /// - Parameter leastCapacity: that of the smallest store; 0 if it is unknown.
    package static func regionBytes(leastCapacity: UInt64) -> UInt64 {
        guard leastCapacity > 0 else { return regionBytes }
        return min(max(leastCapacity / regionsPerCapacity, regionBytesMin), regionBytes)
    }

    /// Descriptors in one refusal of a stale route, which keeps the reply small.
    package static let regionsPerRefusal = 16
    /// Regions whose deadlines are handled in one turn: about a millisecond of work.
    package static let regionDeadlinesPerTurn = 256
    /// Regions in one portion of a sweep. A portion may wake all of them.
    package static let regionsPerPortion = 64
    /// The pause between two portions, in which woken regions can hold their elections.
    package static let regionPortionPause = Duration.milliseconds(10)
    /// Regions of a store that may hold an election at the same time. Their messages and syncs take
    /// a fraction of the heartbeat interval for which a first campaign waits.
    package static let campaignsPerStore = 64
    /// The least share of a core, so that its elections still share syncs.
    package static let campaignsPerCoreMin = 4
    /// How long a region that finds no leader keeps others from campaigning: several attempts.
    package static let campaignTurn = Duration.seconds(1)
    /// Regions of a store above which they sleep as soon as they can. The heartbeats of this many
    /// regions take a few percent of a core.
    package static let regionsUncrowded = 256
    /// How long a region that was woken for a change does not sleep early: longer than a sweep of
    /// `regionsPerStore` regions and the pause after it.
    package static let awakeForChange = Duration.seconds(5)
    /// The pause between two sweeps, which is how late a leader notices an imbalance.
    package static let regionSweepPause = Duration.seconds(1)
    /// The same while a drain, a removal or a split waits: a fraction of a heartbeat interval.
    package static let regionSweepPauseBusy = Duration.milliseconds(50)
    /// How long a split waits for a region id before it asks again: many round trips and syncs.
    package static let regionIDRetry = Duration.milliseconds(500)
    /// Requests for region ids that wait for the log; further ones are dropped and repeated.
    package static let regionIDsWaiting = 256
    /// How long a drain waits for the next region to move: longer than one failed transfer.
    package static let drainStall = Duration.milliseconds(1_500)
    /// How long the request to remove a store waits for all regions. It blocks other changes of
    /// the stores meanwhile. The removal itself continues afterwards.
    package static let removalWait = Duration.seconds(30)
    /// How long a replica leads before it is moved for balance, so that leaders do not oscillate.
    package static let leaderTenure = Duration.seconds(30)
    /// Leaders that one portion of a sweep moves for balance. Other stores may choose the same
    /// target at the same time, so large steps would overshoot.
    package static let leadersMovedPerPortion = 2
    /// The inverse of the share by which a store may lead more regions than another one.
    package static let leaderImbalanceShare = 20
    /// The period over which the load of a region is measured, long enough to ignore bursts.
    package static let loadWindow = Duration.seconds(10)
    /// Commands per second below which a store is not worth relieving: a fraction of one core.
    package static let busyStoreLoad: UInt64 = 5_000
    /// The inverse of the share of `busyStoreLoad` below which a region's load is ignored.
    package static let busyRegionShare: UInt64 = 10
    /// The percent of a processor above which an event loop is worth a split, and below which one
    /// has time for half of that work.
    package static let busyLoopPercent = 70
    package static let calmLoopPercent = 40
    /// The percent of the writes that may cross a new border. They add a sixth to the work.
    package static let crossingWritesPercent = 5
    /// The writes in one request from which it counts as a part of an import, which will end.
    package static let bulkWrites = 32
    /// The change of a core's unapplied bytes that it reports to the other cores. Small writes
    /// cause no messages, and 64 cores together misjudge the limits by at most 16 MiB.
    package static let usageStepBytes = 256 << 10
    /// The data of other stores after which all cores have to confirm that they keep up. It takes
    /// milliseconds to arrive, so a confirmation is back before the next one is due.
    package static let peerBytesUnconfirmed = 8 << 20
    /// Cores of a store that asks for a region id, which limits how many ids one split skips.
    package static let coresPerStore = 1_024
    /// How many times less often a region without expiring values records its time than a region
    /// with such values. The record only lets compactions free the space of other regions.
    package static let idleTimeRecordFactor = 10
}
