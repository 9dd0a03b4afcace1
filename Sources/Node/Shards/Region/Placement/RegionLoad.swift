/// Measures the commands of a region, and finds a key that divides them.
///
/// The samples of one window propose borders, and those of the next one test them. So neither one
/// hot key nor keys that are appended in order cause splits, which would leave all of the load in
/// one half. Few writes may cross the border. History otherwise: (1) transfers between random
/// accounts fill a loop, (2) after the split half of them cost four times as much, (3) both loops
/// are full, and split again.
///
/// A costly command counts as several, in the rate and in the samples. Only its work on the event
/// loop counts, because the reader threads serve all regions and gain nothing from a split.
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
        /// The cost of bulk writes, in commands. It is no part of the rate, because imports end.
        var bulkCost: UInt64 = 0
        /// The first keys of a uniform choice among the samples (reservoir sampling).
        var keys: [Key] = []
        var borders: [Border] = []
        var samples = 0
        var sampledWrites = 0
    }

    /// Commands between two samples. A prime, so that periodic requests are sampled evenly.
    private static let sampleInterval: UInt64 = 13
    /// Enough samples to find the median within about a tenth of the load.
    private static let sampleCount = 32
    /// The work that counts as one more command: about 30 µs. A small command needs less.
    static let workPerCommand = 8

    /// Commands per second in the last window.
    private(set) var rate: UInt64 = 0
    private var writeRate: UInt64 = 0
    /// A border with at least a quarter of the load on each side.
    private(set) var splitKey = Result<Key, SplitObstacle>.failure(.measuring)
    private var generator = SeededGenerator(seed: 0)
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
        guard isSampling else { return window.otherCommands += 1 }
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

    /// Adds the work of a command that `record` has counted once.
    /// - Parameter isReplicated: whether the followers have that work too.
    mutating func add(work: Int, of command: Command, isReplicated: Bool) {
        let (count, isWrite) = (UInt64(work / Self.workPerCommand), command.isWrite)
        if isWrite, command.operationCount >= Limits.bulkWrites { return window.bulkCost += count }
        let before = isReplicated ? window.writes : window.reads
        if isReplicated { window.writes += count } else { window.reads += count }
        let due = before / Self.sampleInterval..<(before + count) / Self.sampleInterval
        guard isSampling, !due.isEmpty, let extent = command.storedExtent else { return }
        for _ in due { sample(extent, isWrite: isWrite) }
    }

    private mutating func sample(_ extent: KeyRange, isWrite: Bool) {
        if window.keys.count < Self.sampleCount {
            window.keys.append(extent.start)
        } else {
            let place = Int(generator.next() % UInt64(window.samples + 1))
            if place < Self.sampleCount { window.keys[place] = extent.start }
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

    /// - Parameter busyRate: the rate from which the region looks for a split key; nil if its
    ///   loop is not busy.
    mutating func endWindowWhenDue(at now: Instant, after length: Duration, busyRate: UInt64?) {
        guard !isIdle else { return }
        let start = windowStart ?? now
        windowStart = start
        guard start + length <= now else { return }
        let milliseconds = (now.nanoseconds - start.nanoseconds) / 1_000_000
        rate = (window.reads + window.writes) * 1_000 / milliseconds
        writeRate = window.writes * 1_000 / milliseconds
        // Work is estimated from sizes, and dense JSON on a slow processor takes up to this factor
        // longer. Without this margin, costly commands would fill the loop below `busyRate`.
        let workFactorMax: UInt64 = 8
        let commandRate = window.otherCommands * 1_000 / milliseconds
        let rateMax = commandRate + (rate - commandRate) * workFactorMax
        isSampling = rateMax >= max(1, busyRate ?? .max)
        splitKey = busyRate == nil ? .failure(.measuring) : bestBorder
        let keys = isSampling && window.keys.count == Self.sampleCount ? window.keys.sorted() : []
        let middle = keys.dropFirst(keys.count / 4).dropLast(keys.count / 4)
        (window, windowStart) = (
            Window(borders: middle.map { Border(key: $0) }), rate == 0 ? nil : now
        )
    }

    private var bestBorder: Result<Key, SplitObstacle> {
        guard window.bulkKeys <= window.otherCommands,
            window.bulkCost <= window.reads + window.writes
        else { return .failure(.bulkWrites) }
        guard isSampling else { return .failure(.otherWork) }
        guard !window.borders.isEmpty, window.samples >= Self.sampleCount else {
            return .failure(.measuring)
        }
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
