/// Decides where and when a store looks for garbage in the ranges of exceeded quotas.
///
/// `GarbageCensus` rewrites only tables that are worth it, and sees no deletions in memory. A
/// tenant that has deleted all its keys would thus stay above its quota. So these ranges are read
/// again and again, in pieces, and a piece with any garbage is compacted.
package import Base

extension Limits {
    /// The shortest pause between two passes over a range, and between two flushes for them.
    package static let quotaSweepPause = Duration.seconds(10)
    /// The pause in relation to the time that a pass has read, because most passes find nothing.
    package static let quotaSweepPausePerTime = 10
    /// How long a range is swept after its quota has cleared. That happens as soon as one replica
    /// is just below the limit, with most of the garbage still there.
    package static let quotaSweepGrace = Duration.seconds(300)
    /// The bytes of an exceeded range in memory that cause a flush. The estimate for a table can
    /// err by about as much.
    package static let quotaFlushBytesMin: UInt64 = 64 << 10
}

package struct QuotaSweep: Sendable {
    private struct Pass: Sendable {
        let range: KeyRange
        var next: Key
        var dueAt: Instant
        var wantedAt: Instant
        var readTime = Duration.zero
    }

    /// The ranges take turns, so that a large one delays no other.
    private var passes: [Pass] = []
    private var flushAt = Instant.origin

    package init() {}

    package mutating func follow(exceeded ranges: [KeyRange], at now: Instant) {
        for range in ranges where !range.isEmpty {
            if let place = passes.firstIndex(where: { $0.range == range }) {
                passes[place].wantedAt = now
            } else {
                passes.append(Pass(range: range, next: range.start, dueAt: now, wantedAt: now))
            }
        }
        passes.removeAll { $0.wantedAt + Limits.quotaSweepGrace < now }
    }

    /// Returns the next piece, which overlaps at most one table of each level below level 0.
    package mutating func beginPiece(
        among files: @autoclosure () -> [TableFile], at now: Instant
    ) -> KeyRange? {
        guard let place = passes.firstIndex(where: { $0.dueAt <= now }) else { return nil }
        let pass = passes.remove(at: place)
        passes.append(pass)
        let rest = KeyRange(start: pass.next, end: pass.range.end)
        let last = files().filter { $0.level > 0 && $0.overlaps(rest) }.map(\.greatest).min()
        return rest.intersection(KeyRange(end: last?.successor))
    }

    /// Follows `beginPiece`.
    package mutating func end(_ piece: KeyRange, readIn time: Duration, at now: Instant) {
        guard var pass = passes.popLast() else { return }
        pass.readTime += time
        if let end = piece.end, end != pass.range.end {
            pass.next = end
        } else {
            let pause = max(Limits.quotaSweepPause, pass.readTime * Limits.quotaSweepPausePerTime)
            (pass.next, pass.dueAt, pass.readTime) = (pass.range.start, now + pause, .zero)
        }
        passes.append(pass)
    }

    /// Whether a flush is allowed now. Otherwise one follows in the next pass.
    package mutating func takeFlush(at now: Instant) -> Bool {
        guard flushAt <= now else { return false }
        flushAt = now + Limits.quotaSweepPause
        return true
    }
}
