/// Limits of a query, and of the time and the memory that one of its steps takes.
package import Base

extension Limits {
    /// Maximum number of declared columns. A table of PostgreSQL has up to 1,600.
    package static let columnsPerQuery = 2_048
    /// Maximum size of a column's name, which every row of JSON repeats.
    package static let columnNameBytes = 256
    /// Maximum number of conditions, aggregates and grouping columns. Each is work for every row.
    package static let conditionsPerQuery = 64
    package static let aggregatesPerQuery = 64
    package static let groupColumnsPerQuery = 16
    /// Maximum number of constants in all conditions, and their size. Every step carries them.
    package static let constantsPerQuery = 10_000
    package static let constantBytesPerQuery = 1 << 20
    /// Maximum size of the conditions that a watch keeps. A URL may need three times as much.
    package static let matchingBytes = 1 << 10
    /// Maximum number of groups, and the memory of their keys and aggregates. A gateway merges them
    /// on its event loop.
    package static let groupsPerQuery = 10_000
    package static let groupBytesPerQuery = 8 << 20
    /// Maximum number of groups at a time if only the best are wanted, which need no full sort.
    package static let rankedGroupsAtOnce = 25_000
    /// With too many groups, such a query restarts with this many times as many shares of the
    /// groups. Each share reads the whole range.
    package static let groupSharesFactor = 4
    package static let groupSharesMax = 16
    /// Maximum size of the cursor of a sorted page, which has the sorting columns of its last row.
    package static let sortedCursorBytes = 8 << 10
    /// Maximum `limit` of a sorted query, and the number of its sorting columns. The rows are
    /// merged like groups, and have the same memory.
    package static let sortedRowsPerQuery = 10_000
    package static let sortColumnsPerQuery = 16
    /// Maximum number of listings and of queries with `group_by` or `order_by` on one core. They
    /// hold up to 256 MiB.
    package static let groupingQueriesPerCore = 32
    /// Memory of the queries that wait on one core because `groupingQueriesPerCore` is reached:
    /// about 2,000 ordinary ones.
    package static let waitingQueryBytesPerCore = 16 << 20

    /// Maximum number of parts of a path. Each may scan most of a value again.
    package static let partsPerPath = 16
    /// Maximum number of listed top-level members, and of nested ones. They are counted apart, so
    /// that an object with ids as its names displaces no top-level member.
    package static let listedColumns = 1_000
    /// Default number of keys whose members are listed.
    package static let keysPerListingDefault = 10_000
    /// Bytes after which a step of a listing ends. Unlike a query, it examines every member.
    package static let inputBytesPerListingStep = 4 << 20

    /// Stored versions after which a step ends: some tens of milliseconds of a reader thread.
    package static let versionsPerQueryStep = 50_000
    /// Bytes of keys and values after which a step ends, for rows that are large.
    package static let inputBytesPerQueryStep = 32 << 20
    /// The work after which a step leaves the event loop: a few rows through an index.
    package static let looksOfInlineQuery = 16
    /// Memory of a step (`QueryStep.byteCount`) above which it is not tried there. Its plan and
    /// each of its rows take time for every column and constant.
    package static let inlineQueryBytes = 64 << 10
    /// Regions without keys after which a page ends. Each may be full of deleted ones.
    package static let stepsPerPage = 16
    /// Regions that a query asks at a time, and for one page, once it has used an index. Most of
    /// these steps take only a few seeks.
    package static let indexedStepsAtOnce = 16
    package static let indexedStepsPerPage = 256
    /// Rows of a step that runs ahead of its page, and is wasted if an earlier one fills the page.
    package static let rowsPerStepAhead = 128

    /// Maximum and default number of ranges that a client asks for.
    package static let rangesPerRequest = 10_000
    package static let rangesPerRequestDefault = 16
    /// Maximum number of ranges in one step, and in one GiB of a region.
    /// Each border takes a few dozen seeks.
    package static let rangesPerRegion = 64
}
