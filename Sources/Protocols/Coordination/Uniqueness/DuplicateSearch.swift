/// Finds the duplicates and odd rows that a unique index has from the time before it was enforced.
///
/// It merges the rows of all regions in the order of their cells. No new duplicate can arise, so
/// one that outlasts the search is in the pages whenever they are read. The search therefore holds
/// no version, however long it takes.
///
/// Ordinary reads at one version confirm each suspicion. History without them: (1) a page has an
/// address, (2) a transaction moves it to another region, (3) that region's page has it too.
package import Base
package import Commands
package import Transactions

package struct DuplicateSearch: Sendable {
    /// The rows of one region.
    private struct Source: Sendable {
        var rows: ArraySlice<Claim> = []
        /// nil after the last page.
        var next: CellListing?
    }

    /// Each region has a page in memory, so the pages shrink if there are more regions than this.
    private static let fullPages = 64
    /// The entries below which a page does not shrink.
    private static let leastEntries = 16

    private let definition: IndexDefinition
    /// The listings that need a page before the merge can go on.
    private var drained: [CellListing]
    /// The regions that have rows left in their pages, sorted by their first rows, the least last.
    private var sources: [Source] = []
    /// The earlier row with whose cells the next row of the merge is compared.
    private var previous: Claim?
    /// The row that a read is confirming, and the version at which it was found to have its cells.
    private var suspect: (claim: Claim, version: Timestamp?)?
    private var found: [Key] = []
    private var isWaiting = false
    /// Whether the last step was refused. `next` repeats it, because a search may take hours.
    package private(set) var hasFailed = false

    /// All regions must enforce the index already.
    package init(_ definition: IndexDefinition, pageSize: Int) {
        self.definition = definition
        drained = [CellListing(index: definition.id, keys: definition.keys, limit: pageSize)]
    }

    /// nil until the search has ended.
    package var violations: [Key]? {
        let isComplete = drained.isEmpty && sources.isEmpty && suspect == nil
        guard isComplete || found.count >= Limits.violationsListed else { return nil }
        return found.prefix(Limits.violationsListed).sorted()
    }

    /// Returns nil while a command is in flight, and after the end.
    package mutating func next() -> Command? {
        guard !isWaiting, violations == nil else { return nil }
        isWaiting = true
        guard let suspect else {
            return drained.last.map { .commitStep(.listCells(shortened($0))) }
        }
        if let version = suspect.version, let previous {
            return .transaction(Transaction(then: [.get(previous.row)], asOf: .version(version)))
        }
        var read = Transaction(then: [.get(suspect.claim.row)])
        read.requireTimestamp()
        return .transaction(read)
    }

    package mutating func receive(_ outcome: Outcome) {
        (isWaiting, hasFailed) = (false, false)
        if case .commitStep(.listed(let page)) = outcome, let listing = drained.popLast() {
            add(page, of: listing)
        } else if case .transaction(let read) = outcome, let (claim, version) = suspect.take() {
            confirm(claim, by: read, isOfPrevious: version != nil)
        } else {
            hasFailed = true
            // The suspect is read again, because its version may leave the history meanwhile.
            suspect?.version = nil
        }
        while drained.isEmpty, suspect == nil, var source = sources.popLast() {
            let claim = source.rows.removeFirst()
            if claim.cells == previous?.cells || claim.cells == IndexSection.oddCells {
                suspect = (claim, nil)
            } else {
                previous = claim
            }
            add(source)
        }
    }

    private func shortened(_ listing: CellListing) -> CellListing {
        let share = max(listing.limit * Self.fullPages / (sources.count + 1), Self.leastEntries)
        return CellListing(
            index: listing.index, keys: listing.keys, after: listing.after,
            limit: min(listing.limit, share))
    }

    private mutating func add(_ page: CellPage, of listing: CellListing) {
        var (own, others) = (listing, listing)
        if let rest = page.rest {
            (own.keys.end, others.keys) = (rest.start, rest)
            drained.append(others)
        }
        own.after = page.last
        add(Source(rows: page.rows[...], next: page.last == nil ? nil : own))
    }

    private mutating func add(_ source: Source) {
        guard let first = source.rows.first else {
            if let next = source.next { drained.append(next) }
            return
        }
        let place = sources.partitionPoint { Key(first.cells) < Key($0.rows.first?.cells ?? []) }
        sources.insert(source, at: place)
    }

    private mutating func confirm(_ claim: Claim, by read: TransactionOutcome, isOfPrevious: Bool) {
        var hasCells = false
        if case .found(let value)? = read.results.first {
            // Equal cells have equal folders, so the key of the claim serves for both rows.
            hasCells = definition.uniqueCells(of: value.value, at: claim.row) == claim.cells
        }
        if isOfPrevious, let other = exchange(&previous, with: claim) {
            if hasCells { found += [other.row, claim.row].filter { !found.contains($0) } }
        } else if hasCells, claim.cells == IndexSection.oddCells {
            found.append(claim.row)
        } else if hasCells {
            suspect = (claim, read.version)
        }
    }
}
