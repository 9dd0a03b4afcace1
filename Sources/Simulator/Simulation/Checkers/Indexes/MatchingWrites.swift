/// A comparison of a range and a write by a condition are equal to a run of the model alone, at
/// their version. They take effect once, and not at all after a refusal.
internal import Base

struct MatchingWrites {
    private let replay: VersionReplay
    /// By the mark of a merge: the versions at which rows have got it. A later write may keep it.
    private var markedAt: [Int: Set<UInt64>] = [:]

    init(_ changes: [VersionedChange], rows: RowReplay) {
        replay = VersionReplay(changes)
        var known: Set<[String]> = []
        for span in rows.spans {
            guard let mark = span.row.members["seen"]?.tenths.map({ $0 / 10 }),
                known.insert([span.row.key, "\(mark)"]).inserted
            else { continue }
            markedAt[mark, default: []].insert(span.row.version)
        }
    }

    func violations(in jobs: [MatchingJob]) -> [Violation] {
        jobs.compactMap { job in
            Violation(.serializability, fault(of: job).map { "\(job.request.shown) \($0)" })
        }
    }

    private func fault(of job: MatchingJob) -> String? {
        let marked = markedAt[job.mark] ?? []
        switch job.outcome {
        case .refused: return marked.isEmpty ? nil : "was refused, and wrote at \(marked.sorted())"
        case .unknown: return marked.count < 2 ? nil : "has taken effect at \(marked.sorted())"
        case .done(let version, let result):
            guard version >= job.floor else { return "has version \(version) after \(job.floor)" }
            guard marked.isSubset(of: [version]) else {
                return "has version \(version), and wrote at \(marked.sorted())"
            }
            // A request that writes nothing may have the version of another commit.
            let hasWritten = result.map { $0.count > 0 || job.booking != nil } ?? false
            let state = State(replay, reading: hasWritten ? version - 1 : version, at: version)
            let found = fault(of: job, result, in: state, hasWritten: hasWritten)
            return found.map { "at \(version) \($0)" }
        }
    }

    private func fault(
        of job: MatchingJob, _ result: MatchingJob.Result?, in state: State, hasWritten: Bool
    ) -> String? {
        let obstacle = job.comparison.flatMap { state.matches(of: $0).first }
        guard let result else { return obstacle == nil ? "has found a row that is not there" : nil }
        if let obstacle { return "has missed the row \(obstacle.key.shown)" }
        var examined = job.write?.rows
        if let next = result.next {
            guard examined?.keys.contains(next) == true, examined?.keys.start != next,
                job.write?.limit != nil
            else { return "continues at \(next.shown)" }
            examined?.keys.end = next
        }
        for rows in [job.comparison, examined].compactMap(\.self) {
            if let odd = state.firstFailure(of: rows) { return "has missed a wrong type in \(odd)" }
        }
        let matches = examined.map(state.matches) ?? []
        guard matches.count == result.count, result.count <= job.write?.limit ?? .max else {
            return "has changed \(result.count) rows, and the model \(matches.map(\.key.shown))"
        }
        return hasWritten ? fault(of: job, result, changing: matches, at: state.version) : nil
    }

    private func fault(
        of job: MatchingJob, _ result: MatchingJob.Result, changing matches: [VersionedEntry],
        at version: UInt64
    ) -> String? {
        let booked = job.booking.map { Key(utf8: $0.key) }
        let written = replay.committed(at: version).map(\.key)
        guard Set(written) == Set(matches.map(\.key) + [booked].compactMap(\.self)) else {
            return "has written \(written.map(\.shown)), and the model \(matches.map(\.key.shown))"
        }
        let isMerge = job.write?.members != nil
        for old in matches where old.key != booked {
            let new = replay.entry(old.key, at: version)
            let mark = new.flatMap { SimRow($0).members["seen"] }
            let isMerged = mark == .number(tenths: 10 * job.mark) && new?.expiresAt == old.expiresAt
            guard isMerge ? isMerged : new == nil else { return "has spoilt \(old.key.shown)" }
        }
        guard job.write?.returnsEntries == true else { return nil }
        let wanted = isMerge ? matches.compactMap { replay.entry($0.key, at: version) } : matches
        return result.entries == wanted ? nil : "has returned other entries than it has changed"
    }

    /// The rows that a request reads, without those that have expired at its version.
    private struct State {
        let version: UInt64
        private let entries: [VersionedEntry]

        init(_ replay: VersionReplay, reading read: UInt64, at version: UInt64) {
            self.version = version
            let wall = VersionedChange.Write.wall(version)
            entries = replay.keys(in: SimRow.keys).compactMap { replay.entry($0, at: read) }
                .filter { $0.expiresAt.map { $0 > wall } ?? true }
        }

        func matches(of rows: SimQuery) -> [VersionedEntry] {
            entries.filter { rows.keys.contains($0.key) && rows.selects(SimRow($0)) }
        }

        func firstFailure(of rows: SimQuery) -> String? {
            entries.first { rows.keys.contains($0.key) && rows.mustFail(at: SimRow($0)) }?.key.shown
        }
    }
}

extension SimRow {
    fileprivate init(_ entry: VersionedEntry) {
        self.init(entry.key, version: entry.version, entry.value)
    }
}
