// The writes that make a range equal to a block, against a dictionary.
import Base
import Storage
import Testing
import Transactions

@Suite struct BlockComparisonTests {
    private enum State: CaseIterable {
        case absent, one, two, expiring, expired, unchanged

        var value: Bytes { self == .two ? [2] : [1] }
        var expiresAt: WallTime? {
            self == .expiring ? .init(milliseconds: 11) : self == .expired ? Self.now : nil
        }
        static let now = WallTime(milliseconds: 10)
    }

    private func compare(
        _ stored: [(Key, State)], with listed: [(Key, State)], in range: KeyRange = .all
    ) -> BlockComparison {
        var block = RestoreBlock()
        for (key, state) in listed where state != .absent {
            key.bytes.withUnsafeBytes { key in
                state.value.withUnsafeBytes {
                    block.append(
                        key: key, value: state == .unchanged ? nil : $0, expiresAt: state.expiresAt)
                }
            }
        }
        var comparison = BlockComparison(block, in: range, at: State.now)
        for (key, state) in stored where state != .absent && range.contains(key) {
            let step = key.bytes.withUnsafeBytes { key in
                state.value.withUnsafeBytes {
                    comparison.visit(key, value: $0, expiresAt: state.expiresAt)
                }
            }
            if step == .stop { break }
        }
        comparison.finish()
        return comparison
    }

    @Test func everyPairOfStatesBetweenTwoOtherKeys() {
        let (first, key, last) = (Key([1]), Key([2]), Key([3]))
        for stored in State.allCases.dropLast() {
            for listed in State.allCases {
                let found = compare(
                    [(first, .one), (key, stored)], with: [(key, listed), (last, .one)])
                var expected: [Bytes?] = [nil, [1]]
                if listed == .absent || listed == .expired {
                    if stored != .absent { expected.insert(nil, at: 1) }
                } else if listed != .unchanged, listed != stored {
                    expected.insert(listed.value, at: 1)
                }
                #expect(found.changes.map(\.value) == expected, "\(stored) to \(listed)")
                let hasExpired = listed == .expired || listed == .unchanged && stored == .absent
                #expect(found.result.kept == (hasExpired ? 1 : 0))
            }
        }
    }

    @Test func entriesOutsideTheRangeAreLeftOut() {
        let listed = (1...4).map { (Key([$0]), State.one) }
        let found = compare([], with: listed, in: KeyRange(start: Key([2]), end: Key([4])))
        #expect(found.changes.map(\.key) == [Key([2]), Key([3])])
    }

    @Test func manyDeletionsLeaveARest() {
        let stored = (0...Limits.deletionsPerLoad).map { (Key(utf8: "\(100_000 + $0)"), State.one) }
        let listed = [(Key(utf8: "0"), State.one), (Key(utf8: "z"), .one)]
        let found = compare(stored, with: listed)
        #expect((found.result.restored, found.result.deleted) == (1, Limits.deletionsPerLoad))
        #expect(found.result.rest?.start == stored.last?.0)
        let rest = compare(stored, with: listed, in: found.result.rest ?? .all).result
        #expect((rest.restored, rest.deleted, rest.rest) == (1, 1, nil))
    }
}
