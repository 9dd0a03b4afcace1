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
    /// Maximum number of groups, and the memory of their keys and aggregates. A gateway merges them
    /// on its event loop.
    package static let groupsPerQuery = 10_000
    package static let groupBytesPerQuery = 8 << 20
    /// Maximum number of queries with `group_by` on one core. Together they hold at most 256 MiB.
    package static let groupingQueriesPerCore = 32
    /// Maximum nesting of a stored value. The scanner needs a stack frame for each level.
    package static let rowDepth = 512

    /// Stored versions after which a step ends: some tens of milliseconds of a reader thread.
    package static let versionsPerQueryStep = 50_000
    /// Bytes of keys and values after which a step ends, for rows that are large.
    package static let inputBytesPerQueryStep = 32 << 20
    /// Regions without keys after which a page ends. Each may be full of deleted ones.
    package static let stepsPerPage = 16

    /// Maximum and default number of ranges that a client asks for.
    package static let rangesPerRequest = 10_000
    package static let rangesPerRequestDefault = 16
    /// Maximum number of ranges in one region. Each border takes a few dozen seeks.
    package static let rangesPerRegion = 64
}
