/// Comparisons and writes that name their keys by a range and a condition.
///
/// Their ranges are in the footprint of the transaction, so the gate or a prewrite keeps other
/// writes out of them until the commit. History that this prevents: (1) two clients find no booking
/// of a room, (2) each writes a key of its own, (3) no key conflicts, and both commit.
package import Base
package import JSONPatches
package import QueryEngine
internal import QuerySyntax

extension Limits {
    /// Rows that the conditions of a transaction examine in one region, while other writes wait.
    package static let rowsPerConditions = 100_000
    /// Versions, expiry records and index entries that a transaction with a write by a condition
    /// stores in one region. Each event loop that applies so many is busy for about 50 ms.
    package static let recordsPerRowsWrite = 2 * keysPerRangeDelete
    /// Maximum `limit` of a write by a condition: as many rows as a batch has operations.
    package static let rowsPerChange = 10_000
    /// Comparisons of ranges and writes by a condition in one transaction. Each plans a query, and
    /// is compared with all other writes of its branch.
    package static let searchesPerTransaction = 256
    /// The `limit` up to which an event loop tries such a write, if an index finds its rows.
    static let rowsChangedInline = 16
    /// The work that the search of a write may spend in an index before a scan competes with it.
    /// The log entry and its sync cost more than that.
    static let looksOfWrite = 32
    /// Bytes of returned entries that fit into a recorded outcome beside the bounds of `next`.
    static let recordedEntryBytes = outcomeBytes - 3 * keyBytes
}

/// The rows of a range that meet a condition.
package struct MatchingRows: Hashable, Sendable {
    /// The keys of the request, or the piece of them that one region has.
    package var range: KeyRange
    /// Its origin has the bounds of the request. Without a query, every row matches.
    package let query: Query?

    package init(in bounds: KeyRange, matching query: Query?) {
        var query = query
        query?.scope.origin = bounds
        (range, self.query) = (bounds, query)
    }

    package var bounds: KeyRange { query?.scope.origin ?? range }
    /// An estimate of its memory.
    var byteCount: Int { range.byteCount + (query?.byteCount ?? 0) }
}

/// Deletes or patches the matching rows, in the order of their keys.
package struct RowsWrite: Hashable, Sendable {
    package var rows: MatchingRows
    /// Without a patch, the rows are deleted.
    package var patch: Patch?
    /// With a limit it is the only operation of its transaction, and ends with its first region.
    /// History otherwise: (1) a region splits, (2) each half changes as many rows as the limit.
    package var limit: Int?
    /// Set to return the rows: the size of their entries, after which the operation ends early.
    package var entryBytes: Int?

    package init(_ rows: MatchingRows, patch: Patch? = nil, limit: Int? = nil) {
        (self.rows, self.patch, self.limit) = (rows, patch, limit)
    }
}

package struct ChangedRows: Hashable, Sendable {
    package var count: Int
    /// The size of the new values, which counts towards `Limits.patchedBytes`.
    package var valueBytes: Int
    /// The patched or the deleted entries, if they were asked for. Its `rest` has the keys that an
    /// operation with a limit has left for the next request.
    package var page: VersionedPage

    package init(count: Int = 0, valueBytes: Int = 0, page: VersionedPage = VersionedPage()) {
        (self.count, self.valueBytes, self.page) = (count, valueBytes, page)
    }
}

extension Transaction.Comparison {
    package init(absenceOf rows: MatchingRows) { self.init(rows.range.start, .noRow(rows)) }

    /// Returns nil for the comparison of one key.
    @inline(__always)
    package var rows: MatchingRows? { if case .noRow(let rows) = expectation { rows } else { nil } }

    /// The keys that it reads.
    package var extent: KeyRange { rows?.range ?? KeyRange(only: key) }

    /// The same comparison on a piece of its range. The whole holds if every piece does.
    package func restricted(to piece: KeyRange) -> Self {
        guard var rows else { return self }
        rows.range = piece
        return Self(absenceOf: rows)
    }
}

extension Transaction {
    package var comparesRanges: Bool {
        comparisons.contains { if case .noRow = $0.expectation { true } else { false } }
    }

    @inline(__always)
    var hasSearches: Bool { has(.search) || comparesRanges }

    /// The ranges and conditions of its comparisons and of both branches.
    package var searches: [MatchingRows] {
        guard hasSearches else { return [] }
        return comparisons.compactMap(\.rows) + (then + otherwise).compactMap(\.rowsWrite?.rows)
    }

    /// Its only operation, if that is a write by a condition with a limit.
    package var limitedWrite: RowsWrite? { has(.lone) ? then.first?.rowsWrite : nil }

    /// Whether it may change more rows by a condition than an event loop should.
    package var changesManyRows: Bool {
        has(.search) && limitedWrite?.limit ?? .max > Limits.rowsChangedInline
    }

    /// Lets a write by a condition end before its entries exceed the record of its outcome.
    package mutating func fitEntriesIntoRecord() {
        guard var change = limitedWrite, let bytes = change.entryBytes else { return }
        change.entryBytes = min(bytes, Limits.recordedEntryBytes)
        then = [.changeRows(change)]
    }
}

extension Transaction.Operation {
    package var rowsWrite: RowsWrite? {
        if case .changeRows(let change) = self { change } else { nil }
    }
}
