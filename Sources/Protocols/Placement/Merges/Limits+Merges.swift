/// The limits of merges. Periods are counted in report pauses, like those of placement.
package import Base

extension Limits {
    /// The thousandths of an event loop that regions may need together if they merge by themselves.
    /// It is far below `busyLoopPercent`, so that the result does not split again.
    package static let mergeLoadPermille = 10 * calmLoopPercent
    /// The key locks that one region passes on to a merge: two transactions with the most locks
    /// and short keys.
    package static let lockBytesPerSource = 1 << 20
    /// The stored key locks of all regions of one merge, which its first leader has to load. Two
    /// regions always fit.
    package static let lockBytesPerMerge = 2 * (lockBytesPerSource + keyBytes)
    /// Regions in one merge. They drain one by one, while requests wait.
    package static let regionsPerMerge = 8
    /// Merged regions that some store has yet to plant. Further merges wait.
    package static let seedsWaiting = 4
    /// How long a merge waits for its regions in each step: less than requests wait for a leader.
    package static let pausesPerMergeStep = 2
    /// How long a store keeps a seed that it cannot plant yet. The director repeats it earlier.
    package static let pausesPerSeed = 10
    /// Regions that have refused a merge and are not asked again for a while.
    package static let refusalsRemembered = 65_536
    /// The automatic borders at which a cluster becomes active in order to merge, even if it is
    /// never calm.
    package static let regionsBeforeMerging = 32
    /// The values of `PlacementSettings.mergeAfterSeconds`: up to a year.
    package static let mergeAfterSeconds: ClosedRange<UInt64> = 1...31_536_000
}
