/// The core's record of a log: the term and the size of each entry, and the memberships.
///
/// Terms rarely change and are stored as runs. Sizes are stored one by one, because the number of
/// bytes in flight is limited. All entries up to `base` are compacted, and only the position of the
/// last one is known. The content of the entries, and whether they are on disk, is not known here.
package struct LogTrail: Hashable, Sendable {
    private struct TermRun: Hashable, Sendable {
        var first: LogIndex
        var term: Term
    }

    private struct MembershipEntry: Hashable, Sendable {
        var index: LogIndex
        var membership: Membership
    }

    /// The last compacted entry.
    package private(set) var base: LogPosition
    private var baseMembership: Membership
    /// The terms in ascending order. The first run begins at `base.index + 1`.
    private var runs: [TermRun] = []
    /// The sizes of the entries from `base.index + 1` on, in bytes.
    private var sizes: [UInt32] = []
    /// The membership entries after the base, in ascending order.
    private var memberships: [MembershipEntry] = []
    /// The membership at the end of the log. It is stored, because nearly every step reads it.
    package private(set) var membership: Membership

    package init(_ snapshot: SnapshotIdentity) {
        base = snapshot.position
        baseMembership = snapshot.membership
        membership = snapshot.membership
    }

    package var first: LogIndex { base.index + 1 }
    package var lastIndex: LogIndex { base.index + LogIndex(sizes.count) }
    package var last: LogPosition {
        LogPosition(index: lastIndex, term: runs.last?.term ?? base.term)
    }

    /// The term of an entry; nil if it is compacted or missing. The caller has to distinguish the
    /// two cases, because a compacted entry is no mismatch (docs/dev/bugs-of-other-systems.md
    /// rows 21 and 22).
    package func term(at index: LogIndex) -> Term? {
        if index == base.index { return base.term }
        guard index > base.index, index <= lastIndex else { return nil }
        return runs.last { $0.first <= index }?.term
    }

    /// The index of the entry that contains `membership`; that of the base if it is compacted.
    package var membershipIndex: LogIndex { memberships.last?.index ?? base.index }

    /// The membership at an index that is not below the base.
    package func membership(at index: LogIndex) -> Membership {
        memberships.last { $0.index <= index }?.membership ?? baseMembership
    }

    /// Whether a membership at `index` or later satisfies a condition.
    package func hasMembership(
        since index: LogIndex, where isMatch: (Membership) -> Bool
    ) -> Bool {
        isMatch(membership(at: index))
            || memberships.contains { $0.index > index && isMatch($0.membership) }
    }

    package func entry(at index: LogIndex) -> Entry? {
        guard index > base.index, let term = term(at: index) else { return nil }
        if let found = memberships.first(where: { $0.index == index }) {
            return Entry(term: term, .membership(found.membership))
        }
        let size = sizes[Int(index - first)]
        return Entry(term: term, size == 0 ? .blank : .command(byteCount: Int(size)))
    }

    /// The entries from `index` on, up to both limits. The first entry is always included.
    package func entries(
        from index: LogIndex, countLimit: Int = .max, byteLimit: Int = .max
    ) -> [Entry] {
        var result: [Entry] = []
        var bytes = 0
        var next = index
        while result.count < countLimit, let entry = entry(at: next) {
            bytes += entry.byteCount
            if bytes > byteLimit, !result.isEmpty { break }
            result.append(entry)
            next += 1
        }
        return result
    }

    /// The size of the entries after `index` up to `end`, as far as they are still in the log.
    package func byteCount(after index: LogIndex, through end: LogIndex) -> Int {
        let index = max(index, base.index)
        guard index < end else { return 0 }
        return sizes[Int(index - base.index)..<Int(end - base.index)].reduce(0) { $0 + Int($1) }
    }

    /// The first index, not below the base, after which the entries up to `end` have at most
    /// `byteCount` bytes.
    package func index(before byteCount: Int, through end: LogIndex) -> LogIndex {
        var index = end
        var bytesLeft = byteCount
        while index > base.index {
            // An empty entry counts as one byte, because it takes memory too.
            bytesLeft -= max(1, Int(sizes[Int(index - base.index) - 1]))
            if bytesLeft < 0 { break }
            index -= 1
        }
        return max(index, base.index)
    }

    /// The last position up to `index` whose term is at most `term`. A position below the base
    /// keeps its index and gets the base's term. With this hint, a leader skips all mismatches of a
    /// term after one refused append.
    package func last(through index: LogIndex, termAtMost term: Term) -> LogPosition {
        let end = min(index, lastIndex)
        if end <= base.index { return LogPosition(index: end, term: min(term, base.term)) }
        var upper = end
        for run in runs.reversed() where run.first <= upper {
            if run.term <= term { return LogPosition(index: upper, term: run.term) }
            upper = run.first - 1
        }
        return base
    }

    package mutating func append(_ entry: Entry) {
        let index = lastIndex + 1
        if runs.last?.term != entry.term { runs.append(TermRun(first: index, term: entry.term)) }
        sizes.append(UInt32(clamping: entry.byteCount))
        if case .membership(let membership) = entry.content {
            memberships.append(MembershipEntry(index: index, membership: membership))
            self.membership = membership
        }
    }

    /// Removes the entry at `index` and all later ones.
    package mutating func truncate(from index: LogIndex) {
        guard index <= lastIndex else { return }
        sizes.removeLast(Int(lastIndex - index) + 1)
        while let run = runs.last, run.first >= index { runs.removeLast() }
        while let entry = memberships.last, entry.index >= index { memberships.removeLast() }
        membership = memberships.last?.membership ?? baseMembership
    }

    /// Removes the entries up to `index` and makes it the new base.
    package mutating func compact(through index: LogIndex) {
        guard index > base.index, let term = term(at: index) else { return }
        baseMembership = membership(at: index)
        memberships.removeAll { $0.index <= index }
        sizes.removeFirst(Int(index - base.index))
        base = LogPosition(index: index, term: term)
        while runs.count > 1, runs[1].first <= first { runs.removeFirst() }
        if sizes.isEmpty { runs.removeAll() } else { runs[0].first = max(runs[0].first, first) }
    }
}
