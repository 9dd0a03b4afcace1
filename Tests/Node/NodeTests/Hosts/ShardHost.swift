// A host for one shard that does each thing only when a test says so: end the turn, sync the log,
// apply, finish the reads. So a test can stand between any two steps of a write.
import Base
import Commands
import DequeModule
import Node
import Raw
import Replication
import Storage

struct ShardHost {
    static let requester = UnitAddress(core: 0, unit: .gateway)
    static let shardAddress = UnitAddress(core: 0, unit: .shard)

    var store: TestStore
    var shard: Shard
    var now = Now(instant: .origin, wall: WallTime(milliseconds: 1_000_000))
    private(set) var replies: [UInt64: [Outcome]] = [:]
    private(set) var stopped: Set<ReadToken> = []
    var readCount: Int { reads.count }
    private(set) var reads: [(ReadToken, EngineRead, (any EngineView)?, ReadTime)] = []
    private var next: UInt64 = 0

    var engine: MemoryEngine { store.engine }
    /// The batches on their way into the log.
    var batches: [WriteBatch] { get throws { try store.batches } }

    /// One that leads already.
    init(
        engine: MemoryEngine = MemoryEngine(), region: RegionDescriptor = .whole,
        settings: ShardSettings = ShardSettings()
    ) {
        self.init(store: TestStore(engine: engine), region: region, settings: settings)
        step(.deadlineReached)
        settle()
    }

    /// One that has just begun.
    init(
        store: TestStore, region: RegionDescriptor = .whole,
        settings: ShardSettings = ShardSettings()
    ) {
        self.store = store
        do {
            if region != .whole {
                var batch = WriteBatch()
                batch.put(.meta, RegionDescriptor.key(of: .first), region.encoded)
                try store.engine.write(batch, sync: true)
            }
            let replica = try store.makeReplica(at: now.instant)
            shard = Shard(
                address: Self.shardAddress, engine: store.engine, replica: replica,
                settings: settings)
        } catch {
            fatalError("a store in memory opens: \(error)")
        }
    }

    mutating func send(_ commands: Command...) -> UInt64 { sendAll(commands) }

    mutating func sendAll(
        _ commands: [Command], by route: RegionRoute = .first,
        from requester: UnitAddress = Self.requester
    ) -> UInt64 {
        next += 1
        let request = RegionRequest(
            number: next, deadline: .distantFuture, commands: commands, route: route)
        deliver(.request(request), from: requester)
        return next
    }

    mutating func expire(_ number: UInt64) { deliver(.expire(number)) }

    mutating func endTurn() { step(.turnEnded) }

    /// Syncs what is at the log, and applies what that commits.
    mutating func sync() {
        syncLog()
        apply()
    }

    mutating func syncLog() {
        for event in store.syncLog() { step(event) }
    }

    mutating func apply() {
        for event in store.apply() { step(event) }
    }

    mutating func finishReads() {
        while !reads.isEmpty { finishRead(0) }
    }

    /// Reads now, and reports, the one at `index` of those that are out.
    mutating func finishRead(_ index: Int) {
        let (token, read, view, wall) = reads.remove(at: index)
        do {
            guard
                let outcome = try read.run(
                    on: engine, view, at: wall, tier: .disk,
                    isWanted: { !stopped.contains(token) })
            else {
                step(.readFinished(token, .failure(.failed("no answer from disk"))))
                return
            }
            step(.readFinished(token, .success(outcome)))
        } catch {
            step(.readFinished(token, .failure(error)))
        }
    }

    /// Turns, syncs and reads until nothing is left to do.
    mutating func settle() {
        for _ in 0..<100 {
            endTurn()
            sync()
            finishReads()
            if shard.isIdle, shard.takesRequests, store.isIdle { return }
        }
    }

    mutating func run(_ command: Command) -> Outcome? {
        let number = send(command)
        settle()
        return replies[number]?.first
    }

    mutating func step(_ event: ShardEvent) { step(.shard(event)) }

    mutating func step(_ event: Event) {
        var effects: ShardEffects = []
        shard.take(event, at: now, into: &effects)
        for effect in effects {
            switch effect {
            case .read(let token, let read, let view, let wall, _):
                reads.append((token, read, view, wall))
            case .send(let envelope):
                for case .reply(let reply) in envelope.members.map(\.body) {
                    replies[reply.number] = reply.outcomes
                }
            case .stopRead(let token): stopped.insert(token)
            case .append, .apply, .compact, .damaged, .outdone, .ledBy, .refusedForSpace:
                _ = store.take(effect)
            case .sendFromLog, .sendSnapshot, .discardSnapshot, .stopSnapshots, .changed,
                .placement, .saveTokens, .fetchKeys:
                break
            }
        }
    }

    private mutating func deliver(
        _ body: Envelope.Body, from requester: UnitAddress = Self.requester
    ) {
        step(.received(Envelope(from: requester, to: Self.shardAddress, body: body)))
    }
}

extension Command {
    static func put(_ key: String, _ value: String, if condition: RawCondition = .none) -> Self {
        .raw(.put(RawPut(key: Key(utf8: key), value: Bytes(value.utf8), condition: condition)))
    }

    static func get(_ key: String) -> Self { .raw(.get(Key(utf8: key))) }

    static func swap(_ key: String, _ expected: String?, _ value: String) -> Self {
        .raw(
            .compareAndSwap(
                RawCompareAndSwap(
                    key: Key(utf8: key), expected: expected.map { Bytes($0.utf8) },
                    replacement: .put(Bytes(value.utf8), timeToLive: nil))))
    }

    static func deleteRange(_ start: String, _ end: String) -> Self {
        .raw(.deleteRange(KeyRange(start: Key(utf8: start), end: Key(utf8: end)), dryRun: false))
    }
}

extension Outcome {
    static func found(_ value: String) -> Self { .raw(.found(RawValue(value: Bytes(value.utf8)))) }
}
