/// What an index may cost a query. The unit of *cost* is one record that an iterator passes.
internal import Base
internal import Storage

extension Limits {
    /// The cost of a look: a seek or a point read.
    static let costPerSeek = visitsPerLook
    /// Bytes of a value that add one unit to its cost.
    static let bytesPerCost = 4 << 10
    /// The work of a scan of no rows: a read, its operation and a seek. An index may always add as
    /// much, which is enough for a lookup.
    static let looksOfEmptyScan = 3
    /// For this many looks of a scan beyond `looksOfEmptyScan`, an index may add one look each. For
    /// every further look it may add three quarters.
    static let looksDoubled = 64
    /// How many ordinary steps the scan of sorted rows or groups may last beside an index. The
    /// index loses its progress when that scan pauses.
    static let stepsBesideIndex = 4
    /// The entries that each of several indexes may propose in one round, and how fast that grows.
    /// The first index that needs no more gives the answer.
    static let candidatesPerRound = 8...4_096
    static let roundFactor = 8
    /// The same for a doubtful plan, which then wastes a few percent of a scan's step.
    static let doubtfulCandidates = 512
    /// The candidates for which no other index is tried, because that would cost as much.
    static let candidatesUnrivalled = 4
    /// The same for a first round before a large page, in which a rare condition ends the race.
    static let candidatesAtFirst = 64
    /// The candidates without a row of the result after which a step searches for replaced ones. A
    /// run of half as many is worth remembering.
    static let candidatesBeforeSearch = 2 * recordsPerDeletedRun / costPerSeek
    /// For this many looks of a step, that search may add one without finding a run.
    static let looksPerVainLook = 16
    /// Bytes of the keys that a step remembers from an index.
    static let candidateBytes = 4 << 20
    /// Bytes of `HeldRows` from which on a scan evaluates them. One slice may add to them.
    static let heldBytes = 1 << 20
    /// The work after which a step leaves the short reads: that of a sorted page of 100 rows.
    static let looksOfShortQueryStep = 256
}
