/// Reads the changes of several regions up to one version, and merges them into whole commits.
///
///     nextQuery ─▶ receive, for each region ─▶ takeCommits ─▶ regions with the lowest version ─┐
///         ▲────────────────────── until no region has a next page ────────────────────────────┘
///
/// Each page names the position of its next change. Every version below the lowest of those is
/// complete in all regions, so no client sees a part of a transaction, or a later one first.
///
/// The pages share one budget. Only a region with the lowest version may exceed it, by one change,
/// so the round holds little more than the budget and the commit that it is reading.
///
/// A client that catches up may leave after its first commits, and later changes were then read in
/// vain. So the regions first share the size of one page, and each region's pages then double. The
/// first commits are held back until they outweigh the later changes that were read. History
/// otherwise: (1) an import has filled eight regions in turn, (2) each request of an archive reads
/// a page of every region, (3) it gets only the page of the first.
package import Base
package import Replication
package import Transactions

package struct FeedRound: Sendable {
    /// The keys of one region, as far as the map knows.
    private struct Piece: Sendable {
        var range: KeyRange
        var from: ChangePosition
        var needsProgress = false
        /// The size of its pages so far.
        var byteCount = 0
        /// When its page was first asked for.
        var askedAt: Instant?
    }

    private let news: FeedNews
    private let detail: ChangeDetail
    private let limits: FeedLimits
    private let isCatchingUp: Bool
    /// The number of pages that had no room for their first change, although their leaders have
    /// read it. It is nil unless a client that catches up still waits for its first commits.
    private var emptyPageCount: Int?
    /// The next one is last.
    private var due: [Piece]
    private var asked: [Piece] = []
    /// They have a next page, which is not needed yet.
    private var resting: [Piece] = []
    private var found: [Change] = []
    private var byteCount = 0
    /// Whether it has read `largeBytes`, and the last pages have completed no commit.
    package private(set) var isInLargeCommit = false
    /// Whether `takeCommits` has left whole commits for the next call, which needs no page.
    package private(set) var hasMoreCommits = false

    /// - Parameter ranges: ascending and disjoint.
    package init(
        _ ranges: [KeyRange], of news: FeedNews, detail: ChangeDetail, isCatchingUp: Bool = false,
        limits: FeedLimits = FeedLimits()
    ) {
        (self.isCatchingUp, emptyPageCount) = (isCatchingUp, isCatchingUp ? 0 : nil)
        self.news = news
        self.detail = detail
        self.limits = limits
        let from = ChangePosition(news.quietThrough.successor)
        due = ranges.reversed().map {
            Piece(range: $0, from: from, needsProgress: ranges.count == 1)
        }
    }

    /// Whether all commits up to the version of the news were taken.
    package var isDone: Bool { due.isEmpty && asked.isEmpty && resting.isEmpty && found.isEmpty }

    /// After `takeCommits`: whether the next commit is larger than an event may be.
    package var isOversize: Bool {
        byteCount > limits.roundBytes + limits.commitBytes(with: detail)
    }

    // MARK: Pages

    /// The next query to send; nil while the round waits for replies.
    package mutating func nextQuery(by map: RegionMap, pageBytes: Int, at now: Instant)
        -> ChangeQuery?
    {
        guard asked.count < Limits.regionsPerRound, var piece = due.popLast() else { return nil }
        let first = map.firstPiece(of: piece.range, in: .versioned)
        if first != piece.range, let border = first.end {
            var rest = piece
            rest.range.start = border
            due.append(rest)
            piece.range = first
        }
        piece.askedAt = piece.askedAt ?? now
        asked.append(piece)
        let share = max(0, limits.roundBytes - byteCount) / (due.count + asked.count)
        var query = ChangeQuery(
            range: piece.range, from: piece.from, through: news.version,
            byteLimit: min(pageBytes, piece.needsProgress ? max(share, pageBytes / 16) : share))
        if isCatchingUp {
            let least = pageBytes / (due.count + asked.count + resting.count)
            query.byteLimit = min(query.byteLimit, max(least, piece.byteCount))
        }
        if isInLargeCommit { query.byteLimit = limits.largeBytes / (due.count + asked.count) }
        query.detail = detail
        query.needsProgress = piece.needsProgress
        query.indexedFrom = news.indexedFrom
        return query
    }

    /// Since when the round waits for this page; nil if it does not.
    package func waitBegan(for query: ChangeQuery) -> Instant? {
        place(of: query).flatMap { asked[$0].askedAt }
    }

    package mutating func receive(_ page: ChangePage, for query: ChangeQuery) {
        guard let place = place(of: query) else { return }
        let piece = asked.remove(at: place)
        let size = page.changes.reduce(0) { $0 + $1.byteCount }
        found += page.changes
        byteCount += size
        guard let next = page.next else { return }
        if size == 0, !query.needsProgress { emptyPageCount? += 1 }
        resting.append(Piece(range: piece.range, from: next, byteCount: piece.byteCount + size))
    }

    /// The query was refused, and is sent again by the present map.
    /// - Parameter hasLeader: whether the wait for the page begins anew.
    package mutating func retry(_ query: ChangeQuery, hasLeader: Bool) {
        guard let place = place(of: query) else { return }
        var piece = asked.remove(at: place)
        if hasLeader { piece.askedAt = nil }
        due.append(piece)
    }

    private func place(of query: ChangeQuery) -> Int? {
        guard query.through == news.version else { return nil }
        return asked.firstIndex { $0.range == query.range && $0.from == query.from }
    }

    // MARK: Slow regions

    /// The ranges whose page has been missing for at least this long.
    package func ranges(lateBy lateness: Duration, at now: Instant) -> [KeyRange] {
        asked.filter { ($0.askedAt ?? now) + lateness <= now }.map(\.range)
    }

    /// Goes on without these ranges of pages, for which no watch is left.
    package mutating func drop(_ ranges: [KeyRange]) {
        asked.removeAll { ranges.contains($0.range) }
    }

    // MARK: Commits

    /// The changes of the next commits in order, and the version up to which all are taken now.
    /// - Returns: nil while pages are missing.
    package mutating func takeCommits() -> (changes: [Change], through: Timestamp)? {
        guard due.isEmpty, asked.isEmpty else { return nil }
        let lowest = resting.lazy.map(\.from.version).min()
        var through = lowest?.predecessor ?? news.version
        if holdsFirstCommits(through: through),
            let first = found.lazy.map(\.position.version).min()
        {
            through = min(through, first.predecessor)
        }
        let whole = found.count { $0.position.version <= through }
        if whole > 0, !hasMoreCommits { found.sort { $0.position < $1.position } }
        var count = whole
        if whole > limits.changesPerStep {
            let last = found[limits.changesPerStep - 1].position.version
            count = found.partitionPoint { $0.position.version <= last }
            if count < whole { through = last }
        }
        hasMoreCommits = count < whole
        isInLargeCommit = count == 0 && byteCount >= limits.largeBytes
        if count > 0 { emptyPageCount = nil }
        let changes = Array(found[..<count])
        found.removeFirst(count)
        byteCount -= changes.reduce(0) { $0 + $1.byteCount }
        guard !hasMoreCommits else { return (changes, through) }
        due = resting.filter { $0.from.version == lowest }
        resting.removeAll { $0.from.version == lowest }
        for place in due.indices { due[place].needsProgress = true }
        return (changes, through)
    }

    private func holdsFirstCommits(through: Timestamp) -> Bool {
        guard let emptyPageCount, !resting.isEmpty, !found.isEmpty,
            byteCount < min(limits.largeBytes, limits.roundBytes)
        else { return false }
        let later = found.reduce(0) { $0 + ($1.position.version > through ? $1.byteCount : 0) }
        return byteCount - later < later + emptyPageCount * byteCount / found.count
    }
}
