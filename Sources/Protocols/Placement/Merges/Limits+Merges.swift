/// The limits of merges. Periods are counted in report pauses, like those of placement.
package import Base

extension Limits {
    /// The stored keys and values of all regions of one merge. They are one entry of region 1.
    package static let mergeBytes = 1 << 20
    /// The key locks that one region passes on to a merge, beside `mergeBytes`: two transactions
    /// with the most locks and short keys.
    package static let lockBytesPerSource = 1 << 20
    /// The stored key locks of all regions of one merge, which an event loop joins in one turn. Two
    /// regions always fit.
    package static let lockBytesPerMerge = 2 * (lockBytesPerSource + keyBytes)
    /// Regions in one merge. A store destroys its old replicas one by one, while requests wait.
    package static let regionsPerMerge = 8
    /// Merged regions that have no leader yet. Further merges wait, so region 1 stays small.
    package static let seedsWaiting = 4
    /// How long a merge waits for its regions in each step: less than requests wait for a leader.
    package static let pausesPerMergeStep = 2
    /// How long a store keeps a seed that it cannot plant yet. The director repeats it earlier.
    package static let pausesPerSeed = 10
    /// Regions that have refused a merge and are not asked again for a while.
    package static let refusalsRemembered = 65_536
    /// The regions that splits have to make by themselves until a cluster becomes active in order
    /// to merge. Fewer cost nothing, even if all are empty.
    package static let regionsBeforeMerging = 32
    /// The values of `PlacementSettings.mergeAfterSeconds`: up to a year.
    package static let mergeAfterSeconds: ClosedRange<UInt64> = 1...31_536_000
}
