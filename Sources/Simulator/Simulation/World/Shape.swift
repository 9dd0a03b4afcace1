/// The parameters that a seed selects: cluster size, load and faults.
///
/// This is swarm testing (Groce et al., ISSTA 2012). Each seed disables some faults and operations,
/// because a fault that is always present hides the bugs that need its absence.
package import Base
package import Failpoints
internal import Transactions

package enum Fault: String, CaseIterable, Hashable, Sendable {
    case crash
    case pause
    case wallJump
    case diskFull
    case diskFailure
    /// The engine drops expired values, as a compaction does.
    case compaction
    /// Some links between nodes are cut.
    case partition
    /// A whole node pauses for longer than an election takes.
    case freeze
    /// The operator requests a leadership transfer.
    case transfer
    /// A store joins the group or is removed from it.
    case membership
    /// A store loses its disk, and comes back as a new one.
    case wipe
    /// All nodes are restarted, one after the other.
    case rollingRestart
    /// The leader is isolated, paused or crashed.
    case targeted
    /// A region splits. `SplitShape` decides when, and not `Shape.faults`.
    case split

    fileprivate static let periodic = allCases.filter { $0 != .split }

    /// Whether the fault needs several nodes.
    var isOfClusters: Bool {
        switch self {
        case .partition, .freeze, .transfer, .membership, .wipe, .rollingRestart, .targeted: true
        case .crash, .pause, .wallJump, .diskFull, .diskFailure, .compaction, .split: false
        }
    }

    /// The range of mean intervals between two such faults on a single node, in milliseconds.
    fileprivate var intervals: ClosedRange<UInt64> {
        switch self {
        case .crash, .split: 100...1_500
        case .pause: 20...400
        case .wallJump: 100...800
        case .diskFull: 200...1_500
        case .diskFailure: 400...2_000
        case .compaction: 50...500
        case .partition, .freeze, .transfer, .membership, .wipe, .rollingRestart, .targeted:
            intervalsInCluster
        }
    }

    /// The intervals in a cluster are longer, because elections are slow.
    fileprivate var intervalsInCluster: ClosedRange<UInt64> {
        switch self {
        case .crash, .wallJump, .split: 500...4_000
        case .pause: 100...1_000
        case .diskFull: 1_000...5_000
        case .diskFailure: 2_000...8_000
        case .compaction: 200...2_000
        case .partition: 500...5_000
        case .freeze: 1_000...6_000
        case .transfer, .membership, .targeted: 300...3_000
        case .wipe: 1_000...4_000
        case .rollingRestart: 3_000...8_000
        }
    }
}

package enum OperationKind: String, CaseIterable, Hashable, Sendable {
    case get, put, conditionalPut, compareAndSwap, delete, conditionalDelete
    case deleteRange, scan, count, batch, touch, increment
}

package struct Shape: Sendable {
    package var nodes = 1
    /// Additional stores that may join the group.
    package var spares = 0
    package var cores = 1
    package var clients = 4
    /// Clients of the versioned key space, not counting those of the bank.
    package var versionedClients = 3
    package var keys = 6
    /// Simulated time during which clients send and faults happen.
    package var duration = Duration.seconds(2)
    /// The enabled faults, each with its mean interval.
    package var faults: [(fault: Fault, everyMilliseconds: UInt64)] = []
    package var weights: [(kind: OperationKind, weight: UInt64)] = OperationKind.allCases.map {
        ($0, 1)
    }
    package var thinkMicroseconds: UInt64 = 2_000
    package var syncMicroseconds: UInt64 = 1_000
    package var applyMicroseconds: UInt64 = 100
    /// The mean time between two flushes of the data; 0: none.
    package var flushMilliseconds: UInt64 = 20
    /// One sync in this many takes a hundred times as long; 0: none.
    package var slowSyncEvery: UInt64 = 0
    package var coldOfTen: UInt64 = 0
    package var readMicroseconds: UInt64 = 200
    package var crossCoreMicroseconds: UInt64 = 20
    package var driftPartsPerMillion: Int64 = 0
    package var timeToLiveOfTen: UInt64 = 0
    /// One request in this many has a short time-out; 0: none.
    package var shortTimeoutEvery: UInt64 = 0
    /// One request in this many is abandoned by its client; 0: none.
    package var leavesEvery: UInt64 = 0
    package var largeValueEvery: UInt64 = 0
    package var unsyncedBytesLimit = 1 << 20
    package var readsWaitingLimit = 64
    package var entriesScannedInline = 4
    /// The longest that a message between nodes usually takes.
    package var networkMicroseconds: UInt64 = 500
    /// One message in this many takes a hundred times as long; 0: none.
    package var slowEvery: UInt64 = 0
    /// The bandwidth of a link; 0: unlimited. An ordinary write may take several heartbeat
    /// intervals.
    package var linkBytesPerSecond: UInt64 = 0
    /// How much of the log a replica keeps for lagging followers.
    package var logBytesKept = 100_000
    /// The minimum election timeout.
    package var electionMilliseconds: Int64 = 900
    /// The limit of uncommitted bytes in a leader's log.
    package var uncommittedBytes = 64 << 20
    /// The limit of entries in flight to one follower.
    package var windowEntries = 8_192
    package var lossOfThousand: UInt64 = 0
    package var doubledOfThousand: UInt64 = 0
    /// The longest that a node stays down after a crash.
    package var downMilliseconds: UInt64 = 100
    /// The upper bound of the random request timeouts; 0: the node's default.
    package var timeoutMilliseconds: UInt64 = 0
    /// Probability, in tenths, of a targeted fault on a new leader or during a membership change.
    package var targetedFaultsOfTen: UInt64 = 0
    /// Whether a client reads acknowledged keys on other nodes.
    package var hasCrossNodeReader = false
    /// Whether each client always uses the same node.
    package var clientsStay = false
    package var failpoints: [FailpointSetting] = []
    package var commits = CommitShape()
    package var splits = SplitShape()
    package var watches = WatchShape()
    var open = OpenShape()
    var indexes = IndexShape()
    var distances = DistanceShape()
    var readerLimits = RuleLimits()
    /// Short enough that versions in use reach this age during a simulation.
    var historyKept = Duration.milliseconds(400)
    var cleanupPause = Duration.milliseconds(100)
    /// nil: every store has every region.
    package var placement: PlacementShape?

    package init() {}

    /// The number of nodes, including the spare ones.
    var nodeCount: Int { nodes + spares }
    /// The instant at which faults end.
    var healsAt: Instant { .origin + duration }
    var electionNanoseconds: UInt64 { UInt64(electionMilliseconds) * 1_000_000 }
    /// A downtime so short that a leader's lease still depends on the restarted voter.
    var quickRestartNanoseconds: UInt64 { electionNanoseconds / 10 }
    /// The longest that a message and a sync of the log usually take together.
    var hopNanoseconds: UInt64 {
        1_000 * (networkMicroseconds + syncMicroseconds) + distances.longestLatency
    }

    package static func drawn(
        from generator: inout SeededGenerator, duration: Duration
    ) -> Shape {
        var shape = Shape()
        func pick(_ range: ClosedRange<UInt64>) -> UInt64 {
            UInt64.random(in: range, using: &generator)
        }
        func sometimes<T>(_ numerator: UInt64, _ value: T, otherwise: T) -> T {
            generator.chance(numerator, in: 10) ? value : otherwise
        }
        shape.duration = duration
        shape.cores = Int(pick(1...3))
        shape.clients = Int(pick(2...10))
        shape.keys = Int(pick(2...UInt64(SimKeys.all.count)))
        for fault in Fault.periodic where !fault.isOfClusters && generator.chance(1, in: 2) {
            shape.faults.append((fault, pick(fault.intervals)))
        }
        shape.weights = OperationKind.allCases.map { kind in
            (kind, generator.chance(7, in: 10) ? pick(1...10) : 0)
        }
        if shape.weights.allSatisfy({ $0.weight == 0 }) { shape.weights[0].weight = 1 }
        // In a quiet world values live long enough to expire.
        shape.thinkMicroseconds = sometimes(2, pick(10_000...100_000), otherwise: pick(100...5_000))
        shape.syncMicroseconds = sometimes(2, pick(5_000...40_000), otherwise: pick(50...5_000))
        shape.applyMicroseconds = sometimes(2, pick(2_000...20_000), otherwise: pick(10...500))
        shape.flushMilliseconds = sometimes(3, 0, otherwise: pick(2...400))
        shape.slowSyncEvery = sometimes(4, pick(10...100), otherwise: 0)
        shape.coldOfTen = sometimes(6, pick(1...10), otherwise: 0)
        shape.readMicroseconds = pick(20...5_000)
        shape.crossCoreMicroseconds = pick(1...200)
        shape.driftPartsPerMillion = Int64(pick(0...1_000)) - 500
        shape.timeToLiveOfTen = sometimes(5, pick(1...6), otherwise: 0)
        shape.shortTimeoutEvery = sometimes(4, pick(2...20), otherwise: 0)
        shape.leavesEvery = sometimes(3, pick(5...50), otherwise: 0)
        shape.largeValueEvery = sometimes(3, pick(2...10), otherwise: 0)
        if generator.chance(3, in: 10) {
            // A small limit and large values make overload frequent.
            shape.unsyncedBytesLimit = Int(pick(200...4_000))
            shape.largeValueEvery = pick(1...4)
        }
        shape.readsWaitingLimit = Int(sometimes(3, pick(1...4), otherwise: 64))
        shape.entriesScannedInline = Int(pick(0...8))
        shape.failpoints = drawnFailpoints(among: World.failpoints, from: &generator)
        if generator.chance(1, in: 16) {
            // A flood of plain writes, which wait for nothing but the disk.
            shape.weights = shape.weights.map { ($0.kind, $0.kind == .put ? 1 : 0) }
            shape.clients = 10
            shape.syncMicroseconds = max(shape.syncMicroseconds, 20_000)
            shape.unsyncedBytesLimit = 200
            shape.largeValueEvery = 1
        }
        return shape
    }

    /// Draws a cluster. Its load is lower, because it has to run long enough for elections.
    package static func drawn(
        nodes: Int, from generator: inout SeededGenerator, duration: Duration
    ) -> Shape {
        var shape = drawn(from: &generator, duration: duration)
        guard nodes > 1 else { return shape }
        func pick(_ range: ClosedRange<UInt64>) -> UInt64 {
            UInt64.random(in: range, using: &generator)
        }
        shape.nodes = nodes
        shape.cores = Int(pick(1...2))
        shape.clients = Int(pick(3...10))
        shape.thinkMicroseconds = pick(1_000...40_000)
        shape.networkMicroseconds = pick(50...5_000)
        shape.faults = Fault.periodic.filter { _ in generator.chance(1, in: 2) }
            .map { ($0, pick($0.intervalsInCluster)) }
        func sometimes(_ value: UInt64) -> UInt64 { generator.chance(1, in: 2) ? value : 0 }
        shape.logBytesKept = Int(pick(0...6_000))
        shape.slowEvery = sometimes(pick(5...100))
        shape.lossOfThousand = sometimes(pick(1...150))
        shape.doubledOfThousand = sometimes(pick(1...150))
        shape.downMilliseconds = pick(50...4_000)
        shape.timeoutMilliseconds = pick(500...4_000)
        // Leases tolerate clock rates that differ by a fifth.
        shape.driftPartsPerMillion = Int64(sometimes(pick(0...80_000)))
        if generator.chance(1, in: 2) {
            // A short timeout gives many elections. It stays far above the sync and network
            // latency.
            let least = 12 * (shape.syncMicroseconds + shape.networkMicroseconds) / 1_000
            shape.electionMilliseconds = Int64(max(pick(60...300), least))
            shape.downMilliseconds = pick(5...400)
        }
        if generator.chance(1, in: 2) {
            shape.windowEntries = Int(pick(1...20))
            shape.uncommittedBytes = Int(pick(2_500...20_000))
        }
        if shape.faults.contains(where: { $0.fault == .membership }) {
            shape.spares = Int(pick(0...2))
        }
        shape.targetedFaultsOfTen = sometimes(pick(1...9))
        shape.hasCrossNodeReader = generator.chance(2, in: 3)
        shape.clientsStay = generator.chance(1, in: 2)
        if generator.chance(1, in: 2) {
            // Short request timeouts keep clients sending during elections.
            shape.timeoutMilliseconds = UInt64(shape.electionMilliseconds) * pick(1...4)
        }
        if generator.chance(1, in: 4) {
            // A large write takes several heartbeat intervals. Message loss and full disks justify
            // resends, so they are disabled.
            shape.linkBytesPerSecond =
                pick(4_000...40_000) * 900 / UInt64(shape.electionMilliseconds)
            shape.largeValueEvery = pick(1...4)
            shape.lossOfThousand = 0
            shape.unsyncedBytesLimit = 1 << 20
            shape.faults.removeAll { $0.fault == .diskFull }
        } else if generator.chance(1, in: 6) {
            // The cluster starts with one store, and the others join.
            shape.spares += shape.nodes - 1
            shape.nodes = 1
        }
        shape.failpoints += drawnFailpoints(among: World.clusterFailpoints, from: &generator)
        return shape
    }

    /// Whether an operator is needed to bring all stores into the group at the end.
    var hasOperator: Bool {
        guard placement == nil else { return false }
        return spares > 0 || faults.contains { $0.fault == .membership || $0.fault == .wipe }
    }

    /// A one-line description for reports.
    package var summary: String {
        let faults = faults.map { "\($0.fault)/\($0.everyMilliseconds)ms" }
        let kinds = weights.filter { $0.weight > 0 }.map { "\($0.kind)×\($0.weight)" }
        let network = """
            \(nodes) nodes, \(spares) spare, network \(networkMicroseconds) µs, \
            slow 1/\(slowEvery), \(linkBytesPerSecond) B/s, loss \(lossOfThousand)/1000, \
            doubled \(doubledOfThousand)/1000, drift \(driftPartsPerMillion) ppm, \
            election \(electionMilliseconds) ms, targeted faults \(targetedFaultsOfTen)/10,
            """
        return (placement?.summary ?? "") + (nodes + spares > 1 ? network + " " : "") + """
            \(cores) cores, \(clients) clients, \(keys) keys, sync \(syncMicroseconds) µs, \
            cold \(coldOfTen)/10, ttl \(timeToLiveOfTen)/10, \
            short time-outs 1/\(shortTimeoutEvery), leaves 1/\(leavesEvery), \
            \(commits.keysPerPart) keys per part, locks \(commits.lockTimeToLive), \
            stops [\(commits.stops.map { "\($0)" }.joined(separator: " "))], \
            \(splits.keys.count) raw and \(splits.versionedKeys.count) versioned splits, \
            \(open.summary)\(watches.summary)history \(historyKept.wholeMilliseconds) ms, \
            \(indexes.summary)\(distances.summary)faults [\(faults.joined(separator: " "))], \
            failpoints [\(FailpointSetting.text(failpoints))], \
            operations [\(kinds.joined(separator: " "))]
            """
    }
}

/// The raw keys of all simulations. They are few, so that requests conflict, and include special
/// bytes and common prefixes.
enum SimKeys {
    static let all: [Key] = [
        Key(utf8: "b"), Key(utf8: "b/1"), Key(utf8: "b/2"), Key(utf8: "a"), Key([0]),
        Key([0xFF, 0xFE]), Key(utf8: "c?d=%2F&e"), Key(utf8: ".."), Key(utf8: "ü b+"),
        Key([0x62, 0x2F, 0x31, 0x00]), Key(utf8: "z"), Key(utf8: "//"),
    ]
    /// Holds a number or nothing (`Workload`).
    static let counter = Key(utf8: "b/count")
    static let sorted = (all + [counter]).sorted()
}
