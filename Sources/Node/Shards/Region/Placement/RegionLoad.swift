/// Measures the commands of a region, and finds a key that divides them.
///
/// The samples of one window propose borders, and those of the next one test them. So neither one
/// hot key nor keys that are appended in order cause splits, which would leave all of the load in
/// one half. Few writes may cross the border. History otherwise: (1) transfers between random
/// accounts fill a loop, (2) after the split half of them cost four times as much, (3) both loops
/// are full, and split again.
internal import Base
internal import Commands
internal import Placement
internal import Transactions

struct RegionLoad: Sendable {
    /// The samples on each side of a proposed border, and the writes on both.
    private struct Border: Sendable {
        var key: Key
        var below = 0
        var above = 0
        var crossingWrites = 0
    }

    private struct Window: Sendable {
        var reads: UInt64 = 0
        var writes: UInt64 = 0
        /// The keys that imports and restores have written.
        var bulkKeys: UInt64 = 0
        var otherCommands: UInt64 = 0
        /// The first keys of the latest samples, as a ring.
        var keys: [Key] = []
        var borders: [Border] = []
        var samples = 0
        var sampledWrites = 0
    }

    /// Commands between two samples. A prime, so that periodic requests are sampled evenly.
    private static let sampleInterval: UInt64 = 13
    /// Enough samples to find the median within about a tenth of the load.
    private static let sampleCount = 32

    /// Commands per second in the last window.
    private(set) var rate: UInt64 = 0
    private var writeRate: UInt64 = 0
    /// A border with at least a quarter of the load on each side; nil while that is unknown.
    private(set) var splitKey: Result<Key, SplitObstacle>?
    private var window = Window()
    private var windowStart: Instant?
    /// Only a busy region keeps samples, so that their memory does not grow with the regions.
    private var isSampling = false

    /// Whether no window is open, and no command has arrived that would open one.
    var isIdle: Bool { windowStart == nil && window.reads + window.writes == 0 }

    var rates: CommandRates { CommandRates(reads: rate - writeRate, writes: writeRate) }

    /// - Parameter count: the commands of its request.
    // Hot path: every command.
    mutating func record(_ command: Command, oneOf count: Int) {
        let isWrite = command.isWrite
        if isWrite { window.writes += 1 } else { window.reads += 1 }
        guard isSampling else { return }
        if isWrite, command.operationCount * count >= Limits.bulkWrites {
            window.bulkKeys += UInt64(command.operationCount)
        } else {
            window.otherCommands += 1
        }
        guard (isWrite ? window.writes : window.reads).isMultiple(of: Self.sampleInterval),
            let extent = command.storedExtent
        else { return }
        sample(extent, isWrite: isWrite)
    }

    private mutating func sample(_ extent: KeyRange, isWrite: Bool) {
        if window.keys.count < Self.sampleCount {
            window.keys.append(extent.start)
        } else {
            window.keys[window.samples % Self.sampleCount] = extent.start
        }
        window.samples += 1
        if isWrite { window.sampledWrites += 1 }
        for index in window.borders.indices {
            if window.borders[index].key <= extent.start {
                window.borders[index].above += 1
            } else if !extent.contains(window.borders[index].key) {
                window.borders[index].below += 1
            } else if isWrite {
                window.borders[index].crossingWrites += 1
            }
        }
    }

    /// - Parameter busyRate: the rate from which the region looks for a split key.
    mutating func endWindowWhenDue(at now: Instant, after length: Duration, busyRate: UInt64) {
        guard !isIdle else { return }
        let start = windowStart ?? now
        windowStart = start
        guard start + length <= now else { return }
        let milliseconds = (now.nanoseconds - start.nanoseconds) / 1_000_000
        rate = (window.reads + window.writes) * 1_000 / milliseconds
        writeRate = window.writes * 1_000 / milliseconds
        isSampling = rate >= max(1, busyRate)
        splitKey = isSampling ? bestBorder : nil
        let keys = isSampling && window.keys.count == Self.sampleCount ? window.keys.sorted() : []
        let middle = keys.dropFirst(keys.count / 4).dropLast(keys.count / 4)
        (window, windowStart) = (
            Window(borders: middle.map { Border(key: $0) }), rate == 0 ? nil : now
        )
    }

    private var bestBorder: Result<Key, SplitObstacle>? {
        if window.bulkKeys > window.otherCommands {
            return .failure(.bulkWrites)
        }
        guard !window.borders.isEmpty, window.samples >= Self.sampleCount else { return nil }
        let cheap = window.borders.filter {
            $0.crossingWrites * 100 <= window.sampledWrites * Limits.crossingWritesPercent
        }
        guard let best = cheap.max(by: { min($0.below, $0.above) < min($1.below, $1.above) }),
            4 * min(best.below, best.above) >= window.samples
        else { return .failure(cheap.count < window.borders.count ? .crossingWrites : .fewKeys) }
        return .success(best.key)
    }
}

extension Command {
    /// A step of a restore counts as many as a block of small keys.
    fileprivate var operationCount: Int {
        if case .restore = self { Limits.keysPerPart } else { max(1, work?.then.count ?? 1) }
    }
}
