// The outcomes that each caller may record under a quota.
import Base
import Commands
import Node
import Placement
import Replication
import Testing

@Suite struct OutcomeSharesTests {
    private static let (visitor, owner) = (Payer(number: 2), Payer(number: 3))

    private func quota(_ prefix: String, _ bytes: UInt64, in space: KeySpace = .versioned) -> Quota
    {
        Quota(prefix, space: space, prefix: Key(utf8: prefix), bytes: bytes)
    }

    /// Records outcomes of one size until one is refused, or 50,000 have passed.
    private func fill(
        _ shares: inout OutcomeShares, at key: String, with size: Int = 10_000,
        by payer: Payer = visitor, afterHours hours: UInt64 = 0
    ) -> (count: Int, refusal: Refusal?) {
        let record = OutcomeShares.Record(anchor: Key(utf8: key), byteCount: size)
        let now = accessTime(hours * 3_600_000).instant
        for count in 0..<50_000 {
            if let refusal = shares.refusal(of: record, by: payer, at: now) {
                return (count, refusal)
            }
            shares.note(record, by: payer, at: now)
        }
        return (50_000, nil)
    }

    @Test func eachCallerHasItsOwnShareWhichIsRenewed() throws {
        var shares = try #require(OutcomeShares([quota("shop/", 1_000_000)]))
        #expect(fill(&shares, at: "shop/a") == (100, .outcomesExceeded("shop/")))
        #expect(fill(&shares, at: "shop/a", by: Self.owner).count == 100)
        #expect(fill(&shares, at: "shop/b", with: 1_024).count == 16_384, "small ones go on")
        shares = try #require(OutcomeShares([quota("shop/", 1_000_000)], after: shares))
        #expect(fill(&shares, at: "shop/a", afterHours: 5).count == 0)
        #expect(fill(&shares, at: "shop/a", afterHours: 7).count == 100)
    }

    @Test func theLowestQuotaOfAKeyApplies() throws {
        let quotas = [quota("a", 50_000), quota("ab", 20_000), quota("abc", 90_000), quota("c", 1)]
        for (key, name) in [("a", "a"), ("abc", "ab"), ("abd", "ab"), ("ac", "a"), ("b", nil)] {
            var shares = try #require(OutcomeShares(quotas))
            #expect(fill(&shares, at: key).refusal == name.map { .outcomesExceeded($0) })
        }
        #expect(OutcomeShares([quota("a", 1, in: .raw)]) == nil)
    }

    @Test func manyCallersDoNotPushOutALargeDebt() throws {
        var shares = try #require(OutcomeShares([quota("a", 1_000_000)]))
        #expect(fill(&shares, at: "a").count == 100)
        for number in 10..<40_000 as Range<UInt64> {
            let record = OutcomeShares.Record(anchor: Key(utf8: "a"), byteCount: 200)
            shares.note(record, by: Payer(number: number), at: accessTime(0).instant)
        }
        #expect(fill(&shares, at: "a").count == 0)
    }
}
