// Two regions with a unique index on the member `mail`, and commits whose steps a test schedules.
import Base
import Commands
import Coordination
import QueryEngine
import Replication
import Storage
import Testing
import Transactions

final class UniqueRegions {
    /// It lies within the folder `m/`.
    static let border = Key(utf8: "m/5")

    let engine = MemoryEngine()
    let index: IndexDefinition
    var clock = Timestamp(WallTime(milliseconds: 1_000))
    private var tables = [ClaimTable(), ClaimTable()]
    /// The other rows that all probes have read.
    private(set) var rivalCount = 0
    var hasFullReaderQueue = false
    /// False for the leaders of an earlier release.
    var knowsHolders = true
    var limits = RuleLimits()
    /// What each part of an undo reports beyond its real writes.
    var extraUndoneBytes = 0
    /// The map of the coordinators. Without a border, each probe learns of the second region from
    /// the first.
    var map = RegionMap()

    init(
        stage: IndexStage = .enforced, where conditions: [IndexCondition] = [],
        isPerFolder: Bool = false
    ) throws {
        index = try IndexDefinition(
            id: Timestamp(rawValue: 1), name: "mail", prefix: .least,
            columns: [IndexColumn(name: Bytes("mail".utf8), type: "text")], where: conditions,
            isPerFolder: isPerFolder, isUnique: true)
        try set(stage)
    }

    func set(
        _ stage: IndexStage, in ranges: [KeyRange] = [.init(end: border), .init(start: border)]
    ) throws {
        var batch = WriteBatch()
        for keys in ranges {
            var sections = IndexSections()
            sections.all = [IndexSection(index, keys: keys, stage: stage)]
            sections.all[0].backlog = nil
            sections.store(in: try records(at: keys.start), into: &batch)
        }
        try engine.write(batch, sync: false)
    }

    private func records(at key: Key) throws -> RegionRecords {
        try GroupID(key < Self.border ? 2 : 3).records.withSections(in: engine.view())
    }

    fileprivate func tick() -> Timestamp {
        clock.rawValue += 1
        return clock
    }

    func wait(seconds: UInt64) { clock = Timestamp(clock.wall.adding(seconds: seconds)) }

    func ruling(of operation: Transaction.Operation) throws -> TransactionRuling {
        try EngineRead.ruling(
            of: Transaction(then: [operation]), engine.view(), wall: clock.wall, tier: .disk,
            records: records(at: operation.key ?? .least))
    }

    func decide(_ operation: Transaction.Operation) throws -> TransactionDecision {
        let found: TransactionDecision? =
            if case .decided(let decision) = try ruling(of: operation) { decision } else { nil }
        return try #require(found)
    }

    func apply(_ decision: TransactionDecision) throws {
        var batch = WriteBatch()
        decision.writes.store(at: tick(), into: &batch)
        try engine.write(batch, sync: false)
    }

    /// Writes in one phase, without any probe.
    func store(_ operations: Transaction.Operation...) throws {
        for operation in operations { try apply(decide(operation)) }
    }

    func locks() throws -> [PartLock] { try PartLock.all(in: engine.view(), tier: .disk) ?? [] }

    func answer(_ command: Command) throws -> Outcome {
        if hasFullReaderQueue, case .commitStep(.probe) = command {
            return .refused(.overloaded(resource: .readerQueue))
        }
        if case .commitStep(.probe(var probe)) = command, !knowsHolders {
            probe.namesHolders = false
            return .commitStep(try answer(.probe(probe)))
        }
        if case .commitStep(let step) = command { return .commitStep(try answer(step)) }
        guard case .transaction(let read) = command else { return .refused(.noLeader) }
        let version = if case .version(let named) = read.asOf { named } else { tick() }
        let reader = VersionReader(engine.view(), at: version, wall: version.wall, tier: .disk)
        guard case .decided(let found) = try read.decide(with: reader) else {
            return .refused(.noLeader)
        }
        return .transaction(found.outcome(at: version))
    }

    private func answer(_ step: CommitStep) throws -> StepOutcome {
        let anchor = step.anchor
        if case .heartbeat = step { return .undecided }
        let locks = try locks()
        let side = anchor < Self.border ? 0 : 1
        if case .probe(let probe) = step {
            tables[side].noteProbe(of: probe.start)
            let open = locks.filter { probe.doubts?.locks.contains($0.id) == true }
            if var doubts = probe.doubts, !open.isEmpty {
                doubts.willEnd = open.allSatisfy { tables[side].isProbing($0.id.start) }
                return .probed(ProbeReport(doubts: doubts))
            }
        }
        let ruling = try EngineRead.ruling(
            of: step, engine.view(), wall: clock.wall, records: records(at: anchor), limits: limits)
        guard case .stepped(var decision) = ruling else { fatalError("every step has a decision") }
        if case .prepared(var part) = decision.outcome {
            part.undoneBytes += extraUndoneBytes
            decision.outcome = .prepared(part)
        }
        if case .probe(let probe) = step, case .probed(let found) = decision.outcome {
            rivalCount += found.rivals.count
            return .probed(
                probe.judge(found) { row in locks.first { $0.written.contains(row) }?.id })
        }
        if case .prewrite(let part) = step, part.revisedAt == nil {
            tables[side].admit(&decision, of: part.id.start)
        }
        if case .finish(let id, _, _) = step.atOnce { tables[side].remove(id.start) }
        if decision.needsMinCommit { decision.setMinCommit(tick()) }
        if !decision.batch.isEmpty { try engine.write(decision.batch, sync: false) }
        return decision.outcome
    }

    /// Returns a commit that has all its locks.
    func lock(_ operations: Transaction.Operation...) throws -> ScheduledCommit {
        let commit = try ScheduledCommit(Transaction(then: operations), in: self)
        try commit.advance()
        try commit.run { if case .commitStep(.prewrite)? = $0 { false } else { true } }
        return commit
    }
}

final class ScheduledCommit {
    private let regions: UniqueRegions
    private(set) var coordinator: TwoPhaseCommit
    private var steps: [Command] = []
    private var now = Instant.origin
    private(set) var answer: Outcome?

    var outcome: TransactionOutcome? {
        if case .transaction(let end)? = answer { end } else { nil }
    }

    init(_ work: Transaction, in regions: UniqueRegions, piece: KeyRange? = nil) throws {
        self.regions = regions
        let plan = CommitPlan(
            work, limits: CommitLimits(), borders: [UniqueRegions.border], piece: piece)
        coordinator = TwoPhaseCommit(try #require(plan))
        step(.started)
    }

    func step(_ event: TwoPhaseCommit.Event) {
        var effects: [TwoPhaseCommit.Effect] = []
        coordinator.step(event, at: now, into: &effects)
        for effect in effects {
            switch effect {
            case .send(let step): steps.append(.commitStep(step))
            case .ask(let step): steps.append(.timestamps(step))
            case .notify(let step): Issue.record("\(step) is sent as a notice")
            case .withdrawSteps: steps = []
            case .needsRegions: step(.regions(regions.map))
            case .answer(let outcome): answer = outcome
            }
        }
    }

    /// Carries out the next step, or ends a pause.
    func advance() throws {
        guard !steps.isEmpty else {
            now = coordinator.nextDeadline ?? now
            return step(.deadlineReached)
        }
        let next = steps.removeFirst()
        guard case .commitStep(let sent) = next else {
            return step(.timestamped(.timestamps(.issued(regions.tick()))))
        }
        step(.answered(sent, try regions.answer(next)))
    }

    /// - Parameter stops: gets the next step, which is nil in a pause.
    @discardableResult
    func run(until stops: (Command?) -> Bool = { _ in false }) throws -> TransactionOutcome? {
        for _ in 0..<1_000 {
            if coordinator.isDone || stops(steps.first) { return outcome }
            try advance()
        }
        Issue.record("the commit does not end")
        return nil
    }

    func runToPause() throws {
        try run { $0 == nil }
        #expect(answer == nil)
    }
}

extension Transaction.Operation {
    static func row(_ key: String, json: String, seconds: UInt64? = nil) -> Self {
        .put(Key(utf8: key), Bytes(json.utf8), timeToLive: seconds, returnPrevious: false)
    }

    static func row(_ key: String, _ mail: String, seconds: UInt64? = nil) -> Self {
        row(key, json: #"{"mail":"\#(mail)"}"#, seconds: seconds)
    }

    static func noRow(_ key: String) -> Self { .delete(Key(utf8: key), returnPrevious: false) }
}
