/// Measures the commands of a region, and finds a key that divides them.
///
/// The median of one window's samples is used only if it also divides the samples of the next
/// window. So neither one hot key nor keys that are appended in order cause splits, which would
/// leave all of the load in one half.
internal import Base
internal import Commands
internal import Placement
internal import Replication

struct RegionLoad: Sendable {
    /// Commands between two samples. A prime, so that periodic requests are sampled evenly.
    private static let sampleInterval: UInt64 = 13
    /// Enough samples to find the median within about a tenth of the load.
    private static let sampleCount = 32

    /// Commands per second in the last window.
    private(set) var rate: UInt64 = 0
    private var writeRate: UInt64 = 0
    /// A border with at least a quarter of the load on each side.
    private(set) var splitKey: Key?

    private var count: UInt64 = 0
    private var writeCount: UInt64 = 0
    private var windowStart: Instant?
    /// The latest sampled keys, as a ring.
    private var samples: [Key] = []
    private var lastMedian: Key?
    /// Only a busy region keeps samples, so that their memory does not grow with the regions.
    private var isSampling = false

    /// Whether no window is open, and no command has arrived that would open one.
    var isIdle: Bool { windowStart == nil && count == 0 }

    var rates: CommandRates { CommandRates(reads: rate - writeRate, writes: writeRate) }

    // Hot path: every command of a split region.
    mutating func record(_ command: Command) {
        count += 1
        if command.isWrite { writeCount += 1 }
        guard isSampling, count % Self.sampleInterval == 0, let key = command.storedExtent?.start
        else { return }
        if samples.count < Self.sampleCount {
            samples.append(key)
        } else {
            samples[Int(count / Self.sampleInterval) % Self.sampleCount] = key
        }
    }

    /// - Parameter busyRate: the rate from which the region looks for a split key.
    mutating func endWindowWhenDue(at now: Instant, after window: Duration, busyRate: UInt64) {
        guard !isIdle else { return }
        let start = windowStart ?? now
        windowStart = start
        guard start + window <= now else { return }
        let milliseconds = (now.nanoseconds - start.nanoseconds) / 1_000_000
        (rate, writeRate) = (count * 1_000 / milliseconds, writeCount * 1_000 / milliseconds)
        let isComplete = samples.count == Self.sampleCount
        let below = lastMedian.map { median in samples.count { $0 < median } } ?? 0
        let isDivided = 4 * min(below, samples.count - below) >= Self.sampleCount
        isSampling = rate >= busyRate
        splitKey = isSampling && isComplete && isDivided ? lastMedian : nil
        lastMedian = isComplete ? samples.sorted()[Self.sampleCount / 2] : nil
        (count, writeCount, windowStart, samples) = (0, 0, rate == 0 ? nil : now, [])
    }
}
