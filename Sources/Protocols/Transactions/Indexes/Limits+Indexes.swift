/// The limits of declared indexes. Those of their cells are beside `IndexColumns`.
package import Base

extension Limits {
    /// Region 1 keeps all definitions in memory, and a region all its sections in one record.
    package static let indexesPerCluster = 200
    /// Indexes whose prefixes contain one key. A write parses its value once for each.
    package static let indexesPerKey = 8
    /// Bytes of the entries of one version in one section, above which it is odd. Each entry
    /// repeats the row's key, and a version is always written and collected in one log entry.
    /// Frozen, like the limits of cells.
    package static let indexEntryBytesPerRow = 256 << 10
    /// Bytes of the entries that a transaction writes in one region: as much as its request.
    package static let indexEntryBytesPerPart = bodyBytes
    /// Bytes of parsed values and of their entries in one decision on an event loop, which then
    /// takes well under a millisecond.
    package static let indexedBytesInline = 64 << 10
    /// Bytes that an entry counts in a turn of an event loop, beside its own. Making and logging it
    /// takes about two microseconds however small it is, so a turn makes at most 2,048.
    static let bytesPerIndexEntry = 512
    /// Bytes of entries after which a step of a build, a sweep or the cleanup ends. Applying them
    /// delays the writes of the region by about ten milliseconds.
    package static let indexEntryBytesPerStep = 256 << 10
    /// The most bytes of entries in a step of a cleanup that lags: as many as one commit of an undo
    /// or a restore writes.
    static let garbageEntryBytesMax = 2 << 20
    /// Records that a step of a build or a sweep reads, so that it ends within tens of
    /// milliseconds. Each KiB of a value counts as one more.
    package static let visitsPerSectionStep = 10_000
}
