/// The progress of a step that has become too long for a short read.
///
/// Another thread of the same store continues it, so that no row is scanned or charged twice. That
/// thread may have a newer view, because the rows at a version never change.
package import Base

// @unchecked Sendable: the evaluation has scratch memory, which the first thread no longer uses.
package final class PausedScan: Hashable, @unchecked Sendable {
    package let evaluation: QueryEvaluation
    package let progress: ScanProgress

    package init(_ evaluation: QueryEvaluation, _ progress: ScanProgress) {
        self.evaluation = evaluation
        self.progress = progress
    }

    package static func == (left: PausedScan, right: PausedScan) -> Bool { left === right }
    package func hash(into hasher: inout Hasher) { hasher.combine(progress.rest) }
}

package struct ScanProgress: Sendable {
    /// The keys that have been neither passed nor skipped.
    package var rest: KeyRange
    /// The index by which keys were skipped, and the rows that were evaluated in vain beside it.
    package var index: String?
    package var excludedCount = 0
    /// The cost of the passed records, which a plain scan would have as well.
    package var sharedCost = 0
    /// The number of passed rows that have a value.
    package var passedRows = 0
    /// All other work, in looks.
    package var extraLooks = 0

    package init(rest: KeyRange) { self.rest = rest }
}
