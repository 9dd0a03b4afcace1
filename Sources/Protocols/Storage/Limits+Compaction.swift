/// The limits of the compactions that free the space of deleted and expired values.
package import Base

extension Limits {
    /// How long a table may wait for its sample before the samples get more of their thread.
    package static let censusDelayMax = Duration.seconds(300)
    /// The inverse of the share of garbage from which on a table is rewritten. Each freed byte then
    /// costs at most three written ones, and garbage adds at most a third to the data.
    package static let garbageShare: UInt64 = 4
    /// Maximum size of the tables on higher levels that are rewritten with it, per byte of garbage.
    /// RocksDB writes as much to move a byte down one level.
    package static let upperBytesPerGarbageByte: UInt64 = 10
    /// The inverse of the share of a full table that has to be garbage at least: 1 MiB by default.
    /// Less is not worth the syncs of a compaction.
    package static let garbageShareOfFullTable: UInt64 = 64
    /// Maximum size of neighbouring tables that are rewritten together, in full tables. It takes a
    /// few seconds, for which RocksDB's own compactions and a stopping node may have to wait.
    package static let tablesRewrittenTogether: UInt64 = 4
    /// Age of a table before its garbage is estimated. Under load, RocksDB replaces most tables
    /// sooner.
    package static let tableAgeBeforeCensus = Duration.seconds(20)
    /// Maximum size of a table that is cut for a snapshot, per byte of the snapshot's span. A
    /// smaller span is cheaper to ingest on level 0.
    package static let bytesCutPerIngestedByte: UInt64 = 4
}
