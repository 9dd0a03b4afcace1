/// The peaks of a region's load under its leader, which decide whether it may merge.
internal import Base
internal import Placement

struct RegionUse: Sendable {
    /// The commands per second that count as a thousandth of an event loop, at the least. So a
    /// region with few commands is not blamed for the other work of a busy loop.
    private static let ratePerPermille: UInt64 = 4

    /// A new leader does not know the load of its predecessor, and begins with its election.
    private let since: Instant
    /// The last time of each load that is higher than all later ones, the earliest first. So there
    /// are at most `Limits.mergeLoadPermille`.
    private var peaks: [(permille: Int, at: Instant)] = []

    init(since now: Instant = .origin) { since = now }

    /// Gives the region its share of the loop's time, by its share of the commands.
    mutating func note(rate: UInt64, onCore core: Int, _ loads: StoreLoads, at now: Instant) {
        guard rate > 0 else { return }
        let all = max(rate, core < loads.cores.count ? loads.cores[core] : 0)
        let share = min(
            UInt64(10 * loads.loop(core).last) * rate / all, rate / Self.ratePerPermille)
        let permille = min(Int(share), Limits.mergeLoadPermille)
        while let last = peaks.last, last.permille <= permille { peaks.removeLast() }
        if permille > 0 { peaks.append((permille, now)) }
    }

    /// The most thousandths of a loop that it has needed lately; nil if that is not known.
    func peak(within period: Duration, at now: Instant) -> Int? {
        guard since + period <= now else { return nil }
        return peaks.first { now < $0.at + period }?.permille ?? 0
    }
}
