/// A world is one simulation: nodes, disks, clocks and clients, on one thread and from one seed.
///
/// All events go through one queue. Each component has its own random stream, so a new draw in one
/// does not affect the others. A world runs with faults and then without. At the end every request
/// must be answered and every resource released.
///
/// The world replaces `Runtime` and makes none of the node's decisions. Requests and responses are
/// passed as values, not as bytes.
///
/// The world holds parts with private state, and its extensions pass events between them. A part
/// that decides returns a `WorldAction`, and an observer returns a `Violation`. No part knows the
/// world or another part.
internal import API
internal import Base
internal import Failpoints
internal import Node
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

package final class World {
    package let options: WorldOptions
    package let shape: Shape
    /// The instant at which faults end.
    let healsAt: Instant
    /// The instant after which clients begin no new requests.
    let endsAt: Instant
    var events = EventQueue()
    /// The steady world that drives this one, if any. It replaces clients and reader threads.
    weak var steady: SteadyWorld?

    // The host.
    private(set) var nodes: [SimNode] = []
    var network: SimNetwork
    var transfers = SnapshotTransfers()
    var streams: SimStreams
    /// The random streams for the latency of disks, for clocks, and for the turns of cores.
    var diskStream: SeededGenerator
    var clockStream: SeededGenerator
    var hostStream: SeededGenerator

    // The clients.
    var clients: SimClients
    let crossNodeReader: CrossNodeReader?
    var bank: Bank
    var tokens = TokenClients()
    var subjects = SubjectClients()
    var versioned: VersionedClients
    var watchers: Watchers
    var backups: BackupClients
    var open: OpenClients
    var indexes: IndexClients

    // The faults and the operator.
    var faults: FaultSchedule
    var targeted: TargetedFaults
    var coordinatorStops: CoordinatorStops
    var operation: SimOperator
    var splits: SplitSchedule
    var admin: PlacementOperator

    // The observers.
    var history = History()
    var effectOrder = EffectOrder()
    var groups = GroupObserver()
    var regions = RegionObserver()
    var members = MemberObserver()
    var time: TimeObserver
    var versions = VersionObserver()
    var told = ToldVersions()
    var locks: LockObserver
    var sections = SectionChanges()
    var tolerance: ToleratedFailures

    // The results.
    var trace: Trace
    var tally = Tally()
    var recorder = ScenarioRecorder()
    private(set) var violations: [Violation] = []
    /// Receives each violation immediately, because a run with a bug may end in a trap.
    var violationSink: ((CheckerName) -> Void)?

    /// How many clients of the versioned key space a scenario can use.
    private static let scenarioClientCount = 9

    package init(_ options: WorldOptions) {
        self.options = options
        trace = Trace(keeping: options.traceLines)
        var root = SeededGenerator(seed: options.seed)
        var shapeStream = root.split()
        let workloadStream = root.split()
        diskStream = root.split()
        var crashStream = root.split()
        clockStream = root.split()
        hostStream = root.split()
        let networkStream = root.split()
        var failpointStream = root.split()
        let targetStream = root.split()
        // A copy, so that the other streams are not affected.
        var bankStream = targetStream
        // Without this, every crash point of a sweep would lose the same log tail.
        for _ in 0..<(options.crashPoint?.sync ?? 0) { _ = crashStream.next() }
        let (shape, stopStream, splitStream) = options.drawShape(from: &shapeStream)
        self.shape = shape
        healsAt = shape.healsAt
        endsAt = shape.healsAt + .milliseconds(500)
        network = SimNetwork(shape: shape, generator: networkStream)
        faults = FaultSchedule(shape: shape, generator: crashStream)
        targeted = TargetedFaults(shape: shape, generator: targetStream)
        coordinatorStops = CoordinatorStops(shape: shape, generator: stopStream)
        operation = SimOperator(shape: shape, generator: root.split())
        admin = PlacementOperator(shape: shape, generator: root.split())
        streams = SimStreams(generator: root.split())
        watchers = Watchers(count: shape.watches.clients, generator: root.split())
        backups = BackupClients(options, generator: root.split())
        open = OpenClients(
            workload: OpenWorkload(
                generator: root.split(), allowsTimeouts: shape.placement?.isCalm != true))
        indexes = IndexClients(shape: shape.indexes, generator: root.split())
        splits = SplitSchedule(shape: shape, generator: splitStream)
        time = TimeObserver(nodeCount: shape.nodeCount)
        locks = LockObserver(timeToLive: shape.commits.lockTimeToLive)
        tolerance = ToleratedFailures(grace: .milliseconds(3 * shape.electionMilliseconds))
        bank = Bank(tellers: options.hasBank ? 3 : 0, generator: bankStream.split())
        versioned = VersionedClients(
            count: options.script == nil ? shape.versionedClients : Self.scenarioClientCount,
            generator: bankStream.split())
        versioned.inherit(options)
        (bank.usesJSON, open.workload.usesJSON) = (options.usesJSON, options.usesJSON)
        crossNodeReader = CrossNodeReader(shape: shape)
        // A copy, so that the other streams are not affected.
        var copy = workloadStream
        clients = SimClients(
            shape: shape, script: options.script, generator: workloadStream, asks: copy.split())
        let wall = WallTime(milliseconds: 1_700_000_000_000 + clockStream.next() % 1_000_000_000)
        for id in 0..<shape.nodeCount {
            // Clocks drift in alternating directions, so two differ by at most twice the drift.
            let drift = shape.driftPartsPerMillion * (id % 2 == 0 ? 1 : -1)
            let clock = SimClock(wall: wall, driftPartsPerMillion: drift)
            let table = FailpointTable(shape.failpoints, generator: failpointStream.split())
            nodes.append(
                SimNode(
                    id: id, founders: shape.nodes, isSolo: shape.nodeCount == 1, clock: clock,
                    failpoints: table))
            if !options.inheritedFiles.isEmpty { nodes[id].cluster = "second" }
        }
    }

    func begin() {
        beginUpgrade()
        beginSplits()
        beginPlacement()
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
        beginWatches()
        beginBackups()
        beginOpenClients()
        beginIndexClients()
        for (fault, _) in shape.faults { scheduleNext(fault) }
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
            bank.hasLastAudit = true
            events.schedule(.bankActs(0), after: 1_000_000)
            drain()
        }
        checkRestoredIsOpen()
        finishIndexes()
        passKeyLease()
        checkCleanup()
        checkPlacementRests()
        drain()
        checkAnswered()
        checkNothingIsLeft()
        checkConverged()
        checkIndexes()
        for key in nodes.compactMap(\.disk.engine.wronglyCachedKey) {
            violate(.viewRecords, "a view has got a cached record of \(key.shown) that it lacks")
        }
        violations += checkHistory() + checkVersions()
    }

    /// Runs until the world is idle or a time limit is reached. The events that remain in an idle
    /// world are deadlines of finished requests.
    private func drain() {
        // A cluster must converge within this time. It includes the 30 seconds after which a
        // request times out whose reply was dropped. A step of an open transaction adds its wait.
        let lockWait = open.clients.isEmpty ? 0 : Limits.keyWaitSeconds
        let limit =
            events.now + shape.duration + .seconds(nodes.count > 1 ? 45 + lockWait : 120)
            + (shape.placement?.settlingTime ?? .zero)
        while let next = events.nextInstant, next < limit, violations.count < 20, !isAtRest {
            runNextEvent()
        }
    }

    func runNextEvent() {
        guard let event = events.next() else { return }
        tally.events += 1
        checkLocks()
        if mayHappen(event) { handle(event) }
    }

    /// Whether all clients have finished and all nodes are idle and have converged.
    var isAtRest: Bool {
        guard events.now >= endsAt || options.script != nil else { return false }
        return clients.areDone && bank.isIdle && !bank.hasLastAudit && versioned.isIdle
            && nodes.allSatisfy { $0.isUp && $0.isIdle } && hasConverged
            && operation.asked == nil && areSplitsDone && regions.closedRangeCount == 0
            && locks.count == 0 && admin.isIdle && watchers.areClosed && backups.isIdle
            && open.areIdle && indexes.areIdle
    }

    /// Printed with the hash: equal at the end of two runs that drew equally often.
    package var finalDraws: UInt64 {
        network.nextDraw ^ diskStream.peek ^ faults.nextDraw ^ clockStream.peek ^ hostStream.peek
            ^ clients.generator.peek ^ targeted.nextDraw
    }

    package var simulatedTime: Duration { events.now.since(.origin) }

    func violate(_ checker: CheckerName, _ message: String) {
        violations.append(Violation(checker: checker, message: message))
        violationSink?(checker)
        record("VIOLATION \(checker)")
        note(-1, .named("violation"), message)
    }

    func report(_ violation: Violation?) {
        if let violation { violate(violation.checker, violation.message) }
    }

    func report(_ found: [Violation]) {
        for violation in found { report(violation) }
    }

    /// Adds a line of text to the trace.
    func note(_ node: Int, _ place: Trace.Place, _ text: String) {
        trace.note(events.now, node: node, place, .text(text))
    }

    private func handle(_ event: WorldEvent) {
        switch event {
        case .arrives(let place, let event): arrives(place, event)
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
        case .openActs(let client): openActs(client)
        case .indexClientActs(let client): indexClientActs(client)
        case .openLeaves(let exchange): openLeaves(exchange)
        case .readsStream(let exchange, let node): readsStream(exchange, nodes[node])
        case .watcherActs(let client): watcherActs(client)
        case .watcherLeaves(let exchange): watcherLeaves(exchange)
        case .backupActs(let client): backupActs(client)
        case .backupLeaves(let exchange): backupLeaves(exchange)
        case .sendsBody(let exchange): sendsBody(of: exchange)
        case .watchersCatchUp: watchersCatchUp()
        case .clientLeaves(let exchange, let node, let life):
            if nodes[node].incarnation == life, nodes[node].isUp { clientLeaves(exchange, node) }
        case .fault(let fault): inject(fault)
        case .resumes(let place): resumes(place)
        case .diskHasRoom(let node, let life):
            if nodes[node].incarnation == life { makeRoom(on: nodes[node]) }
        case .stops(let node, let life):
            if nodes[node].incarnation == life, nodes[node].isUp { crash(nodes[node]) }
        case .restarts(let node): if !nodes[node].isUp { start(nodes[node]) }
        case .carries(let payload, let link): carries(payload, link)
        case .learnsLoss(let node, let life, let peer, let isAsker):
            network.noteArrival()
            if nodes[node].incarnation == life, nodes[node].isUp {
                learnsLoss(nodes[node], of: peer, isAsker: isAsker)
            }
        case .transfers(let transfer): continueTransfer(transfer)
        case .partitionHeals(let partition): healPartition(partition)
        case .targetedFault(let node, let life, let kinds):
            if nodes[node].incarnation == life { injectTargetedFault(nodes[node], among: kinds) }
        case .cuts(let links, let length, let other):
            cutTargeted(links, for: length, restarts: other)
        case .operatorLooks: operatorLooks()
        case .retires(let node): retire(nodes[node])
        case .adminLooks: adminLooks()
        case .host(let task, let node, let life):
            if nodes[node].incarnation == life, nodes[node].isUp { run(task, on: nodes[node]) }
        case .regionsChange: changeRegions()
        case .heals: healAll()
        case .goesOn: break
        case .looksAtSpace(let node, let life): looksAtSpace(nodes[node], life)
        case .steady(let event): steady?.handle(event)
        case .delayed(let event): handle(event)
        }
    }
}
