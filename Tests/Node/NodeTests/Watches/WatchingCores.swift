// The gateways of a node with several cores, over a list of commits that stands for region 1.
import API
import Base
import Commands
import DequeModule
import Node
import Replication
import Synchronization
import Testing
import Transactions

final class WatchingCores {
    private final class Sums: Sendable {
        let values = Mutex<[NodeBudgets.Kind: Int]>([:])
    }

    private(set) var gateways: [Gateway] = []
    private(set) var now = accessTime(0)
    /// These cores take no events.
    var stalled: Set<Int> = []
    var isThreadStalled = false
    private var inboxes: [Deque<Event>]
    private var tasks: [(core: Int, task: GatewayTask)] = []
    private var changes: [Change] = []
    private var last = Timestamp(rawValue: 100)
    private(set) var waiting: [(from: UnitAddress, request: RegionRequest)] = []
    private(set) var pageCount = 0
    /// The most changes in a page.
    var pageSize = Int.max
    /// For each step of a feed, the number of parts that all clients had got before it.
    private(set) var partsBeforeSteps: [Int] = []

    /// The parts or the body that each client has got.
    private(set) var received: [[Bytes]] = []
    private(set) var endedCount = 0
    /// The most clients to which one step has sent something.
    private(set) var widestStep = 0
    /// `endedCount` when a revision of the tokens was confirmed.
    private(set) var endedAtConfirmation: Int?

    init(_ cores: Int, _ adjust: (inout FeedLimits) -> Void = { _ in }) {
        inboxes = Array(repeating: [], count: cores)
        var (limits, generator) = (FeedLimits(), SeededGenerator(seed: 1))
        adjust(&limits)
        let info = NodeInfo(
            version: "1", revision: "1", nodeID: "node", store: StoreID(1), engine: "memory",
            memoryBoundBytes: nil, startedAt: now)
        let sums = Sums()
        let add: NodeBudgets.Addition = { kind, amount in
            sums.values.withLock {
                $0[kind, default: 0] += amount
                return $0[kind, default: 0]
            }
        }
        gateways = (0..<cores).map {
            Gateway(
                address: UnitAddress(core: $0, unit: .gateway), cores: cores, info: info,
                feedLimits: limits, sums: add, generator: &generator)
        }
        tell(.leader(.here))
    }

    /// Clients have the numbers from 0 on.
    func open(_ target: String, on core: Int) {
        let exchange = ExchangeID(slot: UInt32(received.count), generation: 0, stream: 1)
        received.append([])
        let request = Request(
            method: .get, target: Bytes(target.utf8), headers: RequestHeaders(), body: nil)
        step(.request(exchange, request), on: core)
    }

    /// Each key is a commit. Their versions begin with 101.
    func put(_ keys: String..., byteCount: Int = 1) { put(keys, byteCount: byteCount) }

    func put(_ keys: [String], byteCount: Int) {
        for key in keys {
            last = last.successor
            changes.append(Change(.put, at: ChangePosition(last, Key(utf8: key))))
            changes[changes.count - 1].value = Bytes(repeating: 0x78, count: byteCount)
        }
        settle()
    }

    func step(_ event: GatewayEvent, on core: Int) {
        inboxes[core].append(.gateway(event))
        settle()
    }

    func tell(_ notice: GatewayNotice) {
        for core in gateways.indices { post(.toGateway(notice), to: core) }
        settle()
    }

    func pass(milliseconds: Int) {
        now.instant = now.instant + .milliseconds(milliseconds)
        settle()
    }

    /// Each event of a stream as its name and its version.
    func events(of client: Int) -> [String] {
        text(of: client).split(separator: "\n").filter { $0.hasPrefix("data") }.map {
            let words = $0.split(separator: "\"")
            return "\(words[3]) \(words[7])"
        }
    }

    func text(of client: Int) -> String {
        String(decoding: Array(received[client].joined()), as: UTF8.self)
    }

    func settle() {
        for _ in 0..<10_000 {
            waiting.removeAll { answer($0.request, of: $0.from.core) }
            if !isThreadStalled {
                for (core, task) in tasks { inboxes[core].append(.gateway(.computed(task.run()))) }
                tasks = []
            }
            let busy = gateways.indices.filter {
                let isDue = gateways[$0].nextDeadline ?? .distantFuture <= now.instant
                return !stalled.contains($0) && (isDue || !inboxes[$0].isEmpty)
            }
            guard !busy.isEmpty else { return }
            for core in busy {
                run(inboxes[core].popFirst() ?? .gateway(.deadlineReached), on: core)
                run(.gateway(.turnEnded), on: core)
            }
        }
        Issue.record("the cores never rest")
    }

    private func run(_ event: Event, on core: Int) {
        var (effects, clients) = (Effects(), Set<ExchangeID>())
        gateways[core].take(event, at: now, into: &effects)
        for effect in effects {
            switch effect {
            case .send(let envelope): carry(envelope)
            case .compute(let task): tasks.append((core, task))
            case .respond(let exchange, let response, _):
                clients.insert(exchange)
                received[Int(exchange.slot)].append(response.body)
                endedCount += 1
            case .stream(let exchange, let step, let record):
                clients.insert(exchange)
                if case .part(let part) = step { received[Int(exchange.slot)].append(part) }
                if record != nil { endedCount += 1 }
                inboxes[core].append(.gateway(.writable(exchange)))
            default: break
            }
        }
        widestStep = max(widestStep, clients.count)
    }

    private func carry(_ envelope: Envelope) {
        switch envelope.body {
        case .request(let request):
            waiting.append((envelope.from, request))
            partsBeforeSteps.append(received.reduce(0) { $0 + $1.count })
        case .expire(let number):
            waiting.removeAll { $0.from == envelope.from && $0.request.number == number }
        case .toGateway: inboxes[envelope.to.core].append(.received(envelope))
        case .toShard(.tokensAdopted) where envelope.from.core == 0:
            endedAtConfirmation = endedCount
        default: break
        }
    }

    /// Returns false if a poll has to wait. Any commit ends that wait.
    private func answer(_ request: RegionRequest, of core: Int) -> Bool {
        guard case .feed(let step) = request.commands[0] else { return false }
        let outcome: FeedOutcome
        switch step {
        case .poll(let poll):
            let after = poll.after ?? last
            if poll.waits, after == last { return false }
            let ranges = after == last ? [] : [poll.range]
            outcome = .news(FeedNews(version: last, quietThrough: after, ranges: ranges))
        case .changes(let query):
            pageCount += 1
            let found = changes.filter {
                query.range.contains($0.position.key) && $0.position >= query.from
                    && $0.position.version <= query.through
            }
            let next = found.dropFirst(pageSize).first?.position
            outcome = .page(ChangePage(changes: Array(found.prefix(pageSize)), next: next))
        }
        post(.reply(RegionReply(number: request.number, outcomes: [.feed(outcome)])), to: core)
        return true
    }

    private func post(_ body: Envelope.Body, to core: Int) {
        let (shard, gateway) = (
            UnitAddress(core: 0, unit: .shard), UnitAddress(core: core, unit: .gateway)
        )
        inboxes[core].append(.received(Envelope(from: shard, to: gateway, body: body)))
    }
}
