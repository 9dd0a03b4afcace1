/// The known bugs that only a merge shows, and the worlds in which they do.
package import Base

extension Bug {
    package var isOfMerges: Bool {
        switch self {
        case .node(.frozenRegionServesReads), .node(.laggingStorePlantsSeed),
            .planner(.thawsDuringMerge),
            .planner(.mergeRestartsLog), .planner(.mergeForgetsTime),
            .planner(.mergeForgetsSafePoint), .planner(.removalOvertakesSeed),
            .planner(.seedIsNotFlushed), .planner(.sourcesOutliveMerge),
            .planner(.seedCountsAsCopy), .planner(.mergesDuringRepair),
            .planner(.mergeForgetsChanges):
            true
        default: false
        }
    }

    func optionsOfMerges(seed: UInt64) -> WorldOptions {
        var options = WorldOptions(seed: seed, duration: .seconds(4))
        (options.hasPlacement, options.hasMerges, options.nodes) = (true, true, 4)
        (options.splits, options.versionedSplits) = (SplitShape.countMax, SplitShape.countMax)
        if self == .planner(.mergeForgetsChanges) { options.watchers = 6 }
        return options
    }
}
