/// Clients of the versioned space in a random world: transactions over several keys, reads of
/// snapshots page by page, and reads at versions of the past and of the future.
///
/// They remember recent values, so that comparisons hold often enough and fail often enough.
internal import API
internal import Base

struct VersionedClients {
    /// Clients of the bank have lower slots.
    static let firstSlot: UInt32 = 20_000
    private static let versionsKnown = 8

    /// A scan of which the client has seen a part.
    struct Scan {
        /// The next page, as a request at the version of the first one.
        var rest: VersionedRequest
        var cursor: Bytes
    }

    struct Client {
        var stream: Int32 = 1
        var exchange: ExchangeID?
        var node = 0
        /// The index of the client's current call.
        var call = 0
        var scan: Scan?
        /// The optimistic transaction for which the client is reading.
        var workload: OptimisticWorkload?
        /// The request that follows from the last response.
        var next: VersionedRequest?
        /// The next request, if a scenario has set one.
        var given: (request: VersionedRequest, node: Int)?
    }

    static let keys = (0..<6).map { Key(utf8: "v/\($0)") }
    /// Keys that contain only numbers.
    private static let counters = [Key(utf8: "v/n"), Key(utf8: "v/1/n")]

    var generator: SeededGenerator
    var clients: [Client]
    private(set) var calls: [VersionedCall] = []
    private var known: [Key: VersionedEntry] = [:]
    private var versions: [UInt64] = []
    /// The versions that a scenario has named with `keep`.
    var named: [String: UInt64] = [:]
    /// Whether the clients also use the range that is being restored.
    private var meetsRestore = false
    /// Whether they also send reads that any replica may serve.
    private var readsReplicas = false
    private var usesJSON = false
    private var valueCount = 0
    /// The last request with an `Idempotency-Key`, which may still be in progress.
    private var lastNamed: VersionedRequest?

    init(count: Int, generator: SeededGenerator) {
        self.generator = generator
        clients = Array(repeating: Client(), count: count + 1)
    }

    /// The last client only reads, directly after another one was told a version.
    var follower: Int { clients.count - 1 }

    /// Takes over what the world knows of an earlier cluster.
    mutating func inherit(_ options: WorldOptions) {
        named = options.inheritedVersions
        readsReplicas = options.readsReplicas
        usesJSON = options.usesJSON
        meetsRestore = !options.inheritedFiles.isEmpty
    }

    var isIdle: Bool { clients.allSatisfy { $0.exchange == nil && $0.given == nil } }
    /// The last version returned to any client.
    var lastVersion: UInt64 { versions.last ?? 0 }

    func needsFollower(_ exchange: ExchangeID) -> Bool {
        clients.contains {
            $0.exchange == exchange && calls[$0.call].request.option?.needsFollower == true
        }
    }

    // MARK: Requests

    mutating func begin(_ client: Int, at instant: Instant) -> (VersionedRequest, cursor: Bytes?) {
        let scan = clients[client].scan.take()
        let given = clients[client].given.take()
        let next = clients[client].next.take()
        let request = given?.request ?? scan?.rest ?? next ?? drawWork(of: client)
        if request.name != nil { lastNamed = request }
        clients[client].call = calls.count
        calls.append(VersionedCall(request, from: instant))
        if given == nil, scan != nil { calls[calls.count - 1].cursorOwner = client }
        return (request, given == nil ? scan?.cursor : nil)
    }

    /// A latest read for the `follower`; nil if it is busy, or no write is in progress.
    mutating func drawReadOfWrittenKey() -> VersionedRequest? {
        guard clients[follower].exchange == nil, clients[follower].given == nil else { return nil }
        let open = clients.filter { $0.exchange != nil }.map { calls[$0.call].request }
        let keys = open.filter(\.isWrite).flatMap(\.writtenKeys)
        return keys.isEmpty ? nil : VersionedRequest(then: [.get(pick(keys))])
    }

    private mutating func pick<T>(_ items: [T]) -> T {
        items[Int(generator.next() % UInt64(items.count))]
    }

    private mutating func drawWork(of client: Int) -> VersionedRequest {
        if generator.chance(1, in: 4) {
            clients[client].workload = pick(OptimisticWorkload.allCases)
            return VersionedRequest(then: [])
        }
        if let lastNamed, generator.chance(1, in: 8) { return repeated(lastNamed) }
        if usesJSON, generator.chance(2, in: 3) {
            valueCount += 1
            return JSONWorkload.request(valueCount, from: &generator)
        }
        return sometimesNamed(draw(), client)
    }

    /// A named request also puts its name under a key of its client, which shows in the log how
    /// often it took effect.
    private mutating func sometimesNamed(_ request: VersionedRequest, _ client: Int)
        -> VersionedRequest
    {
        guard request.isWrite, generator.chance(1, in: 3) else { return request }
        valueCount += 1
        let name = "n\(valueCount)"
        let mark = VersionedRequest.Operation.put(
            Key(utf8: "w/\(client)"), Bytes(name.utf8), seconds: nil)
        var request = request
        request.name = name
        request.then.append(mark)
        if !request.comparisons.isEmpty { request.otherwise.append(mark) }
        return request
    }

    /// The same request again, or the question for its outcome.
    private mutating func repeated(_ request: VersionedRequest) -> VersionedRequest {
        var request = request
        request.isQuestion = generator.chance(1, in: 2)
        return request
    }

    private mutating func draw() -> VersionedRequest {
        if meetsRestore, generator.chance(1, in: 3) { return drawInRestoredRange() }
        if readsReplicas, generator.chance(1, in: 2) { return drawForReplica() }
        switch generator.next() % 20 {
        case 0...8: return transaction()
        case 9, 10: return VersionedRequest(then: [.get(pick(Self.keys))])
        case 11: return VersionedRequest(then: [put(pick(Self.keys))])
        case 12...15: return VersionedRequest(then: [scan()], version: pastVersion())
        case 16, 17: return VersionedRequest(then: [.count(range())], version: pastVersion())
        case 18: return VersionedRequest(then: [.get(pick(Self.keys))], version: pastVersion())
        default:
            // Up to a second ahead of every known version. The read must be refused, or its result
            // must never change.
            let ahead = (1 + generator.next() % 1_000) << 18
            return VersionedRequest(then: [.count(range())], version: lastVersion + ahead)
        }
    }

    private mutating func drawForReplica() -> VersionedRequest {
        let reads = [.get(pick(Self.keys)), .get(pick(Self.counters)), scan(), .count(range())]
        var read = VersionedRequest(then: [pick(reads)], version: pastVersion())
        let known = lastVersion
        read.option = ReplicaOption(for: read, known: known, from: &generator)
        return read
    }

    private mutating func drawInRestoredRange() -> VersionedRequest {
        guard generator.chance(1, in: 2) else {
            return VersionedRequest(then: [.count(BackupClients.restoredRange)])
        }
        valueCount += 1
        let key = Key(utf8: pick(["bank/account/1", "bank/account/3", "bank/other"]))
        return VersionedRequest(then: [.put(key, Bytes("w\(valueCount)".utf8), seconds: nil)])
    }

    private mutating func pastVersion() -> UInt64? {
        versions.isEmpty || generator.chance(1, in: 2) ? nil : pick(versions)
    }

    private mutating func range() -> KeyRange {
        guard generator.chance(2, in: 3) else { return KeyRange(prefix: Key(utf8: "v/")) }
        let bounds = [pick(Self.keys), pick(Self.keys)].sorted()
        return KeyRange(start: bounds[0], end: bounds[1].successor)
    }

    private mutating func scan() -> VersionedRequest.Operation {
        .scan(
            range(), reverse: generator.chance(1, in: 3), limit: 1 + Int(generator.next() % 4))
    }

    private mutating func put(_ key: Key) -> VersionedRequest.Operation {
        valueCount += 1
        let seconds = generator.chance(1, in: 5) ? 1 + generator.next() % 2 : nil
        return .put(key, Bytes("w\(valueCount)".utf8), seconds: seconds)
    }

    private mutating func transaction() -> VersionedRequest {
        var request = VersionedRequest(then: [])
        for _ in 0..<generator.next() % 3 { request.comparisons.append(comparison()) }
        for _ in 0...generator.next() % 4 { request.then.append(operation()) }
        for _ in 0..<generator.next() % 3 { request.otherwise.append(operation()) }
        return request
    }

    private mutating func comparison() -> VersionedRequest.Comparison {
        let key = pick(Self.keys)
        guard let entry = known[key] else { return .init(key, .exists(generator.chance(1, in: 4))) }
        switch generator.next() % 4 {
        case 0: return .init(key, .exists(true))
        case 1: return .init(key, .value(entry.value))
        default: return .init(key, .version(entry.version))
        }
    }

    private mutating func operation() -> VersionedRequest.Operation {
        switch generator.next() % 16 {
        case 0...3: .get(pick(Self.keys))
        case 4...8: put(pick(Self.keys))
        case 9: .delete(pick(Self.keys))
        case 10: .deleteRange(range())
        case 11: scan()
        case 12: .count(range())
        case 13: .touch(pick(Self.keys), seconds: generator.chance(1, in: 2) ? 1 : nil)
        default: .increment(pick(Self.counters), Int64(generator.next() % 9) - 3)
        }
    }

    // MARK: Answers

    mutating func answered(
        _ client: Int, _ reply: VersionedReply, cursor: Bytes?, isReplayed: Bool = false,
        hasMetHolder: Bool = false, at instant: Instant
    ) {
        let call = clients[client].call
        calls[call].answeredAt = instant
        calls[call].reply = reply
        clients[client].exchange = nil
        (calls[call].isReplayed, calls[call].hasMetHolder) = (isReplayed, hasMetHolder)
        let workload = clients[client].workload.take()
        if calls[call].request.name != nil, reply.outcome == nil || generator.chance(1, in: 4) {
            clients[client].next = repeated(calls[call].request)
        }
        guard case .done(let version, _, let results) = reply else { return }
        if let workload { advance(workload, client, results, at: version) }
        if !calls[call].request.isPointRead {
            versions.append(version)
            if versions.count > Self.versionsKnown { versions.removeFirst() }
        }
        for result in results {
            switch result {
            case .entry(let entry?): known[entry.key] = entry
            case .page(let entries, _): for entry in entries { known[entry.key] = entry }
            case .entry(nil), .counted, .written, .number, .touched, .inserted: break
            }
        }
        if let cursor { goOn(client, calls[call].request, results, cursor, version) }
    }

    private mutating func advance(
        _ workload: OptimisticWorkload, _ client: Int, _ results: [VersionedResult],
        at version: UInt64
    ) {
        guard case .page(let entries, _)? = results.first else {
            clients[client].workload = workload
            clients[client].next = workload.read(at: version)
            return
        }
        valueCount += 1
        let commit = workload.commit(
            Bytes("e\(valueCount)".utf8), after: entries, at: version, &generator)
        clients[client].next = sometimesNamed(commit, client)
    }

    /// The next page begins behind the last entry and shows the same version.
    private mutating func goOn(
        _ client: Int, _ request: VersionedRequest, _ results: [VersionedResult], _ cursor: Bytes,
        _ version: UInt64
    ) {
        guard case .page(let entries, _)? = results.first, let last = entries.last,
            case .scan(var range, let reverse, let limit)? = request.then.first
        else { return }
        if reverse { range.end = last.key } else { range.start = last.key.successor }
        var rest = VersionedRequest(
            then: [.scan(range, reverse: reverse, limit: limit)], version: version)
        // The cursor alone leads to the replicas.
        if request.option != nil { rest.option = ReplicaOption(.ofVersion) }
        clients[client].scan = Scan(rest: rest, cursor: cursor)
    }

    /// Drops the calls that were checked before a recovery, which no client has outlived.
    mutating func forgetCalls() { calls = [] }

    /// Ends the client's call with an unknown outcome.
    mutating func lost(_ client: Int, at instant: Instant) {
        answered(client, .unknown("connection broken"), cursor: nil, at: instant)
    }
}
