// Sets that are large enough for a filter overlap exactly if a plain search says so.
import Base
import Testing
import Transactions

@Suite struct KeyFilterTests {
    private static let sizes = [1, 2, 16, 17, 64, 65, 600]

    private func key(_ number: Int) -> Key { Key(utf8: "\(100_000 + number)") }

    /// Its keys and ranges lie between those of the other side, and meet none of them.
    private func footprint(side: Int, keys: Int, ranges: Int) -> Transaction.Footprint {
        Transaction.Footprint(
            keys: (0..<keys).reversed().map { key(4 * $0 + side) },
            ranges: (0..<ranges).map { KeyRange(only: key(4 * $0 + 2 + side)) })
    }

    private func overlap(_ a: Transaction.Footprint, _ b: Transaction.Footprint) -> Bool {
        let (left, right) = (KeySet(a), KeySet(b))
        #expect(left.overlaps(right) == right.overlaps(left))
        return left.overlaps(right)
    }

    @Test(arguments: sizes, sizes) func oneCommonKeyDecides(ownKeys: Int, otherKeys: Int) {
        for (ownRanges, otherRanges) in [(0, 0), (0, 3), (3, 3), (0, 100), (100, 100)] {
            let own = footprint(side: 0, keys: ownKeys, ranges: ownRanges)
            let other = footprint(side: 1, keys: otherKeys, ranges: otherRanges)
            #expect(!overlap(own, other))
            let common: [Key?] = [own.keys.first, own.keys[ownKeys / 2], own.ranges.last?.start]
            for case let key? in common {
                var (withKey, withRange) = (other, other)
                withKey.keys.append(key)
                withRange.ranges.append(KeyRange(only: key))
                #expect(overlap(own, withKey) && overlap(own, withRange), "\(key)")
            }
        }
    }

    @Test func noKeyOfAFilterIsMissedAndNoMatchOfAHashCounts() {
        let even = KeySet(.init(keys: (0..<2_000).map { key(2 * $0) }))
        for number in 0..<4_000 {
            #expect(even.overlaps(KeySet(.init(keys: [key(number)]))) == number.isMultiple(of: 2))
        }
        #expect(!even.overlaps(KeySet(.init(keys: (0..<20_000).map { key(2 * $0 + 1) }))))
    }
}
