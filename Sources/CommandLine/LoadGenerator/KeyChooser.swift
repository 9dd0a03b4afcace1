/// Selects the key of the next request: uniformly, by a Zipfian distribution, or preferring new
/// keys.
///
/// The Zipfian distribution has θ = 0.99, as in YCSB, after Gray et al., "Quickly Generating
/// Billion-Record Synthetic Databases" (SIGMOD 1994). The rank is hashed, so that popular keys are
/// distributed over the key space. As in YCSB, two ranks can have the same key.
package import Base
private import Glibc

package enum Distribution: String, CaseIterable, Hashable, Sendable {
    case uniform
    case zipfian
    /// Zipfian by age: the newest key is the most popular one (YCSB D).
    case latest
}

/// Ranks starting with 0, the most popular one.
package struct ZipfianRanks: Sendable {
    package static let theta = 0.99

    package private(set) var count: Int
    private var zeta: Double
    private var eta: Double
    private static let zetaOfTwo = 1 + pow(0.5, theta)
    private static let alpha = 1 / (1 - theta)

    package init(count: Int) {
        invariant(count > 0, "ranks of at least one key")
        self.count = 0
        zeta = 0
        eta = 0
        grow(to: count)
    }

    /// Adds keys; only the new terms of the sum are computed.
    package mutating func grow(to count: Int) {
        for rank in self.count..<max(count, self.count) {
            zeta += pow(Double(rank + 1), -Self.theta)
        }
        self.count = max(count, self.count)
        eta =
            (1 - pow(2 / Double(self.count), 1 - Self.theta)) / (1 - Self.zetaOfTwo / zeta)
    }

    /// - Parameter draw: a random number, uniform in 0..<1.
    package func rank(for draw: Double) -> Int {
        let scaled = draw * zeta
        if scaled < 1 { return 0 }
        if scaled < Self.zetaOfTwo { return min(1, count - 1) }
        let rank = Int(Double(count) * pow(eta * draw - eta + 1, Self.alpha))
        return min(rank, count - 1)
    }

    /// The computed probability of a rank.
    package func probability(of rank: Int) -> Double { pow(Double(rank + 1), -Self.theta) / zeta }
}

package struct KeyChooser: Sendable {
    private let distribution: Distribution
    private var random: SeededGenerator
    private var ranks: ZipfianRanks?
    /// The number of existing keys, which have the numbers 0 to `count - 1`.
    package private(set) var count: Int

    package init(_ distribution: Distribution, count: Int, random: SeededGenerator) {
        self.distribution = distribution
        self.random = random
        self.count = count
        if distribution != .uniform { ranks = ZipfianRanks(count: count) }
    }

    package mutating func grow(to count: Int) {
        guard count > self.count else { return }
        self.count = count
        ranks?.grow(to: count)
    }

    // Hot path: once per request.
    package mutating func next() -> Int {
        guard let ranks else { return Int.random(in: 0..<count, using: &random) }
        // 53 random bits fill the significand.
        let draw = Double(random.next() >> 11) * 0x1p-53
        let rank = ranks.rank(for: draw)
        return distribution == .latest ? count - 1 - rank : scrambled(rank)
    }

    /// The finaliser of splitmix64. It is a bijection of 64 bits, so only the modulus maps several
    /// ranks to one key.
    private func scrambled(_ rank: Int) -> Int {
        var z = UInt64(rank) &+ 0x9E37_79B9_7F4A_7C15
        z = (z ^ (z >> 30)) &* 0xBF58_476D_1CE4_E5B9
        z = (z ^ (z >> 27)) &* 0x94D0_49BB_1331_11EB
        z ^= z >> 31
        return Int(z % UInt64(count))
    }
}
