/// The trace of a simulation: a running hash, and optionally the last lines.
///
/// The hash covers every event and effect with its time and node. It must be equal across
/// processes, so it cannot use `Hasher`. Keeping lines costs a tenth of the run time, so they are
/// kept only when a failed run is repeated.
internal import API
internal import Base
internal import Commands
internal import Node
internal import Placement
internal import Raft
internal import Raw
internal import Replication
internal import Storage
internal import Transactions

package struct Trace {
    /// The source of a line.
    enum Place: Sendable {
        case unit(UnitAddress.Unit, core: Int)
        case core(Int)
        case client(Int)
        case named(String)

        var shown: String {
            switch self {
            case .unit(let unit, let core): "\(unit) \(core)"
            case .core(let core): "core \(core)"
            case .client(let client): "client \(client)"
            case .named(let name): name
            }
        }
    }

    /// The content of a line. It is formatted only when it is printed.
    enum Content: Sendable {
        case event(Event)
        case effect(Effect)
        /// A sent envelope, traced instead of its effect `send`. A run is traced once for each
        /// member.
        case sent(Envelope)
        case learnt(ExchangeID, [RawCommand], [Answer])
        case text(String)

        var shown: String {
            switch self {
            case .event(let event): return event.shown
            case .effect(.gateway(let effect)): return "  " + effect.shown
            case .effect(.shard(let effect)): return "  " + effect.shown
            case .sent(let envelope): return "  → " + envelope.shown
            case .learnt(let exchange, let commands, let answers):
                let pairs = zip(commands, answers).map { "\($0.shown): \($1.shown)" }
                return exchange.shown + " " + pairs.joined(separator: "; ")
            case .text(let text): return text
            }
        }
    }

    private struct Line: Sendable {
        var at: Instant
        var node: Int
        var place: Place
        var content: Content
    }

    private(set) var hash: UInt64 = 0xCBF2_9CE4_8422_2325
    private var recent: [Line] = []
    private var oldest = 0
    /// How many lines are kept.
    private let capacity: Int
    /// Gets every line as it happens.
    var sink: ((String) -> Void)?

    /// Enough for the last lines of each node in a cluster.
    static let linesOfReport = 400

    init(keeping capacity: Int) { self.capacity = capacity }

    mutating func note(_ now: Instant, node: Int, _ place: Place, _ content: Content) {
        var mixer = TraceHash(hash)
        mixer.mix(now.nanoseconds)
        mixer.mix(UInt64(truncatingIfNeeded: node))
        switch content {
        case .event(let event): mixer.mix(event)
        case .effect(.gateway(let effect)): mixer.mix(effect)
        case .effect(.shard(let effect)): mixer.mix(effect)
        case .sent(let envelope): mixer.mix(envelope)
        case .learnt(let exchange, _, let answers): mixer.mix(exchange, answers)
        case .text(let text): mixer.mix(Bytes(text.utf8))
        }
        hash = mixer.value
        guard capacity > 0 || sink != nil else { return }
        let line = Line(at: now, node: node, place: place, content: content)
        if let sink { sink(Trace.columns(line)) }
        if recent.count < capacity {
            recent.append(line)
        } else if capacity > 0 {
            recent[oldest] = line
            oldest = oldest + 1 == capacity ? 0 : oldest + 1
        }
    }

    /// The last lines of a node (-1: the clients and the world), oldest first.
    func last(_ count: Int, ofNode node: Int) -> [String] {
        let ordered = recent[oldest...] + recent[..<oldest]
        return ordered.filter { $0.node == node }.suffix(count).map(Trace.columns)
    }

    private static func columns(_ line: Line) -> String {
        let microseconds = String(line.at.nanoseconds / 1_000)
        let padded = String(repeating: " ", count: max(0, 12 - microseconds.count)) + microseconds
        let name = line.place.shown
        let place = name + String(repeating: " ", count: max(0, 12 - name.count))
        let node = line.node < 0 ? "-" : String(line.node)
        return "\(padded) µs  \(node) \(place) \(line.content.shown)"
    }
}

struct TraceHash {
    private(set) var value: UInt64

    init(_ value: UInt64) { self.value = value }

    mutating func mix(_ word: UInt64) {
        value = (value ^ word) &* 0x9E37_79B9_7F4A_7C15
        value ^= value >> 29
    }

    mutating func mix(_ bytes: Bytes) {
        let fingerprint = Fingerprint(of: bytes)
        mix(fingerprint.low)
        mix(fingerprint.high)
    }

    /// Hashes only the delivery to the client. The content was hashed with the response.
    mutating func mix(_ exchange: ExchangeID, _ answers: [Answer]) {
        mix(50, UInt64(exchange.slot) << 32 | UInt64(UInt32(bitPattern: exchange.stream)))
        for answer in answers { mix(answer.isUnknown ? 51 : 52) }
    }

    mutating func mix(_ event: Event) {
        switch event {
        case .gateway(let event): mix(event)
        case .shard(let event): mix(event)
        case .received(let envelope): mix(envelope)
        }
    }

    private mutating func mix(_ event: GatewayEvent) {
        switch event {
        case .request(let exchange, let request):
            mix(4, UInt64(exchange.slot) << 32 | UInt64(UInt32(bitPattern: exchange.stream)))
            mix(request.target)
            if let body = request.body { mix(body) }
        case .refused(let exchange, let request, _):
            mix(81, UInt64(UInt32(bitPattern: exchange.stream)))
            mix(request.target)
        case .cancelled(let exchange): mix(5, UInt64(UInt32(bitPattern: exchange.stream)))
        case .disconnected, .computed, .interrupted: mix(170)
        case .writable(let exchange): mix(90, UInt64(UInt32(bitPattern: exchange.stream)))
        case .body(let exchange, _): mix(161, UInt64(UInt32(bitPattern: exchange.stream)))
        case .scraped(let token, _): mix(7, token)
        case .failpoints(let token, _): mix(14, token)
        case .stores(let token, _): mix(70, token)
        case .secretsDrawn, .jwtVerified: mix(150)
        case .removed: mix(71)
        case .outside: mix(73)
        case .outOfService: mix(190)
        case .stopping: mix(8)
        case .peerLost(let store): mix(13, UInt64(store.number))
        case .levels: mix(17)
        case .diskSpace(let space): mix(6, space.space.freeBytes)
        case .storeFailed: mix(11)
        case .turnEnded: mix(9)
        case .regionsHaveAsked: mix(9, 1)
        case .deadlineReached: mix(10)
        }
    }

    private mutating func mix(_ event: ShardEvent) {
        switch event {
        case .logged(_, let token): mix(1, token.number)
        case .applied(_, let index): mix(2, index)
        case .flushed(_, let index): mix(12, index)
        case .readFinished(let token, let result, _):
            mix(3, token)
            if case .success(let found) = result {
                if let outcome = found.outcome {
                    mix(outcome)
                } else {
                    mix(found.isUnrecorded ? 50 : 53)
                }
            }
        case .change(_, let id, _, _): mix(80, id.number)
        case .snapshotEnded(_, let id, let index): mix(15, id.number << 32 ^ (index ?? .max))
        case .placement: mix(100)
        case .tokensSaved, .keysFetched: mix(150)
        case .peerLost(let store): mix(13, UInt64(store.number))
        case .peerUnreachable(let store): mix(16, UInt64(store.number))
        case .stopping: mix(8)
        case .levels: mix(17)
        case .diskSpace(let space): mix(6, space.space.freeBytes)
        case .storeFailed: mix(11)
        case .turnEnded: mix(9)
        case .deadlineReached: mix(10)
        }
    }

    mutating func mix(_ effect: ShardEffect) {
        switch effect {
        case .placement: mix(101)
        case .append(let append):
            mix(20, append.write.token.number)
            for record in append.records { mix(record) }
        case .apply(let apply):
            mix(26, apply.through)
            mix(apply.batch.arena)
        case .compact(_, let base): mix(27, base.index)
        case .damaged: mix(28)
        case .outdone(let store, let index): mix(30, UInt64(store.number) << 48 ^ index)
        case .refusedForSpace: mix(29)
        case .ledBy: break  // the gateways are told too
        case .read(let token, _, _, let time, _): mix(21, token ^ time.wall.milliseconds)
        case .send(let envelope): mix(envelope)
        case .sendFromLog(_, let message): mix(82, message.term)
        case .sendSnapshot(_, let id, let term, _, _): mix(60, id.number << 32 ^ term)
        case .stopSnapshots: mix(63)
        case .discardSnapshot(_, let position): mix(61, position.index)
        case .changed(let id, _): mix(62, id.number)
        case .stopRead(let token): mix(25, token)
        case .saveTokens, .fetchKeys: mix(151)
        }
    }

    mutating func mix(_ effect: GatewayEffect) {
        switch effect {
        case .send(let envelope): mix(envelope)
        case .access: mix(151)
        case .respond(let exchange, let response, _):
            mix(22, UInt64(exchange.slot) << 32 | UInt64(UInt32(bitPattern: exchange.stream)))
            mix(UInt64(response.status))
            mix(response.body)
        case .scrape(let token): mix(23, token)
        case .commandFailpoints(let token, _): mix(83, token)
        case .commandStores(let token, _, _): mix(72, token)
        case .stream(let exchange, let step, _):
            mix(91, UInt64(UInt32(bitPattern: exchange.stream)))
            if case .part(let bytes) = step { mix(bytes) }
        case .compute, .news: mix(171)
        case .readBody(let exchange): mix(162, UInt64(UInt32(bitPattern: exchange.stream)))
        case .released(let exchange):
            mix(24, UInt64(exchange.slot) << 32 | UInt64(UInt32(bitPattern: exchange.stream)))
        }
    }

    private mutating func mix(_ kind: UInt64, _ word: UInt64 = 0) {
        mix(kind)
        mix(word)
    }

    mutating func mix(_ envelope: Envelope) {
        mix(UInt64(envelope.from.core) << 16 | UInt64(envelope.to.core))
        mix(UInt64(envelope.from.store?.number ?? 0) << 32 | UInt64(envelope.to.store?.number ?? 0))
        switch envelope.body {
        case .request(let request):
            mix(30, request.number)
            mix(UInt64(request.commands.count))
        case .reply(let reply):
            mix(31, reply.number)
            for outcome in reply.outcomes { mix(outcome) }
        case .requests, .replies: for member in envelope.members { mix(member) }
        case .expire(let number): mix(32, number)
        case .raft(let message): mix(message.encoded)
        case .placement(let message):
            var bytes = Bytes()
            message.append(1, to: &bytes)
            mix(bytes)
        case .access: mix(152)
        case .toGateway(let notice): mix(notice)
        case .toShard(let notice): mix(notice)
        }
    }

    private mutating func mix(_ notice: GatewayNotice) {
        switch notice {
        case .leader(.here): mix(35)
        case .leader(.unknown): mix(36)
        case .leader(.store(let store)): mix(37, UInt64(store.number))
        case .region(let notice): mix(64, notice.descriptor.route.region.number)
        case .located(let locations): mix(102, UInt64(locations.count))
        case .zones(let zones): mix(103, UInt64(zones.count))
        case .caughtUp: mix(38)
        case .drained(let isDrained): mix(39, isDrained ? 1 : 0)
        case .slowDisk(let isSlow): mix(29, isSlow ? 1 : 0)
        case .hungDisk(let isHung): mix(29, isHung ? 3 : 2)
        case .writesStopped(let areStopped): mix(29, areStopped ? 5 : 4)
        case .time: mix(29, 4)
        case .upgraded: mix(162)
        case .indexes: mix(192)
        case .overdueLock(let id, _): mix(61, id.start.rawValue)
        case .returned(let notice): mix(163, notice.lock?.start.rawValue ?? 0)
        case .overdueIntent(let intent): mix(65, intent.id.number)
        case .oracle(let call): mix(71, call.grant?.first.rawValue ?? 0)
        case .tokens, .tokenAnswer, .tokensUsed: mix(152)
        case .gateway(let message): mix(140, UInt64(message.subject.count))
        case .moreWork: mix(140)
        }
    }

    private mutating func mix(_ notice: ShardNotice) {
        switch notice {
        case .region(let notice): mix(64, notice.descriptor.route.region.number)
        case .serving(let isServing, let number, _): mix(33, number << 1 | (isServing ? 1 : 0))
        case .servingSeen(let number): mix(34, number)
        case .hungDisk(let isHung): mix(29, isHung ? 3 : 2)
        case .oracle(let call): mix(71, call.grant?.first.rawValue ?? 0)
        case .tokensAdopted, .tokenRequest: mix(152)
        case .shard(let message): mix(80, message.subject.region?.number ?? 0)
        }
    }

    private mutating func mix(_ outcome: Outcome) {
        switch outcome {
        case .raw(let raw):
            switch raw {
            case .found(let value): mix(value.value)
            case .missing: mix(40)
            case .written, .deleted, .swapped: mix(41)
            case .conditionFailed, .notSwapped: mix(42)
            case .page(let page):
                mix(43, UInt64(page.count))
                mix(page.arena)
            case .counted(let count): mix(44, UInt64(count))
            case .measured(let live, let weight):
                mix(47, UInt64(live) << 32 | UInt64(weight.byteCount))
            case .rangeDeleted(let count, _): mix(45, UInt64(count))
            case .touched(let tag, _): mix(48, tag.low)
            case .incremented(let number, _): mix(49, UInt64(bitPattern: number))
            case .notIncremented: mix(42)
            }
        case .refused: mix(46)
        case .transaction(let outcome):
            mix(51, outcome.version.rawValue)
            mix(52, UInt64(outcome.byteCount))
        case .rangeDeletion: mix(66)
        case .feed: mix(140)
        case .open: mix(172)
        case .restore: mix(160)
        case .index: mix(190)
        case .commitStep, .timestamps, .retry: mix(62)
        }
    }
}
