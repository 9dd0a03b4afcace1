// The order and the pauses in which the ranges of exceeded quotas are searched for garbage.
import Base
import Storage
import Testing

@Suite struct QuotaSweepTests {
    private static let large = KeyRange(prefix: Key([1]))
    private static let small = KeyRange(prefix: Key([2]))
    private static let files = [
        TableFile(number: 1, level: 6, least: Key([0]), greatest: Key([1, 5]), byteCount: 1),
        TableFile(number: 2, level: 6, least: Key([1, 6]), greatest: Key([9]), byteCount: 1),
    ]

    /// Each piece takes a second.
    private func pieces(_ sweep: inout QuotaSweep, _ ranges: [KeyRange], at second: Int)
        -> [KeyRange]
    {
        let now = Instant.origin + .seconds(second)
        sweep.follow(exceeded: ranges, at: now)
        return (0..<10).compactMap { _ in
            let piece = sweep.beginPiece(among: Self.files, at: now)
            if let piece { sweep.end(piece, readIn: .seconds(1), at: now) }
            return piece
        }
    }

    @Test func rangesTakeTurnsAndRestInProportion() {
        var sweep = QuotaSweep()
        let (both, border) = ([Self.large, Self.small], Key([1, 5, 0]))
        let (first, second) = (
            KeyRange(start: Key([1]), end: border), KeyRange(start: border, end: Key([2]))
        )
        #expect(pieces(&sweep, both, at: 0) == [first, Self.small, second])
        #expect(pieces(&sweep, both, at: 9) == [])
        #expect(pieces(&sweep, both, at: 19) == [Self.small])
        #expect(pieces(&sweep, both, at: 20) == [first, second])
    }

    @Test func aRangeIsSweptForAWhileAfterItsQuotaHasCleared() {
        var sweep = QuotaSweep()
        #expect(pieces(&sweep, [Self.small], at: 0) == [Self.small])
        #expect(pieces(&sweep, [], at: 200) == [Self.small])
        #expect(pieces(&sweep, [], at: 400) == [])
    }
}
