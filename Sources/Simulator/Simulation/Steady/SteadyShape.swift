/// The parameters that a seed selects for a steady world: its pace, its limits and its load.
///
/// Faults of large sizes and long times need only the right proportions, as with FoundationDB's
/// knobs. A range of 50 keys outlasts a step's timeout if a key takes 100 ms, and a minute is a
/// long time if outcomes are kept for ten seconds. Some worlds keep them for a day, and run for
/// days.
internal import Base
internal import Node
internal import Raft
internal import Storage
internal import Transactions

struct SteadyShape: Sendable {
    /// Every client begins its work in each round, unless it is still busy.
    static let roundCount = 24
    /// A world with this pause between its rounds runs for three days under load.
    private static let longestRoundPause = Duration.seconds(3 * 3_600)

    private(set) var cluster = Shape()
    /// The versioned keys at which regions split before the load begins.
    private(set) var borders: [Key] = []
    private(set) var loads: [SteadyLoad] = []
    private(set) var faults: [SteadyFault] = []
    /// Whether some replies between stores lose their keys and values, as in a full queue.
    private(set) var hasFullQueues = false

    /// The reader threads that long reads may take.
    let readerThreads: Int
    /// How long a reader thread needs for one seek or one record.
    let visitTime: Duration
    /// The number of keys in a large range.
    let rangeKeys: Int
    /// The size of a long key, and of a large value.
    let keyBytes: Int
    let valueBytes: Int
    let roundPause: Duration
    private(set) var cleanup: CleanupSettings
    private(set) var rules = RuleLimits()
    private(set) var looksInline = Limits.looksInline
    private var entryBytes = Limits.entryBytes
    private let quietRoundsBeforeSleep: Int
    private let isCrowded: Bool

    init(nodes: Int, load: SteadyLoad?, from generator: inout SeededGenerator) {
        let drawnLoads = SteadyLoad.allCases.shuffled(using: &generator).prefix(3)
        loads = load.map { [$0] } ?? Array(drawnLoads)
        readerThreads = generator.pick(1...2)
        visitTime = .microseconds(
            generator.pick(generator.pick([1...20, 500...10_000, 50_000...250_000])))
        rangeKeys = generator.pick(48...64)
        keyBytes = generator.pick(40...120)
        valueBytes = generator.pick(4_000...8_000)
        quietRoundsBeforeSleep = generator.pick(1...3)
        isCrowded = generator.chance(1, in: 2)
        // The readers are idle for most of a round, or no load would be steady.
        let heaviest = visitTime * rangeKeys * (loads.map(\.rangeReads).max() ?? 1)
        let pause = generator.pick([.seconds(1), .seconds(30), Self.longestRoundPause])
        roundPause = max(pause, heaviest * 6)
        cleanup = Self.drawnCleanup(forRoundsOf: roundPause, from: &generator)
        drawCluster(of: nodes, from: &generator)
        drawFaults(from: &generator)
        drawLimits(from: &generator)
    }

    /// The largest requests of the loads stay just within the limits that would refuse them.
    private mutating func drawLimits(from generator: inout SeededGenerator) {
        entryBytes = generator.pick(500...16_000)
        looksInline = generator.pick(4...32)
        rules.bytesPerPage = generator.pick([200, 16_000])
        rules.answerBytes = generator.pick(128...256) << 10
        rules.keptIntentBytes = 100
        rules.keysPerRangeDelete = rangeKeys
        rules.keyBytesPerRangeDelete = rangeKeys * keyBytes
        cluster.unsyncedBytesLimit = generator.pick([32, 1_024]) << 10
        cluster.commits.stepTimeout = .milliseconds(generator.pick(2_000...5_000))
    }

    private static func drawnCleanup(
        forRoundsOf round: Duration, from generator: inout SeededGenerator
    ) -> CleanupSettings {
        let history = Duration.milliseconds(round.wholeMilliseconds / 10 * generator.pick(6...10))
        var cleanup = CleanupSettings(
            historyKept: history, roundPause: history / generator.pick(2...4))
        cleanup.holdsMax = generator.pick([2, 4, 64])
        cleanup.visitsPerStep = generator.pick([8, 64, 1_000])
        cleanup.bytesPerEntry = generator.pick([200, 2_000])
        cleanup.writtenKeys.byteCount = cleanup.bytesPerEntry
        // A third of the worlds have large regions, in which sparse garbage waits.
        let postpones = cleanup.holdsMax == 4
        cleanup.unmeasuredRegionBytes = postpones ? 1 << 40 : 0
        cleanup.postponedMax = postpones ? cleanup.roundPause * 3 : .zero
        cleanup.bytesReadPerVersion = 0
        cleanup.expiriesPerEntry = generator.pick([2, 16])
        cleanup.expiryPause = .milliseconds(generator.pick(100...2_000))
        guard round < longestRoundPause else { return cleanup }
        cleanup.holdAgeMax = round * generator.pick(2...100)
        cleanup.outcomeKept = round * generator.pick(4...6)
        cleanup.outcomePause = round * generator.pick(1...2)
        return cleanup
    }

    private mutating func drawCluster(of nodes: Int, from generator: inout SeededGenerator) {
        cluster.nodes = nodes
        cluster.cores = generator.pick([1, 1, 2])
        // The world itself sends no requests and injects no faults.
        (cluster.clients, cluster.duration) = (0, .zero)
        cluster.syncMicroseconds = UInt64(generator.pick(200...4_000))
        cluster.networkMicroseconds = UInt64(generator.pick(100...1_000))
        cluster.electionMilliseconds = Int64(generator.pick(300...900))
        cluster.coldOfTen = generator.pick([0, 0, 2])
        cluster.entriesScannedInline = generator.pick(0...64)
        cluster.readsWaitingLimit = generator.pick(64...256)
        cluster.logBytesKept = generator.pick(0...20_000)
        cluster.commits.keysPerPart = generator.pick([16, Limits.keysPerPart])
        cluster.commits.lockTimeToLive = .milliseconds(generator.pick(1_000...2_000))
        guard generator.chance(4, in: 5) else { return }
        let inner = loads.compactMap(\.innerBorder).filter { _ in generator.chance(3, in: 4) }
        borders = ([SteadyLoad.middle] + inner).map { Key(utf8: $0) }
    }

    private mutating func drawFaults(from generator: inout SeededGenerator) {
        hasFullQueues = cluster.nodes > 1 && generator.chance(1, in: 4)
        // A term has to be longer than the recovery from a fault.
        guard cleanup.outcomePause > SteadyFaults.aftermath * 3, generator.chance(2, in: 3) else {
            return
        }
        faults = cluster.nodes > 1 ? SteadyFault.allCases : [.restart]
        faults = Array(faults.shuffled(using: &generator).prefix(generator.pick(1...2)))
    }

    func adjust(_ settings: inout ShardSettings, _ raft: inout RaftSettings) {
        settings.cleanup = cleanup
        (settings.rules, settings.entryBytes, settings.looksInline) = (
            rules, entryBytes, looksInline
        )
        settings.timeRecordedEvery = roundPause / 4
        settings.sweepPause = roundPause / 4
        if isCrowded { settings.regionsUncrowded = 1 }
        raft.quietRoundsBeforeSleep = quietRoundsBeforeSleep
    }

    // MARK: What the checkers expect

    /// The longest time for one log entry, from a gateway and back.
    var roundTrip: Duration {
        let network = cluster.nodes > 1 ? 4 * cluster.networkMicroseconds : 0
        return .microseconds(500 + cluster.syncMicroseconds + cluster.applyMicroseconds + network)
    }

    /// The last write of an entry may pass the limit. The largest one has about 40 KiB.
    var entryBytesMax: Int { entryBytes + 48 << 10 }

    /// Clients read no version that they have known for longer.
    var readAgeMax: Duration { roundPause * 3 / 2 }

    /// A version is read at the greatest age, and its hold is merged with a later one. A new leader
    /// holds it again. Then region 1 and the version's region need a few rounds each. The version's
    /// removal may wait for the end of its period, and then be postponed.
    var versionLifetime: Duration {
        let lateness = cleanup.holdTime * 2 / (cleanup.holdsMax - 1)
        return max(readAgeMax, cleanup.historyKept) + cleanup.holdTime * 2 + lateness
            + cleanup.roundPause * 6 + cleanup.postponedMax * 2
    }

    /// The time of region 1 may be slow by a tenth, and a verdict waits for the safe point.
    var outcomeLifetime: Duration {
        max(cleanup.outcomeKept, versionLifetime) * 9 / 8 + cleanup.outcomePause * 4
    }

    var summary: String {
        """
        steady, \(cluster.nodes) nodes, \(cluster.cores) cores, rounds of \(roundPause.text), \
        \(readerThreads) readers at \(visitTime.wholeNanoseconds / 1_000) µs, \
        history \(cleanup.historyKept.text), outcomes \(cleanup.outcomeKept.text), \
        \(cluster.commits.keysPerPart) keys per part, \
        borders [\(borders.map(\.shown).joined(separator: " "))], \
        faults [\(faults.map { "\($0)" }.joined(separator: " "))], full queues \(hasFullQueues), \
        loads [\(loads.map { "\($0)" }.joined(separator: " "))]
        """
    }
}

extension SeededGenerator {
    mutating func pick(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &self) }

    mutating func pick<Item>(_ items: [Item]) -> Item { items[pick(0...items.count - 1)] }

    mutating func pick(upTo longest: Duration) -> Duration {
        .nanoseconds(next() % (longest.wholeNanoseconds + 1))
    }
}

extension Duration {
    var wholeMilliseconds: Int { Int(wholeNanoseconds / 1_000_000) }
}
