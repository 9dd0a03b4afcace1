/// What an index may cost a query. The unit of *cost* is one record that an iterator passes.
package import Base

extension Limits {
    /// The cost of a seek or a point read.
    static let costPerSeek = visitsPerLook
    /// Bytes of a value that add one unit to its cost.
    static let bytesPerCost = 4 << 10
    /// The cost that a step may spend on an index before its scan begins: that of a request.
    static let indexAllowance = looksUncharged * visitsPerLook
    /// Rows of a sorted result whose point reads are allowed besides: those of a usual page.
    static let allowedSortedRows = 100
    /// How far the scan advances for each further unit. Both together cost at most one and a half
    /// scans, which leaves room for seeks that are slower than assumed.
    static let scanPerIndexCost = 2
    /// How many ordinary steps the scan of sorted rows or groups may last beside an index. The
    /// index loses its progress when that scan pauses.
    static let stepsBesideIndex = 4
    /// Bytes of the keys that a step remembers from an index.
    static let candidateBytes = 4 << 20

    /// The work of a step among the short reads, and the cost of its scan. A longer one begins
    /// again on a thread for queries, so both are small.
    package static let looksOfShortQueryStep = 512
    static let scanOfShortQueryStep = 512
}
