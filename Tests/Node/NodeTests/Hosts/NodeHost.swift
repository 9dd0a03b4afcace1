// A gateway and its shard on one core, in one thread: requests in, responses out. Disk and readers
// do their work when `settle` is called, or step by step when a test wants to stand in between.
import API
import Base
import Commands
import DequeModule
import Failpoints
import Node
import ProcessSupport
import Replication
import Storage
import Telemetry
import TokenRules
import Transactions

struct NodeHost: ~Copyable {
    /// Keeps the units out of the host's own fields. The compiler would check the ownership of
    /// each of their thousands of fields in every test, which takes minutes.
    final class Core {
        var units: Units

        init(_ units: consuming Units) { self.units = units }
    }

    static let gatewayAddress = UnitAddress(core: 0, unit: .gateway)
    static let shardAddress = UnitAddress(core: 0, unit: .shard)

    var store: TestStore
    var engine: MemoryEngine { store.engine }
    let core: Core
    /// Whether a request comes as an event, as it does while a failpoint stands before the shard.
    var asksByEnvelope = false
    /// Whether a second passes while a reader thread works.
    var ticksBeforeReads = false
    /// The number of members of each envelope that the units have sent.
    var runLengths: [Int] = []
    var now = Now(instant: .origin + .seconds(1), wall: WallTime(milliseconds: 1_700_000_000_000))
    private var requests: [ExchangeID: Request] = [:]
    private(set) var responses: [ExchangeID: [Response]] = [:]
    private(set) var released: [ExchangeID] = []
    private(set) var news: [RequestNews] = []
    /// What each read on a reader thread reports.
    var readCost = ReadCost()
    var sender = Sender()
    /// The steps that a turn takes from the queue, in place of a host's clock.
    var stepsPerTurn = Int.max { didSet { stepsLeft = stepsPerTurn } }
    private var stepsLeft = Int.max
    /// The work for other threads, if a test runs it itself; nil runs it at once.
    var heldTasks: [GatewayTask]?
    private(set) var stopped: Set<ReadToken> = []
    private(set) var reads: [(ReadToken, EngineRead, (any EngineView)?, ReadTime)] = []
    private var events: [Event] = []
    private var stream: Int32 = 0
    private var failpoints = FailpointTable(generator: SeededGenerator(seed: 1))

    init(
        hasFailpoints: Bool = false, store: TestStore = TestStore(),
        commitLimits: CommitLimits = CommitLimits(), memory: MemoryScale = .full
    ) {
        self.store = store
        var generator = SeededGenerator(seed: 1)
        var info = NodeInfo(
            version: "1.2.3", revision: "abc", nodeID: "node", store: StoreID(1),
            engine: "memory", memoryBoundBytes: nil, startedAt: now, hasFailpoints: hasFailpoints)
        info.memory = memory
        let gateway = Gateway(
            address: Self.gatewayAddress, info: info,
            commitLimits: commitLimits, generator: &generator)
        do {
            let shard = Shard(
                address: Self.shardAddress, engine: store.engine,
                replica: try store.makeReplica(at: now.instant))
            core = Core(Units(gateway: gateway, shard: shard))
        } catch {
            fatalError("a store in memory opens: \(error)")
        }
        handle(.shard(.deadlineReached))
        settle()
    }

    /// A host that has the request refused before the gateway looks at it.
    mutating func refuse(_ method: Method, _ target: String, _ problem: Problem) -> ExchangeID {
        stream += 1
        let exchange = ExchangeID(slot: 0, generation: 0, stream: stream)
        let request = Request(method: method, target: Bytes(target.utf8))
        requests[exchange] = request
        handle(.gateway(.refused(exchange, request, problem)))
        return exchange
    }

    mutating func send(
        _ method: Method, _ target: String, _ body: String? = nil,
        _ fields: [HeaderName: String] = [:]
    ) -> ExchangeID {
        stream += 1
        let exchange = ExchangeID(slot: 0, generation: 0, stream: stream)
        var headers = RequestHeaders()
        for name in HeaderName.allCases {
            if let value = fields[name] { headers.append(name, Bytes(value.utf8)) }
        }
        var request = Request(
            method: method, target: Bytes(target.utf8), headers: headers,
            body: body.map { Bytes($0.utf8) })
        request.sender = sender
        requests[exchange] = request
        if asksByEnvelope {
            handle(.gateway(.request(exchange, request)))
        } else {
            var effects: [GatewayEffect] = []
            core.units.serve(request, exchange, at: now, clock: { now.instant }) {
                effects.append($0)
            }
            for effect in effects { execute(effect) }
            takeEvents()
        }
        return exchange
    }

    mutating func run(
        _ method: Method, _ target: String, _ body: String? = nil,
        _ fields: [HeaderName: String] = [:]
    ) -> Response? {
        let exchange = send(method, target, body, fields)
        settle()
        return responses[exchange]?.first
    }

    mutating func handle(_ event: Event) {
        events.append(event)
        takeEvents()
    }

    private mutating func takeEvents() {
        while !events.isEmpty, stepsLeft > 0 {
            stepsLeft -= 1
            step(events.removeFirst())
        }
    }

    private mutating func step(_ event: Event) {
        var effects: [GatewayEffect] = []
        var ofShard: [ShardEffect] = []
        core.units.step(event, at: now, { effects.append($0) }, ofShard: { ofShard.append($0) })
        for effect in ofShard { execute(effect) }
        for effect in effects { execute(effect) }
    }

    /// Ends a turn and, if there is work for one, begins the next at once.
    mutating func endTurn() {
        var end = TurnEnd()
        while let event = end.next(for: core.units) {
            step(event)
            takeEvents()
        }
        stepsLeft = stepsPerTurn
        takeEvents()
        if let due = core.units.gateway.nextDeadline, due <= now.instant {
            handle(.gateway(.deadlineReached))
        }
    }

    /// Ends a turn, and lets the disk and the readers do their work.
    mutating func turn() {
        endTurn()
        for event in store.syncLog() { handle(.shard(event)) }
        for event in store.apply() { handle(.shard(event)) }
        finishReads()
    }

    mutating func pass(_ duration: Duration) {
        now.instant = now.instant + duration
        now.wall.milliseconds += duration.wholeNanoseconds / 1_000_000
        handle(.shard(.deadlineReached))
        settle()
    }

    mutating func settle() {
        for _ in 0..<1_000 {
            turn()
            if core.units.gateway.isIdle, core.units.shard.isIdle, core.units.shard.takesRequests,
                store.isIdle
            {
                return
            }
        }
    }

    mutating func finishReads() {
        while !reads.isEmpty {
            let (token, read, view, wall) = reads.removeFirst()
            if ticksBeforeReads {
                now.instant = now.instant + .seconds(1)
                now.wall.milliseconds += 1_000
            }
            do {
                let outcome = try read.run(
                    on: engine, view, at: wall, tier: .disk,
                    isWanted: { !stopped.contains(token) })
                guard let outcome else { return }
                handle(.shard(.readFinished(token, .success(outcome), readCost)))
            } catch {
                handle(.shard(.readFinished(token, .failure(error))))
            }
        }
    }

    private mutating func execute(_ effect: ShardEffect) {
        switch effect {
        case .append, .apply, .compact, .damaged, .outdone, .ledBy, .refusedForSpace:
            _ = store.take(effect)
        case .read(let token, let read, let view, let wall, _):
            reads.append((token, read, view, wall))
        case .stopRead(let token): stopped.insert(token)
        case .sendFromLog, .sendSnapshot, .stopSnapshots, .discardSnapshot, .changed,
            .placement, .saveTokens, .fetchKeys:
            break
        case .send(let envelope): execute(GatewayEffect.send(envelope))
        }
    }

    private mutating func execute(_ effect: GatewayEffect) {
        switch effect {
        case .commandStores, .readBody, .stream, .access: break
        case .send(let envelope):
            runLengths.append(envelope.members.count)
            events.append(.received(envelope))
        case .respond(let exchange, let response, _):
            responses[exchange, default: []].append(response)
            if let request = requests[exchange] { Exchanges.note(request, response) }
        case .compute(let task) where heldTasks != nil: heldTasks?.append(task)
        case .compute(let task): events.append(.gateway(.computed(task.run())))
        case .news(let one): news.append(one)
        case .released(let exchange): released.append(exchange)
        case .commandFailpoints(let token, let command):
            events.append(.gateway(.failpoints(token, failpoints.perform(command))))
        case .scrape(let token):
            var scrape = Scrape()
            core.units.measure(into: &scrape)
            events.append(.gateway(.scraped(token, scrape)))
        }
    }
}

extension Response {
    var text: String { String(decoding: body, as: UTF8.self) }
}
