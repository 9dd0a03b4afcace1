// Erasures never touch the keys of a local region.

import Base
import Node
import Testing

@Suite struct ErasuresTests {
    func range(_ start: String, _ end: String?) -> KeyRange {
        KeyRange(start: Key(utf8: start), end: end.map { Key(utf8: $0) })
    }

    func drain(_ erasures: inout Erasures, beside claims: [KeyRange]) -> [KeyRange] {
        var erased: [KeyRange] = []
        for _ in 0..<20 {
            guard let next = erasures.next else { break }
            guard let range = erasures.take(before: claims.first(where: next.overlaps)) else {
                continue
            }
            #expect(erasures.next == nil && erasures.isErasing(range))
            erased.append(range)
            erasures.end()
        }
        return erased
    }

    /// Keys must not stay on a store without their region. So the keys that a replica gives up are
    /// erased, and so is every gap between the regions at each start.
    @Test func aStartErasesExactlyTheGaps() {
        var erasures = Erasures()
        erasures.begin()
        let claims = [range("b", "d"), range("d", "f"), range("k", "m")]
        #expect(
            drain(&erasures, beside: claims) == [range("", "b"), range("f", "k"), range("m", nil)])
    }

    @Test func aRangeThatIsClaimedAgainBeforeItsTurnIsSpared() {
        var erasures = Erasures()
        erasures.begin()
        #expect(drain(&erasures, beside: [.all]).isEmpty)
        erasures.add(range("b", "k"))
        #expect(drain(&erasures, beside: [range("a", "f")]) == [range("f", "k")])
    }

    @Test func nothingIsErasedWhileEveryStoreHasEveryRegion() {
        var erasures = Erasures()
        erasures.add(range("b", "k"))
        #expect(erasures.next == nil)
    }
}
