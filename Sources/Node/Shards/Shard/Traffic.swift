/// Counts the reads and writes that the regions of one core serve, and samples their keys.
///
/// A command costs an increment and a countdown. A window begins by keeping every key; whenever its
/// samples are full it drops half of them, and from then on takes half as many. So a light load is
/// known exactly, and a heavy one costs a few thousand samples per window. The gaps are random, so
/// that a client which repeats a sequence of keys is sampled evenly.
package import Base
package import Commands
package import Placement
internal import Raw
package import Replication
internal import Transactions

package struct Traffic: Sendable {
    /// With at least half as many left, a key with 2 % of the load is nearly always found.
    private static let samplesMax = 1_024
    private static let sampledKeyBytesMax = 256 << 10
    /// The operations of one transaction whose keys are sampled.
    private static let keysPerCommand = 16
    /// A key with fewer samples may be any key of an even load.
    private static let samplesPerKeyMin = 5
    private static let length = Duration.seconds(Limits.trafficSeconds)

    private struct Window: Sendable {
        /// By the slot of the region.
        var regions: [(group: GroupID, counts: LoadReport.Counts)] = []
        var samples: [(target: LoadReport.Target, isWrite: Bool)] = []
        var keyBytes = 0
        /// The number of commands that a sample stands for.
        var weight: UInt64 = 1
    }

    private var current = Window()
    private var previous = Window()
    private var end = Instant.origin
    private var commandsUntilSample: UInt64 = 1
    private var generator = SeededGenerator(seed: 0)

    package init() {}

    // Hot path: every command.
    package mutating func record(
        _ command: Command, in group: GroupID, slot: Int, at now: Instant
    ) {
        guard command.isOfClient else { return }
        prepare(slot, for: group, at: now)
        if command.isWrite {
            current.regions[slot].counts.writes &+= 1
        } else {
            current.regions[slot].counts.reads &+= 1
        }
        commandsUntilSample -= 1
        if commandsUntilSample == 0 { sample(command, in: group) }
    }

    @inline(__always)
    mutating func add(work: Int, in group: GroupID, slot: Int, at now: Instant) {
        guard work > 0 else { return }
        prepare(slot, for: group, at: now)
        current.regions[slot].counts.work &+= UInt64(work)
    }

    @inline(__always)
    private mutating func prepare(_ slot: Int, for group: GroupID, at now: Instant) {
        if end <= now { beginWindow(at: now) }
        while current.regions.count <= slot { current.regions.append((group, .init())) }
        if current.regions[slot].group != group { current.regions[slot] = (group, .init()) }
    }

    /// The counts of the last `Limits.trafficSeconds`. The earlier window counts by the share of it
    /// that lies in this period.
    package func report(at now: Instant) -> LoadReport {
        var traffic = self
        if end <= now { traffic.beginWindow(at: now) }
        let whole = Self.length.wholeNanoseconds / 1_000_000
        let share = min(traffic.end.since(now).wholeNanoseconds / 1_000_000, whole)
        var all = LoadReport()
        var sampleCounts: [LoadReport.Target: Int] = [:]
        for (window, share) in [(traffic.current, whole), (traffic.previous, share)] {
            func scaled(_ counts: LoadReport.Counts, by weight: UInt64) -> LoadReport.Counts {
                .init(
                    reads: (counts.reads * weight * share + whole / 2) / whole,
                    writes: (counts.writes * weight * share + whole / 2) / whole)
            }
            for (group, counts) in window.regions {
                var part = scaled(counts, by: 1)
                part.work = (counts.work * share + whole / 2) / whole
                all.regions[group, default: .init()].add(part)
            }
            var keys: [LoadReport.Target: LoadReport.Counts] = [:]
            for (target, isWrite) in window.samples {
                keys[target, default: .init()].add(isWrite ? .init(writes: 1) : .init(reads: 1))
            }
            for (target, counts) in keys {
                sampleCounts[target, default: 0] += Int(counts.total)
                all.keys[target, default: .init()].add(scaled(counts, by: window.weight))
            }
        }
        all.regions = all.regions.filter { $0.value.total > 0 }
        let isExact = traffic.current.weight == 1 && traffic.previous.weight == 1
        all.keys = all.keys.filter { target, counts in
            counts.total > 0 && (isExact || sampleCounts[target] ?? 0 >= Self.samplesPerKeyMin)
        }
        var report = LoadReport()
        report.add(all)
        return report
    }

    private mutating func beginWindow(at now: Instant) {
        let isNext = now < end + Self.length
        (previous, current) = (isNext ? current : Window(), Window())
        end = (isNext ? end : now) + Self.length
        commandsUntilSample = 1
    }

    @inline(never)
    private mutating func sample(_ command: Command, in group: GroupID) {
        func keep(_ key: Key, in space: KeySpace, isRange: Bool = false, isWrite: Bool) {
            current.samples.append((.init(key, in: space, of: group, isRange: isRange), isWrite))
            current.keyBytes += key.bytes.count
        }
        if case .raw(.get(let key)) = command {
            keep(key, in: .raw, isWrite: false)
        } else if let key = command.writtenKey {
            keep(key, in: .raw, isWrite: true)
        } else if let range = command.rawRange {
            keep(range.start, in: .raw, isRange: true, isWrite: command.isWrite)
        } else if let work = command.sampledWork {
            // A condition usually names a key that is written too, which is one use of that key.
            let operations = work.then.isEmpty ? work.otherwise : work.then
            for operation in operations.prefix(Self.keysPerCommand) {
                if let key = operation.key {
                    keep(key, in: .versioned, isWrite: operation.isWrite)
                    continue
                }
                guard let range = operation.extent else { continue }
                let isRange =
                    range.end?.bytes.count != range.start.bytes.count + 1
                    || range != KeyRange(only: range.start)
                keep(range.start, in: .versioned, isRange: isRange, isWrite: operation.isWrite)
            }
        }
        while current.samples.count > Self.samplesMax || current.keyBytes > Self.sampledKeyBytesMax
        {
            var generator = generator.split()
            current.samples.removeAll { _ in generator.chance(1, in: 2) }
            current.keyBytes = current.samples.reduce(0) { $0 + $1.target.key.bytes.count }
            current.weight *= 2
        }
        commandsUntilSample = 1 + generator.next() % (2 * current.weight - 1)
    }
}

extension Command {
    /// What a transaction does in one region.
    fileprivate var sampledWork: Transaction? {
        if case .transaction(let transaction) = self { return transaction }
        if case .commitStep(.prewrite(let part)) = self { return part.work }
        return nil
    }

    /// False for the other steps of a commit, for timestamps, and for the cluster's own work.
    fileprivate var isOfClient: Bool {
        if case .raw = self { return true }
        if case .commitStep(.prewrite) = self { return true }
        guard case .transaction(let transaction) = self else { return false }
        if !transaction.hasLoneOperation, !transaction.then.isEmpty { return true }
        switch transaction.then.first ?? transaction.otherwise.first {
        case .expire?, .inspect?, .configure?: return false
        case nil: return !transaction.comparisons.isEmpty
        default: return true
        }
    }
}
