/// Two-phase commit in a simulation: stops coordinators between their steps, and watches the locks.
internal import Base
internal import Commands
internal import Failpoints
internal import Node
internal import Raft
internal import Replication
internal import Transactions

/// The parameters of two-phase commit. The defaults are those of production, without faults.
struct CommitShape: Sendable {
    enum Stop: CaseIterable, Sendable {
        case crash, pause, isolate
    }

    var keysPerPart = Limits.keysPerPart
    var lockTimeToLive = Limits.lockTimeToLive
    var stepTimeout = Limits.commitStepTimeout
    /// The ways in which coordinators are stopped.
    var stops: [Stop] = []
    /// The time without stops at the start of a run.
    var firstStopAfter = Duration.zero

    init() {}

    init(for shape: Shape, from generator: inout SeededGenerator) {
        // With three keys most transactions commit in one phase, and meet the locks of the others.
        keysPerPart = generator.chance(3, in: 4) ? 1 : 3
        let possible: [Stop] = shape.nodes > 1 ? Stop.allCases : [.crash, .pause]
        stops = Array(possible.shuffled(using: &generator).prefix(1 + Int(generator.next() % 2)))
        // A stop may block the rest of the run, so the workloads need time before it.
        firstStopAfter = shape.duration * 3 / 4
        guard generator.chance(3, in: 4) else { return }
        // With the real time to live, one abandoned lock blocks its keys for most of a run. A short
        // one also lets resolvers race with live coordinators. It covers a commit without waits.
        let step =
            shape.syncMicroseconds + shape.applyMicroseconds + shape.readMicroseconds
            + 4 * shape.networkMicroseconds
        lockTimeToLive = min(lockTimeToLive, .microseconds(50_000 + 15 * step))
        firstStopAfter = .nanoseconds(generator.next() % (1 + shape.duration.wholeNanoseconds / 2))
    }
}

struct SimCommits {
    var generator: SeededGenerator
    var locks: LockLifetime
    /// No coordinator is stopped before this instant.
    var nextStopAt = Instant.origin
    var stopCount = 0
    /// The steps that gateways have sent since a scenario began to wait for one.
    var sentSteps: [String] = []
    /// The timestamps that prewrites have stored in their locks.
    var minCommits: Set<UInt64> = []
}

extension World {
    /// An entry that takes longer shows an outage: a slow disk, a slow link or a lost quorum.
    private static let entryLatencyMax = Duration.milliseconds(250)
    /// A stop hits one step in this many, which is about the number of steps in a transaction.
    private static let stepsPerStop: UInt64 = 8
    private static let firstVersioned = KeySpace.versioned.border(at: .least)

    /// Sees every event and effect of a node.
    func observeSteps(_ content: Trace.Content, _ node: SimNode) {
        if case .event(.received(let envelope)) = content, case .heartbeat(let id)? = envelope.step
        {
            commits.locks.noteHeartbeat(of: id.start.rawValue, at: events.now)
        } else if case .effect(.send(let envelope)) = content, let step = envelope.step {
            if isRecording { commits.sentSteps.append(step.scenarioName) }
            stopSometimes(node)
        } else if case .effect(.send(let envelope)) = content,
            case .reply(let reply) = envelope.body,
            case .commitStep(.prepared(let part))? = reply.outcomes.first,
            let version = part.minCommit
        {
            commits.minCommits.insert(version.rawValue)
        }
    }

    /// The node has just sent a step, as a coordinator or as a resolver. The step may still arrive.
    private func stopSometimes(_ node: SimNode) {
        guard commits.nextStopAt <= events.now, events.now < healsAt,
            simulatedTime >= shape.commits.firstStopAfter, commits.locks.count > 0,
            commits.generator.chance(1, in: Self.stepsPerStop),
            let stop = shape.commits.stops.randomElement(using: &commits.generator)
        else { return }
        commits.stopCount += 1
        let length = commits.generator.next() % (3 * shape.commits.lockTimeToLive.wholeNanoseconds)
        let gap = commits.generator.next() % shape.duration.wholeNanoseconds
        commits.nextStopAt = events.now + .nanoseconds(length + gap)
        switch stop {
        case .crash:
            let span = 1_000 * (shape.networkMicroseconds + shape.syncMicroseconds)
            events.schedule(
                .stops(node: node.id, incarnation: node.incarnation),
                after: commits.generator.next() % span)
        case .pause: freeze(node, nanoseconds: length)
        case .isolate:
            let links = nodes.indices.filter { $0 != node.id }.flatMap {
                [Link(from: node.id, to: $0), Link(from: $0, to: node.id)]
            }
            cutTargeted(links, for: length)
        }
    }

    /// Runs before each event.
    func checkLocks() {
        // In a steady world, a step may take longer than a lock's time to live.
        guard commits.locks.count > 0, steady == nil else { return }
        guard !detectOutage() else { return commits.locks.noteOutage(at: events.now) }
        guard let found = commits.locks.violation(at: events.now) else { return }
        violate(.lockLifetime, found)
        // Otherwise every event would report the same lock.
        commits.locks.noteOutage(at: events.now)
    }

    /// A full disk and a dead coordinator are no outage.
    private func detectOutage() -> Bool {
        let owners = regions.current.filter {
            $0.range.end.map { $0 > Self.firstVersioned } ?? true
        }
        let isDown = owners.map { detectOutage(of: self[$0.route.region]) }.contains(true)
        guard owners.count > 1, !isDown else { return isDown }
        // A resolver needs the network to reach the primary. A dropped reply costs it a timeout.
        guard options.script != nil else {
            return events.now < healsAt
                + (shape.failpoints.isEmpty ? .zero : Limits.commitStepTimeout)
        }
        return nodes.indices.contains { from in
            nodes.indices.contains { !network.passes(Link(from: from, to: $0)) }
        }
    }

    private func detectOutage(of group: GroupWatch) -> Bool {
        guard let leader = leader(of: group.id), let status = leader[group.id].status,
            status.isServing,
            status.term == group.elections.lastTerm, leader.cores[0].pausedUntil == nil,
            leader.core(of: group.id)?.pausedUntil == nil,
            events.now >= healsAt || !shape.failpoints.contains(where: { $0.point == .readBegin })
        else {
            group.awaitedEntry = nil
            return true
        }
        if let entry = group.awaitedEntry, status.applied < entry.index {
            return entry.since + Self.entryLatencyMax < events.now
        }
        group.awaitedEntry = (status.last, events.now)
        return false
    }

    /// `await step commit 1`, or `await step 4` for the fourth step from now.
    func waitForStep(_ name: String) {
        commits.sentSteps = []
        waitFor("step \(name)") {
            commits.sentSteps.contains(name) || commits.sentSteps.count >= Int(name) ?? .max
        }
    }

    /// How many two-phase transactions have committed.
    var twoPhaseCommitCount: Int { Set(versionedChanges.flatMap(\.twoPhaseVersions)).count }

    /// How many of them have the timestamp of a prewrite.
    var asyncCommitCount: Int {
        commits.minCommits.intersection(versionedChanges.flatMap(\.twoPhaseVersions)).count
    }
}

extension Envelope {
    fileprivate var step: CommitStep? {
        guard case .request(let request) = body,
            case .commitStep(let step)? = request.commands.first
        else { return nil }
        return step
    }
}

extension CommitStep {
    var scenarioName: String {
        switch self {
        case .timestamp: "timestamp"
        case .grant(let request): "grant \(request.count)"
        case .prewrite(let prewrite): "prewrite \(prewrite.id.part)"
        case .heartbeat: "heartbeat"
        case .status: "status"
        case .check(let id): "check \(id.part)"
        case .finish(let id, .committed, _): "commit \(id.part)"
        case .finish(let id, _, _): "rollback \(id.part)"
        }
    }
}
