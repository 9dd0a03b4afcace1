/// Turns the processor time of the event loops into their use in the last two windows.
///
/// Wall time would also count a loop that waits for a processor, which no split helps.
internal import Base

/// The percent of a processor that one event loop has used.
package struct LoopUse: Hashable, Sendable {
    var last: Int
    var before: Int

    package init(last: Int, before: Int) { (self.last, self.before) = (last, before) }

    var wasBusyLately: Bool { last > Limits.busyLoopPercent }
    var isBusy: Bool { min(last, before) > Limits.busyLoopPercent }
    var isCalm: Bool { max(last, before) < Limits.calmLoopPercent }
}

struct LoopMeter: Sendable {
    /// By core; empty during the first window.
    private(set) var uses: [LoopUse] = []
    private var start: (at: Instant, times: [Duration])?

    mutating func note(_ times: [Duration], at now: Instant, window: Duration) {
        guard let (begun, old) = start, old.count == times.count else {
            return start = (now, times)
        }
        guard begun + window <= now else { return }
        let length = now.since(begun).wholeNanoseconds
        uses = times.indices.map { core in
            let used = max(.zero, times[core] - old[core]).wholeNanoseconds
            return LoopUse(
                last: Int(used * 100 / length), before: core < uses.count ? uses[core].last : 0)
        }
        start = (now, times)
    }
}
