/// How much of the data each store has when the cluster is in balance.
///
/// Shares follow the capacities, within two bounds: a store has at most one replica of a region,
/// and the replicas of a region are spread evenly over the most important domains. Moving only from
/// stores above their share to stores below it moves no byte twice.

enum FairShares {
    struct Claim {
        var capacity: UInt64
        var bounds: ClosedRange<UInt64>
    }

    struct Store {
        var domain: Int
        var capacity: UInt64
        /// What an absent store keeps, whatever its capacity is.
        var fixed: UInt64?
    }

    /// - Parameter weight: one replica of every region.
    static func of(_ stores: [Store], weight: UInt64, replicas: Int) -> [UInt64] {
        var domains = [[Int]](repeating: [], count: (stores.map(\.domain).max() ?? -1) + 1)
        for (index, store) in stores.enumerated() { domains[store.domain].append(index) }
        let replicas = min(replicas, stores.count)
        guard replicas > 0 else { return stores.map { _ in 0 } }
        // The most replicas of one region that a domain has to take.
        let most =
            (1..<replicas).first { most in
                domains.reduce(0) { $0 + min($1.count, most) } >= replicas
            } ?? replicas
        var total = weight * UInt64(replicas)
        var claims: [Claim] = []
        for members in domains {
            let fixed = members.reduce(0) { $0 + (stores[$1].fixed ?? 0) }
            let free = members.filter { stores[$0].fixed == nil }
            func amount(_ count: Int) -> UInt64 {
                let all = weight * UInt64(min(members.count, count))
                return min(all - min(all, fixed), weight * UInt64(free.count))
            }
            total -= min(total, fixed)
            let capacity = free.reduce(0) { $0 + stores[$1].capacity }
            claims.append(Claim(capacity: capacity, bounds: amount(most - 1)...amount(most)))
        }
        var shares = stores.map { $0.fixed ?? 0 }
        for (members, amount) in zip(domains, divide(total, among: claims)) {
            let free = members.filter { stores[$0].fixed == nil }
            let claims = free.map { Claim(capacity: stores[$0].capacity, bounds: 0...weight) }
            for (index, share) in zip(free, divide(amount, among: claims)) { shares[index] = share }
        }
        return shares
    }

    /// Divides by capacity. Each round fixes the claims on the side that exceeds its bounds by
    /// more, and divides the rest again (Bitran and Hax, 1981).
    private static func divide(_ total: UInt64, among claims: [Claim]) -> [UInt64] {
        var shares = claims.map { _ in UInt64(0) }
        var open = Array(claims.indices)
        var rest = total
        while !open.isEmpty {
            let capacity = open.reduce(0) { $0 + claims[$1].capacity }
            var (excess, lack): (UInt64, UInt64) = (0, 0)
            for index in open {
                let share = rest.scaled(by: claims[index].capacity, over: capacity)
                shares[index] = share
                excess += share - min(share, claims[index].bounds.upperBound)
                lack += max(share, claims[index].bounds.lowerBound) - share
            }
            guard excess > 0 || lack > 0 else { break }
            open.removeAll { index in
                let bounds = claims[index].bounds
                let bound = excess >= lack ? bounds.upperBound : bounds.lowerBound
                guard excess >= lack ? shares[index] > bound : shares[index] < bound else {
                    return false
                }
                shares[index] = bound
                rest -= min(rest, bound)
                return true
            }
        }
        return shares
    }
}

extension UInt64 {
    /// Multiplies and divides without an overflow. A divisor of 0 counts as 1.
    func scaled(by factor: UInt64, over divisor: UInt64) -> UInt64 {
        UInt64(clamping: UInt128(self) * UInt128(factor) / UInt128(Swift.max(divisor, 1)))
    }
}
