/// Lists the present rows of a unique section in the order of their cells, for `DuplicateSearch`.
package import Base
package import Storage

package struct CellListing: Hashable, Sendable {
    package let index: Timestamp
    /// The keys whose rows are listed. The step goes to the region of the first key.
    package var keys: KeyRange
    /// The last entry that an earlier page has passed.
    package var after: Claim?
    /// The entries that the step may pass.
    package let limit: Int

    package init(index: Timestamp, keys: KeyRange, after: Claim? = nil, limit: Int) {
        (self.index, self.keys, self.after, self.limit) = (index, keys, after, limit)
    }

    /// Reads one page. The outcome is `undecided` if the section cannot answer.
    package func page(
        of view: any EngineView, records: RegionRecords = .first, isWanted: () -> Bool = { true }
    ) throws(StorageError) -> TransactionRuling {
        guard let rows = try SectionRows(of: index, at: keys.start, in: view, records) else {
            return .stepped(StepDecision(.undecided))
        }
        var page = CellPage(rest: rows.rest(of: keys))
        var stored = rows.section.stored
        if let after { stored.start = rows.position(after: after) }
        let own = keys.intersection(rows.keys)
        var (count, byteCount, valueBytes) = (0, 0, 0)
        while page.last == nil, let entry = try rows.take(from: &stored) {
            guard isWanted() else { return .unwanted }
            if own.contains(entry.row), let found = try rows.value(with: entry, isWanted) {
                page.rows.append(entry)
                byteCount += entry.byteCount
                valueBytes += found.value.count
            }
            count += 1
            if count >= limit || byteCount >= Limits.bytesPerProbe
                || valueBytes >= Limits.bytesPerPage
            {
                page.last = entry
            }
        }
        return .stepped(StepDecision(.listed(page)))
    }
}

package struct CellPage: Hashable, Sendable {
    /// The rows whose newest committed value has the listed cells or is odd, even if it has
    /// expired.
    package var rows: [Claim]
    /// Where the next page continues; nil at the end of the section.
    package var last: Claim?
    /// The keys of the listing that lie behind the section.
    package var rest: KeyRange?

    package init(rows: [Claim] = [], last: Claim? = nil, rest: KeyRange? = nil) {
        (self.rows, self.last, self.rest) = (rows, last, rest)
    }

    var byteCount: Int { rows.reduce(0) { $0 + $1.byteCount } }
}
