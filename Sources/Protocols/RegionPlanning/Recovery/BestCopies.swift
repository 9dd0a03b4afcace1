/// Chooses for every key the surviving copy that has the most of its history.
///
/// The log of a child continues that of its parent, in terms and in indexes. So the greatest last
/// entry decides, as in an election (Raft §5.4.1), also between copies of different regions. The
/// epoch must not come first. History: (1) leader A logs a split, and is cut off, (2) B leads, and
/// acknowledges writes in the old epoch, (3) A's higher epoch wins, and those writes are lost.
///
/// A later term can still lack a committed entry (Raft, figure 8). So a copy loses if it
/// contradicts what another survivor knows to be committed.
internal import Base
internal import Raft
internal import Replication

struct BestCopies {
    /// Neighbouring keys with the same best copy.
    struct Piece {
        var range: KeyRange
        /// The best copy and those that equal it, by store. Empty if no survivor has the keys.
        var copies: [Survivor.Copy]
    }

    private struct Candidate {
        let copy: Survivor.Copy
        /// The last entry that may be committed.
        let rank: LogPosition

        /// The order does not depend on the stores, so equal copies are never told apart.
        func isWorse(than other: Candidate) -> Bool {
            let (own, others) = (copy.region.route, other.copy.region.route)
            // Of equal ranks, the copy without further entries is better.
            return (rank, other.copy.last, own.epoch, own.region)
                < (other.rank, copy.last, others.epoch, others.region)
        }
    }

    /// They cover all keys in order. The last one has exactly the records of the cluster.
    private(set) var pieces: [Piece] = []

    /// - Parameter copies: those of all survivors, in the order of their stores.
    init(_ copies: [Survivor.Copy]) {
        let committed = Dictionary(
            copies.map { ($0.region.route.region, $0.committed) }, uniquingKeysWith: max)
        let candidates = copies.map {
            Candidate(copy: $0, rank: $0.rank(given: committed[$0.region.route.region] ?? .start))
        }
        let starting = Dictionary(grouping: candidates, by: \.copy.region.range.start)
        let ends = copies.compactMap(\.region.range.end)
        let borders = Set(ends + starting.keys + [.least, KeySpace.systemBorder]).sorted()
        var covering: [Candidate] = []
        for (place, border) in borders.enumerated() {
            covering.removeAll { $0.copy.region.range.end == border }
            covering += starting[border] ?? []
            let end = place + 1 < borders.count ? borders[place + 1] : nil
            add(Piece(range: KeyRange(start: border, end: end), copies: Self.best(of: covering)))
        }
    }

    private static func best(of covering: [Candidate]) -> [Survivor.Copy] {
        // A copy with a lower epoch lacks a committed split.
        let epoch = covering.map(\.copy.committedEpoch).max() ?? 0
        let best = covering.filter { $0.copy.region.route.epoch >= epoch }
            .max { $0.isWorse(than: $1) }
        guard let best else { return [] }
        return covering.map(\.copy).filter { $0.hasSameData(as: best.copy) }
    }

    private mutating func add(_ piece: Piece) {
        guard piece.range.start != KeySpace.systemBorder, pieces.last?.copies == piece.copies
        else { return pieces.append(piece) }
        pieces[pieces.count - 1].range.end = piece.range.end
    }
}

extension Survivor.Copy {
    /// If the log lacks a committed entry, none of its entries of later terms can be committed.
    fileprivate func rank(given committed: LogPosition) -> LogPosition {
        let term = termStarts.last { $0.index <= committed.index }?.term ?? committed.term
        guard committed.index > last.index || term != committed.term,
            let place = termStarts.firstIndex(where: { $0.term > committed.term }), place > 0
        else { return last }
        return LogPosition(index: termStarts[place].index - 1, term: termStarts[place - 1].term)
    }
}
