/// The clients that follow changes: what each watches, where it resumes, and when it leaves.
///
/// A watcher behaves as the documentation tells a client to. It continues with the last version of
/// a commit or a `progress`, on any node, and begins anew after `history_lost`. This part has its
/// own random stream.
internal import API
internal import Base

struct Watchers {
    /// Clients of the versioned key space have lower slots.
    static let firstSlot: UInt32 = 30_000

    struct Client {
        var name: String
        var query = WatchQuery(.all)
        var form = WatchForm()
        var pace = SimStreams.Pace.prompt
        /// Where its next request begins.
        var start = WatchStart.now
        /// The node that it asks; in a random world a new one for each request.
        var node = 0
        var isClosed = false
        /// Whether it has seen what a recovery has lost, or what another cluster had.
        var hasLostState = false
        fileprivate(set) var exchange: ExchangeID?
        fileprivate var stream: Int32 = 1
        fileprivate var call = 0
        fileprivate var reader = WatchReader(.events)

        init(name: String) { self.name = name }

        /// The version up to which it has every commit; nil before its first `progress`.
        var position: UInt64? { if case .since(let version) = start { version } else { nil } }
    }

    /// Whole workloads, single keys, and ranges around the borders of `SplitShape`.
    private static let ranges: [KeyRange] = {
        let prefixes = ["v/", "v/1", "bank/", "bank/account/", "w/", "list/", "seat/", "idle/"]
        let keys = ["v/0", "v/3", "v/n", "bank/account/1", "bank/account/3"]
        let bounds = [("bank/line/", "v/2"), ("v/2", "v/5"), ("v/0", "v/1/o"), ("seat/1", "w/1")]
        return [.all, .all, KeyRange(start: Key(utf8: "v/4")), KeyRange(end: Key(utf8: "v/1/"))]
            + prefixes.map { KeyRange(prefix: Key(utf8: $0)) }
            + keys.map { KeyRange(only: Key(utf8: $0)) }
            + bounds.map { KeyRange(start: Key(utf8: $0.0), end: Key(utf8: $0.1)) }
    }()

    var generator: SeededGenerator
    var clients: [Client]
    private(set) var calls: [WatchCall] = []

    init(count: Int, generator: SeededGenerator) {
        self.generator = generator
        clients = (0..<count).map { Client(name: "\($0)") }
    }

    var areClosed: Bool { clients.allSatisfy(\.isClosed) }

    var counts: WatchCounts { calls.reduce(into: WatchCounts()) { $0.add($1) } }

    /// The client that waits for this exchange; nil if it has left.
    func client(of exchange: ExchangeID) -> Int? {
        let client = Int(exchange.slot - Self.firstSlot)
        return clients[client].exchange == exchange ? client : nil
    }

    // MARK: Requests

    /// Selects how a client sends its next request, and sometimes another watch.
    /// - Parameter past: versions that were committed, from which a new watch may begin.
    mutating func draw(_ client: Int, history: Duration, past: some Collection<UInt64>) {
        if clients[client].stream == 1 || generator.chance(1, in: 12) {
            clients[client].query = WatchQuery(
                generator.pick(Self.ranges), wantsPrevious: generator.chance(1, in: 2),
                isKeysOnly: generator.chance(1, in: 4))
            if client % 4 == 3, clients[client].query.range != .all {
                clients[client].query.furtherPrefixes = [
                    "bank/account/2", "bank/line/", "v/1", "v/4",
                ]
            }
            clients[client].form.transport = generator.pick(WatchForm.Transport.allCases)
            let since = past.randomElement(using: &generator).map { WatchStart.since($0) } ?? .now
            clients[client].start = generator.pick([.now, .snapshot, since, since])
        }
        clients[client].form.isBase64 = generator.chance(1, in: 4)
        clients[client].form.resumesByHeader = generator.chance(1, in: 2)
        clients[client].form.waitSeconds = generator.pick([0, 1, 30, 30])
        let pausing = SimStreams.Pace(pausesEvery: 16, pauseNanoseconds: history.wholeNanoseconds)
        clients[client].pace = generator.pick([.prompt, .prompt, .slow, pausing])
    }

    /// - Parameter newest: the version of the newest commit.
    mutating func begin(_ client: Int, incarnation: Int, newest: UInt64) -> (ExchangeID, Request) {
        var state = clients[client]
        defer { clients[client] = state }
        // A long poll has no snapshot, and its client learns its version only with a response.
        if state.form.transport == .poll, state.start == .snapshot { state.start = .now }
        var form = state.form
        if state.start == .now { form.waitSeconds = state.call.isMultiple(of: 2) ? 0 : 1 }
        let exchange = ExchangeID(
            slot: Self.firstSlot + UInt32(client), generation: UInt32(incarnation),
            stream: state.stream)
        state.stream += 2
        state.exchange = exchange
        state.reader = WatchReader(state.form.transport)
        state.call = calls.count
        calls.append(
            WatchCall(
                client: state.name, state.query, from: state.start, newestBefore: newest,
                hasLostState: state.hasLostState))
        return (exchange, form.request(state.query, from: state.start))
    }

    // MARK: Responses

    /// Returns the events that a step of the stream completes.
    mutating func read(_ step: StreamStep, _ client: Int) throws(UnreadableResponse)
        -> [WatchedEvent]
    {
        switch step {
        case .begin(let head) where head.status == 200: return []
        case .part(let part): return take(try clients[client].reader.read(part), client)
        case .end where clients[client].reader.hasProblem: return []
        case .abort where clients[client].reader.hasProblem: return []
        case .abort where clients[client].form.transport == .poll: return []
        case .begin, .end, .abort:
            throw UnreadableResponse(reason: "the stream ends without a problem as its last event")
        }
    }

    mutating func read(_ response: Response, _ client: Int) throws(UnreadableResponse)
        -> [WatchedEvent]
    {
        guard response.status != 200 || clients[client].form.transport == .poll else {
            throw UnreadableResponse(reason: "the response is not a stream")
        }
        return take(try WatchReader.events(of: response), client)
    }

    private mutating func take(_ events: [WatchedEvent], _ client: Int) -> [WatchedEvent] {
        calls[clients[client].call].events += events
        for event in events {
            switch event {
            case .progress(let version), .commit(let version, _):
                clients[client].start = .since(version)
            case .historyLost:
                clients[client].start = .snapshot
                clients[client].hasLostState = false
            case .snapshot, .refused: break
            }
        }
        return events
    }

    /// The client's request has ended, in whatever way.
    mutating func end(_ client: Int) { clients[client].exchange = nil }

    /// A recovery has dropped these writes. The requests so far belong to the history before it.
    mutating func forget(_ lost: [VersionedChange.Write]) {
        calls = []
        for (index, client) in clients.enumerated() {
            clients[index].hasLostState = lost.contains {
                client.query.contains($0.key) && $0.version <= client.position ?? 0
            }
        }
    }
}
