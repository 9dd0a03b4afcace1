/// The open transactions of a random world: transfers of the bank, and any steps on the keys of
/// `VersionedClients`. Clients are impatient, vanish, roll back, and repeat their commits.
internal import Base
internal import Replication
internal import Transactions

struct OpenShape: Sendable {
    var clients = 0
    var limits = OpenLimits()
    /// Whether only planned changes disturb the world: transfers, splits, merges and moves.
    var isFaultless = false
    /// The room for the locks that a leader hands over.
    var handoverBytes = LockHandover.bytesMax

    var summary: String {
        clients == 0 ? "" : "\(clients) open clients, \(limits), "
    }
}

extension Shape {
    mutating func drawOpen(clients: Int, from generator: inout SeededGenerator) {
        if placement == nil, generator.chance(1, in: 4) {
            var calm = Shape()
            (calm.nodes, calm.cores, calm.duration) = (nodeCount, cores, duration)
            (calm.splits.keys, calm.splits.versionedKeys) = (splits.keys, splits.versionedKeys)
            (calm.commits.keysPerPart, calm.watches) = (commits.keysPerPart, watches)
            (calm.clients, calm.thinkMicroseconds, calm.coldOfTen) = (1, 100_000, coldOfTen)
            (calm.electionMilliseconds, calm.open.isFaultless) = (150, true)
            calm.splits.everyMilliseconds = splits.everyMilliseconds
            if calm.nodes > 1 {
                calm.faults = [(.transfer, generator.pick([200, 500, 1_000]))]
                calm.splits.leaderTenure = splits.leaderTenure
            }
            self = calm
        }
        if placement?.isCalm == true { open.isFaultless = true }
        (open.clients, open.limits.renewal) = (clients, commits.lockTimeToLive / 4)
        guard generator.chance(1, in: 2) else { return }
        (open.limits.locks, open.limits.keys) = (generator.pick(2...4), generator.pick(3...6))
    }
}

struct OpenWorkload {
    private typealias Operation = VersionedRequest.Operation

    var generator: SeededGenerator
    /// Whether requests may get a timeout that they cannot keep.
    let allowsTimeouts: Bool
    var usesJSON = false
    private var valueCount = 0

    init(generator: SeededGenerator, allowsTimeouts: Bool) {
        (self.generator, self.allowsTimeouts) = (generator, allowsTimeouts)
    }

    mutating func draw(_ name: String, in bank: inout Bank) -> OpenSession {
        let transfer = generator.chance(1, in: 2) ? bank.beginOpenTransfer() : nil
        var plan = transfer.map { steps(ofTransfer: $0.writes) } ?? anySteps()
        // A transfer depends on the values that it reads.
        let modes: [LockMode?] = [nil, .update, .shared] + (transfer == nil ? [.exists] : [])
        for place in plan.indices {
            if plan[place].isLocking { plan[place].mode = generator.pick(modes) }
            plan[place].createsKeys = transfer == nil && generator.chance(1, in: 8)
            plan[place].skipsLocks = plan[place].createsKeys && place.isMultiple(of: 2)
        }
        if generator.chance(1, in: 6),
            let key = VersionedRequest(then: plan[0].operations).footprint.keys.first
        {
            for isLocking in [false, true] {
                plan.insert(OpenRequest(.step, [.get(key)], isLocking: isLocking), at: 0)
                (plan[0].isProvisional, plan[0].mode) = (true, generator.pick(modes))
            }
        }
        if generator.chance(1, in: 3) { plan.insert(OpenRequest(.begin), at: 0) }
        (plan[0].kind, plan[0].idleSeconds) = (.begin, 1)
        if generator.chance(1, in: 4) {
            plan[0].reserved = VersionedRequest(then: plan.flatMap(\.operations)).footprint.ranges
        }
        var commit = OpenRequest(.commit)
        if plan.count > 1, plan[plan.count - 1].operations.allSatisfy(\.suitsCommit),
            generator.chance(1, in: 3)
        {
            commit.operations = plan.removeLast().operations
        }
        if generator.chance(1, in: 8) {
            plan.append(OpenRequest(generator.pick([.keepalive, .status])))
        }
        switch generator.pick(0...49) {
        case 0: break  // The client vanishes.
        case 1...4: plan += [OpenRequest(.rollback), commit]
        case 5...19: plan += [commit, generator.pick([commit, .init(.status), .init(.rollback)])]
        default: plan.append(commit)
        }
        for place in plan.indices
        where [.begin, .step, .commit].contains(plan[place].kind) && generator.chance(1, in: 8) {
            plan[place].waitSeconds = generator.pick([0, 0, 1])
            plan[place].hasShortTimeout = allowsTimeouts && generator.chance(1, in: 2)
        }
        var session = OpenSession(name, plan)
        session.transfer = transfer?.id
        return session
    }

    /// The accounts are locked in any order, so transfers deadlock.
    private mutating func steps(ofTransfer writes: [Operation]) -> [OpenRequest] {
        let reads = VersionedRequest(then: writes).footprint.keys.prefix(2).map(Operation.get)
        let isLocking = generator.chance(3, in: 4)
        return [reads, writes].flatMap { generator.chance(1, in: 2) ? [$0] : $0.map { [$0] } }
            .map { OpenRequest(.step, $0, isLocking: isLocking) }
    }

    private mutating func anySteps() -> [OpenRequest] {
        (0..<generator.pick(1...3)).map { _ in
            let operations = (0..<generator.pick(1...3)).map { _ in operation() }
            return OpenRequest(.step, operations, isLocking: generator.chance(1, in: 2))
        }
    }

    private mutating func operation() -> Operation {
        if usesJSON, generator.chance(1, in: 2) { return JSONWorkload.patch(from: &generator) }
        let keys = (0..<2).map { _ in generator.pick(VersionedClients.keys) }
        let range = KeyRange(start: min(keys[0], keys[1]), end: max(keys[0], keys[1]).successor)
        valueCount += 1
        return switch generator.pick(0...11) {
        case 0...3: .get(keys[0])
        case 4...7:
            .put(
                keys[0], Bytes("o\(valueCount)".utf8),
                seconds: generator.chance(1, in: 8) ? 1 : nil)
        case 8: .delete(keys[0])
        case 9: .count(range)
        default: .scan(range, reverse: generator.chance(1, in: 2), limit: generator.pick(1...4))
        }
    }

    /// Changes the plan as the documentation advises after a request that has failed.
    mutating func react(
        to effect: OpenSession.Effect, of request: OpenRequest, in session: inout OpenSession
    ) {
        guard session.id != nil else { return session.plan = [] }
        guard session.end == nil else { return session.plan.removeAll { $0.kind == .step } }
        guard effect != .complete else { return }
        switch request.kind {
        case .begin, .step:
            guard effect == .unknown || session.transfer != nil else { return }
            session.plan = [OpenRequest(.rollback)]
        case .commit:
            let again = OpenRequest(.commit, request.operations)
            session.plan.insert(generator.pick([again, again, OpenRequest(.rollback)]), at: 0)
        case .rollback: session.plan = generator.chance(3, in: 4) ? [request] : []
        case .keepalive, .status, .batch: break
        }
    }
}

extension VersionedRequest.Operation {
    fileprivate var suitsCommit: Bool { if case .patch = self { false } else { isWrite } }
}
