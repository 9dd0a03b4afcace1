/// The entries that an import sends in one request.
internal import Base
internal import CommandSupport

struct ImportBatch {
    private(set) var entries: [ImportEntry] = []
    /// The size of the keys and values.
    private(set) var bytes = 0

    /// A log entry of this size does not delay other writes noticeably. In base64 it stays below
    /// the 1 MiB that nginx accepts by default.
    private static let bytesMax = 512 << 10
    private static let entriesMax = 1_000

    /// Returns nil at the end of the input.
    /// - Parameter check: is called for each entry.
    init?(
        from input: inout ImportEntries,
        check: (ImportEntry) throws(CommandFailure) -> Void = { _ in }
    ) throws(CommandFailure) {
        while bytes < Self.bytesMax, entries.count < Self.entriesMax, let entry = try input.next() {
            try check(entry)
            entries.append(entry)
            bytes += entry.key.count + entry.value.count
        }
        if entries.isEmpty { return nil }
    }
}
