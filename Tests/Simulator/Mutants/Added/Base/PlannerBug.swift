/// The known bugs of the planner and of merges.
package enum PlannerBug: CaseIterable, Sendable {
    /// Removes a replica of a region whose child has not reported.
    case ignoresRemainders
    /// Lets a region split whose last split is not in the map.
    case splitsUnreported
    /// Lets a late report replace a newer record of the map.
    case acceptsStaleReports
    /// Leaves a learner alone that an earlier planner has added.
    case forgetsLearners
    /// Moves replicas to a store without regard to its free space.
    case overfillsStores
    /// Counts the absence of a store from before the planner's election.
    case countsAbsenceEarly
    /// Repairs although a large part of the cluster is absent.
    case repairsEverything
    /// Promotes a learner on a store that is leaving.
    case promotesOnLeavingStores
    /// Completes the removal of a store that records of the map still name.
    case removesStoresEarly
    /// Thaws a region although its merge may still commit.
    case thawsDuringMerge
    /// Begins the log of a merged region at a low index.
    case mergeRestartsLog
    /// Gives a merged region no recorded time.
    case mergeForgetsTime
    /// Gives a merged region no safe point.
    case mergeForgetsSafePoint
    /// Tells a store that a source is removed, although that store has yet to plant the seed.
    case removalOvertakesSeed
    /// Ends the logs of the sources before the merged region is on disk.
    case seedIsNotFlushed
    /// Does not mark the sources in the write that gives their keys away.
    case sourcesOutliveMerge
    /// Lets a recovery take the part of a seed without keys for a copy.
    case seedCountsAsCopy
    /// Merges regions by itself while a store is absent.
    case mergesDuringRepair
    /// Lets a merged region trust its empty index of changes.
    case mergeForgetsChanges
}
