// The cores of a node borrow from one limit.
import Base
import Synchronization
import Testing

@Suite struct CoreShareTests {
    private static func shares(cores: Int, total: Int) -> [CoreShare] {
        let sum = Atomic(0)
        let budgets = NodeBudgets(cores: cores) { sum.add($1, ordering: .relaxed).newValue }
        return (0..<cores).map { _ in budgets.share(of: .requestBytes, total: total) }
    }

    @Test(arguments: [1, 2, 16, 63]) func aLoneUserGetsTheWholeLimit(cores: Int) {
        var shares = Self.shares(cores: cores, total: 1 << 20)
        shares[0].used = (1 << 20) - 1
        #expect(shares[0].hasRoom(for: 1) && !shares[0].hasRoom(for: 2))
    }

    @Test func aBorrowerLeavesTheOthersTheirMinimumAndReturnsEverything() {
        var shares = Self.shares(cores: 4, total: 6_400)
        shares[0].used = 6_400
        #expect(shares[1].limit == 1_600)
        shares[1].used = 1_600
        #expect(shares[0].limit == 4_800)
        for _ in 0..<6_400 { shares[0].used -= 1 }
        #expect(shares[1].limit == 6_400)
    }

    @Test(arguments: [2, 63]) func evenUseStaysNearTheLimit(cores: Int) {
        var shares = Self.shares(cores: cores, total: 20_000)
        for turn in 0..<40_000 where shares[turn % cores].hasRoom(for: 1) {
            shares[turn % cores].used += 1
        }
        #expect((20_000...20_000 * 17 / 16).contains(shares.reduce(0) { $0 + $1.used }))
    }
}
