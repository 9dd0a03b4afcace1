/// Extends an undo to the rows that hold its values, if it would change those rows later anyway.
///
/// An undo takes one region at a time, so the row that has to give a value up may lie in the rest
/// of its range. The next attempt undoes that row in the same transaction, which also takes back a
/// swap. The next request finds nothing left to do there.
///
/// The first extension covers only the holders. Later ones also cover the keys around them in their
/// regions. A chain of rows, of which each needs the value of the next, would otherwise take one
/// attempt for each row.
internal import Base
internal import Replication
internal import Transactions

struct WidenedUndo: Sendable {
    /// The failure that the last extension was meant to avoid; nil before the first one.
    private(set) var avoided: TransactionOutcome.Failure?

    /// Extends the plan.
    /// - Parameter results: those of the plan's pieces.
    /// - Returns: the failure of an undo that no extension helps.
    mutating func widen(
        _ plan: inout CommitPlan, after results: [UndoResult], for refused: [RefusedRow],
        by map: RegionMap
    ) -> TransactionOutcome.Failure? {
        guard let range = plan.undo?.range else { return refused[0].failure }
        let compared = zip(plan.undone, results).map {
            KeyRange(start: $0.start, end: $1.rest?.start ?? $0.end)
        }
        var holders: [Key] = []
        for row in refused {
            guard let holder = row.holder, range.contains(holder),
                !compared[compared.partitionPoint { $0.start <= holder } - 1].contains(holder)
            else { return row.failure }
            holders.append(holder)
        }
        let pieces = compared + pieces(for: holders.sorted(), beside: compared, in: range, by: map)
        guard pieces.count <= Limits.bordersPerCommit else { return refused[0].failure }
        plan.undo(pieces.sorted { $0.start < $1.start }, to: results[0].target)
        avoided = refused[0].failure
        return nil
    }

    /// A piece begins at each first holder, because it may be full before its end.
    private func pieces(
        for holders: [Key], beside compared: [KeyRange], in range: KeyRange, by map: RegionMap
    ) -> [KeyRange] {
        var added: [KeyRange] = []
        // The keys from a holder up to the end of its region, or up to the next compared piece.
        var above = KeyRange.empty
        for holder in holders {
            guard !above.contains(holder) else {
                if avoided == nil { added[added.count - 1].end = holder.successor }
                continue
            }
            let next = compared.partitionPoint { $0.start <= holder }
            let end = next < compared.count ? compared[next].start : range.end
            above = map.firstPiece(of: KeyRange(start: holder, end: end), in: .versioned)
            guard avoided != nil, let start = compared[next - 1].end else {
                added.append(KeyRange(only: holder))
                continue
            }
            let gap = KeyRange(start: start, end: holder.successor)
            let first = map.firstPiece(of: gap, in: .versioned, reverse: true).start
            if first < holder { added.append(KeyRange(start: first, end: holder)) }
            added.append(above)
        }
        return added
    }
}
