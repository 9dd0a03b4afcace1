/// The rows of a world with indexes at any version, from all commits in the logs.
internal import Base

struct RowReplay {
    struct Span {
        let key: Key
        let row: SimRow
        /// The versions at which a read finds the row.
        let versions: Range<UInt64>
    }

    /// The spans of all rows, sorted by key and then by version.
    private(set) var spans: [Span] = []

    init(_ changes: [VersionedChange]) {
        let replay = VersionReplay(changes)
        for key in replay.keys(in: SimRow.keys) {
            let writes = replay.writes[key] ?? []
            for (write, next) in zip(writes, writes.dropFirst().map(\.version) + [.max]) {
                guard let value = write.value else { continue }
                let end = min(next, write.expiresAt.map { $0.milliseconds << 18 } ?? .max)
                let row = SimRow(key, version: write.version, value)
                spans.append(Span(key: key, row: row, versions: min(write.version, end)..<end))
            }
        }
    }

    func rows(in keys: KeyRange, at version: UInt64) -> [SimRow] {
        spans.filter { $0.versions.contains(version) && keys.contains($0.key) }.map(\.row)
    }

    /// The first version, and all later ones at which a row was written, ascending.
    func versions(from first: UInt64, through last: UInt64) -> [UInt64] {
        Set(spans.map(\.row.version) + [first]).filter { first <= $0 && $0 <= last }.sorted()
    }
}
