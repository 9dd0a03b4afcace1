/// A world is one simulation: nodes, disks, clocks and clients, on one thread and from one seed.
///
/// All events go through one queue. Each component has its own random stream, so a new draw in one
/// does not affect the others. A world runs with faults and then without. At the end every request
/// must be answered and every resource released.
///
/// The world replaces `Runtime` and makes none of the node's decisions. Requests and responses are
/// passed as values, not as bytes.
internal import API
internal import Base
package import Failpoints
package import Node
package import Raft
internal import Replication
internal import Storage

package struct WorldOptions: Sendable {
    package var seed: UInt64
    package var duration: Duration
    package var nodes = 1
    /// Whether it is a steady world, which ignores the duration and the shape.
    package var isSteady = false
    /// The only load of a steady world; nil: the seed selects three.
    package var load: SteadyLoad?
    /// nil: drawn from the seed.
    package var shape: Shape?
    package var script: [[ScriptStep]]?
    package var crashPoint: CrashPoint?
    /// nil: drawn with the shape.
    package var failpoints: [FailpointSetting]?
    package var hostBug: HostBug?
    /// nil: as the shape says.
    package var versionedClients: Int?
    /// The most keys that commit in one phase; nil: drawn with the shape.
    package var keysPerPart: Int?
    /// How many splits are attempted; nil: drawn, and none for half of the seeds.
    package var splits: Int?
    /// How many splits are at versioned keys, if regions split at all; nil: drawn.
    package var versionedSplits: Int?
    package var mutations = Mutations()
    package var raftMutations = RaftMutations()
    /// How many of the last lines of the trace are kept for a report.
    var traceLines = 0

    package init(seed: UInt64, duration: Duration = .seconds(2)) {
        self.seed = seed
        self.duration = duration
    }
}

package final class World {
    package let options: WorldOptions
    package let shape: Shape
    let rules: HostRules
    var events = EventQueue()
    package internal(set) var trace: Trace
    package internal(set) var history = History()
    package internal(set) var violations: [Violation] = []
    /// Receives each violation immediately, because a run with a bug may end in a trap.
    package var violationSink: ((CheckerName) -> Void)?
    /// The steady world that drives this one, if any. It replaces clients and reader threads.
    weak var steady: SteadyWorld?
    let progress = MonotonicProgress()
    let commitment = Commitment()
    var nodes: [SimNode] = []
    var clients: SimClients
    var bank: Bank
    /// The last audit, with everything healed, is under way or has yet to begin.
    var bankHasLastAudit = false
    var versioned: VersionedClients
    var commits: SimCommits
    var splits: SimSplits
    /// The log's changes to the versioned key space.
    var versionedChanges: [VersionedChange] = []

    var diskStream: SeededGenerator
    var crashStream: SeededGenerator
    var clockStream: SeededGenerator
    var hostStream: SeededGenerator
    var networkStream: SeededGenerator
    var targetStream: SeededGenerator
    var network: SimNetwork
    package internal(set) var partitionCount = 0
    /// The last partition of the fault `partition`. The next one replaces it.
    var lastDrawnCut: Int?
    var transfers: [Int: SnapshotTransfer] = [:]
    var transferCount = 0
    package internal(set) var snapshotCount = 0
    package internal(set) var operation: SimOperator
    /// The Raft groups in the order of their splits, so region 1 is the first.
    var groups = [GroupWatch(of: .first)]
    var regions = RegionCoverage()
    var intents = RangeIntents()
    /// The instant at which faults end.
    let healsAt: Instant
    /// The instant after which clients begin no new requests.
    let endsAt: Instant
    var syncCount = 0
    var effectOrder = EffectOrder()
    package internal(set) var eventCount = 0
    package internal(set) var crashCount = 0
    var faultTimes: [(fault: Fault, at: Instant)] = []
    package internal(set) var failpointHits: [Failpoint: Int] = [:]
    /// True while a scenario records its output.
    var isRecording = false
    var output: [String] = []
    /// The number of keys whose linearizability search reached its step limit.
    package internal(set) var undecidedCount = 0

    /// How many clients of the versioned key space a scenario can use.
    private static let scenarioClientCount = 9

    package init(_ options: WorldOptions) {
        self.options = options
        rules = HostRules(bug: options.hostBug)
        trace = Trace(keeping: options.traceLines)
        var root = SeededGenerator(seed: options.seed)
        var shapeStream = root.split()
        let workloadStream = root.split()
        diskStream = root.split()
        crashStream = root.split()
        clockStream = root.split()
        hostStream = root.split()
        networkStream = root.split()
        var failpointStream = root.split()
        targetStream = root.split()
        // A copy, so that the other streams are not affected.
        var bankStream = targetStream
        // Without this, every crash point of a sweep would lose the same log tail.
        for _ in 0..<(options.crashPoint?.sync ?? 0) { _ = crashStream.next() }
        var shape =
            options.shape
            ?? .drawn(nodes: options.nodes, from: &shapeStream, duration: options.duration)
        shape.failpoints = options.failpoints ?? shape.failpoints
        shape.versionedClients = options.versionedClients ?? shape.versionedClients
        if options.shape == nil { shape.commits = CommitShape(for: shape, from: &shapeStream) }
        shape.commits.keysPerPart = options.keysPerPart ?? shape.commits.keysPerPart
        commits = SimCommits(
            generator: shapeStream.split(),
            locks: LockLifetime(timeToLive: shape.commits.lockTimeToLive))
        splits = SimSplits(generator: shapeStream.split())
        if options.shape == nil {
            shape.splits = SplitShape(for: shape, count: options.splits, from: &splits.generator)
            shape.splits.drawVersionedKeys(count: options.versionedSplits, from: &splits.generator)
            // The borders alone cut transactions into parts then.
            if !shape.splits.versionedKeys.isEmpty, splits.generator.chance(2, in: 3) {
                shape.commits.keysPerPart = options.keysPerPart ?? Limits.keysPerPart
            }
        }
        if !shape.splits.keys.isEmpty {
            // As in production, a single count must not exceed the limit.
            shape.readsWaitingLimit = max(shape.readsWaitingLimit, 2 * Limits.regionsCountedAtOnce)
        }
        self.shape = shape
        // A fixed workload runs without random clients.
        bank = Bank(tellers: options.script == nil ? 3 : 0, generator: bankStream.split())
        versioned = VersionedClients(
            count: options.script == nil ? shape.versionedClients : Self.scenarioClientCount,
            generator: bankStream.split())
        network = SimNetwork(shape: shape)
        healsAt = .origin + shape.duration
        endsAt = healsAt + .milliseconds(500)
        // A copy, so that the other streams are not affected.
        var copy = workloadStream
        clients = SimClients(
            shape: shape, script: options.script, generator: workloadStream, asks: copy.split())
        let wall = WallTime(milliseconds: 1_700_000_000_000 + clockStream.next() % 1_000_000_000)
        operation = SimOperator(stores: shape.nodes + shape.spares, generator: root.split())
        for id in 0..<shape.nodes + shape.spares {
            // Clocks drift in alternating directions, so two differ by at most twice the drift.
            let drift = shape.driftPartsPerMillion * (id % 2 == 0 ? 1 : -1)
            let clock = SimClock(wall: wall, driftPartsPerMillion: drift)
            let table = FailpointTable(shape.failpoints, generator: failpointStream.split())
            nodes.append(
                SimNode(
                    id: id, founders: shape.nodes,
                    isSolo: shape.nodes + shape.spares == 1, clock: clock, failpoints: table,
                    rules: rules))
        }
    }

    func begin() {
        beginSplits()
        for node in nodes { start(node) }
        for client in 0..<clients.count {
            events.schedule(.clientActs(client), after: hostStream.next() % 1_000_000)
        }
        for teller in bank.tellers.indices {
            events.schedule(.bankActs(teller), after: 2_000_000)
        }
        for client in versioned.clients.indices {
            events.schedule(.versionedActs(client), after: 2_000_000)
        }
        for (fault, every) in shape.faults { scheduleNext(fault, every) }
        events.schedule(.heals, at: healsAt)
    }

    /// Runs to the end.
    package func run() {
        begin()
        if shape.hasOperator { events.schedule(.operatorLooks, after: 100_000_000) }
        drain()
        checkAnswered()
        checkConverged()
        // After all faults, every key must be readable and writable.
        clients.beginVerification()
        events.schedule(.clientActs(clients.verifier), after: 1_000_000)
        drain()
        if !bank.tellers.isEmpty {
            bankHasLastAudit = true
            events.schedule(.bankActs(0), after: 1_000_000)
            drain()
        }
        checkCleanup()
        drain()
        checkAnswered()
        checkNothingIsLeft()
        checkConverged()
        violations += checkHistory() + checkVersions()
    }

    /// Runs until the world is idle or a time limit is reached. The events that remain in an idle
    /// world are deadlines of finished requests.
    private func drain() {
        // A cluster must converge within this time. It includes the 30 seconds after which a
        // request times out whose reply was dropped.
        let limit = events.now + shape.duration + .seconds(nodes.count > 1 ? 45 : 120)
        while let next = events.nextInstant, next < limit, violations.count < 20, !isAtRest {
            runNextEvent()
        }
    }

    func runNextEvent() {
        guard let event = events.next() else { return }
        eventCount += 1
        checkLocks()
        if mayHappen(event) { handle(event) }
    }

    /// Whether all clients have finished and all nodes are idle and have converged.
    var isAtRest: Bool {
        guard events.now >= endsAt || options.script != nil else { return false }
        return clients.areDone && bank.isIdle && !bankHasLastAudit && versioned.isIdle
            && nodes.allSatisfy { $0.isUp && $0.isIdle } && hasConverged
            && operation.asked == nil && areSplitsDone && intents.count == 0
            && commits.locks.count == 0
    }

    /// Printed with the hash: equal at the end of two runs that drew equally often.
    package var finalDraws: UInt64 {
        networkStream.peek ^ diskStream.peek ^ crashStream.peek ^ clockStream.peek ^ hostStream.peek
            ^ clients.generator.peek ^ targetStream.peek
    }

    package var simulatedTime: Duration { events.now.since(.origin) }

    func violate(_ checker: CheckerName, _ message: String) {
        violations.append(Violation(checker: checker, message: message))
        violationSink?(checker)
        record("VIOLATION \(checker)")
        note(-1, .named("violation"), message)
    }

    /// Adds a line of text to the trace.
    func note(_ node: Int, _ place: Trace.Place, _ text: String) {
        trace.note(events.now, node: node, place, .text(text))
    }

    private func handle(_ event: WorldEvent) {
        switch event {
        case .arrives(let place, let unit, let event): arrives(place, unit, event)
        case .turn(let place): turn(place)
        case .deadline(let place, let instant): deadline(place, instant)
        case .writes(let part, let node, let life): writes(part, nodes[node], life)
        case .reports(let part, let node, let life): reports(part, nodes[node], life)
        case .flushes(let node, let life): flushes(nodes[node], life)
        case .reads(let place, let read): reads(place, read)
        case .readsLog(let group, let message, let node, let life):
            if nodes[node].incarnation == life, nodes[node].isUp {
                shipFromLog(message, of: group, nodes[node])
            }
        case .answered(let exchange, let response, let node, let life):
            if nodes[node].incarnation == life, nodes[node].isUp {
                answered(exchange, response, nodes[node])
            }
        case .clientActs(let client): clientActs(client)
        case .bankActs(let teller): bankActs(teller)
        case .versionedActs(let client): versionedActs(client)
        case .clientLeaves(let exchange, let node, let life):
            if nodes[node].incarnation == life, nodes[node].isUp { clientLeaves(exchange, node) }
        case .fault(let fault): inject(fault)
        case .resumes(let place): resumes(place)
        case .diskHasRoom(let node, let life):
            if nodes[node].incarnation == life { setDiskFull(nodes[node], false) }
        case .stops(let node, let life):
            if nodes[node].incarnation == life, nodes[node].isUp { crash(nodes[node]) }
        case .restarts(let node): if !nodes[node].isUp { start(nodes[node]) }
        case .carries(let payload, let link): carries(payload, link)
        case .learnsLoss(let node, let life, let peer, let isAsker):
            network.underWay -= 1
            if nodes[node].incarnation == life, nodes[node].isUp {
                learnsLoss(nodes[node], of: peer, isAsker: isAsker)
            }
        case .transfers(let transfer): goesOn(transfer)
        case .partitionHeals(let partition): healPartition(partition)
        case .targetedFault(let node, let life, let kinds):
            if nodes[node].incarnation == life { injectTargetedFault(nodes[node], among: kinds) }
        case .cuts(let links, let length, let other):
            cutTargeted(links, for: length, restarts: other)
        case .operatorLooks: operatorLooks()
        case .regionsChange: changeRegions()
        case .heals: healAll()
        case .goesOn: break
        case .looksAtSpace(let node, let life): looksAtSpace(nodes[node], life)
        case .steady(let event): steady?.handle(event)
        case .delayed(let event): handle(event)
        }
    }
}
