/// What the client of one open transaction has sent and learned.
///
/// To the checkers it is one request with the operations that have succeeded. Each response about
/// its end is an attempt of that request, so all of them have to agree (`ExactlyOnce`).
internal import API
internal import Base
internal import Transactions

struct OpenSession {
    /// Stands for the version of the commit in what the transaction reads of its own writes.
    private static let ownVersion = UInt64.max
    private static let endings: Set<String> = ["txn_conflict", "txn_deadlock", "txn_expired"]
    /// Codes after which the request has had no effect, and the transaction is open.
    private static let refusals = VersionedReply.refusals.union([
        "lock_timeout", "request_too_large",
    ])

    let name: String
    /// The requests that have no response yet.
    var plan: [OpenRequest]
    /// The number of its transfer in the bank, which needs all its steps.
    var transfer: Int?
    private(set) var id: String?
    private(set) var beganAt: Instant?
    /// The first final state or code.
    private(set) var end: String?
    private(set) var version: UInt64?

    private var operations: [VersionedRequest.Operation] = []
    private var results: [VersionedResult] = []
    private var numbers: [Key: Int64] = [:]
    private(set) var committingSince: Instant?
    /// When it has learned of each lock that a read has taken.
    private(set) var locks: [ExclusiveHolders.Lock] = []
    /// The results of its last request, if that was a batch outside of a transaction.
    private(set) var batch: [(key: Key, result: BatchOrder.Result)] = []
    private var replies: [(reply: VersionedReply, at: Instant)] = []

    init(_ name: String, _ plan: [OpenRequest]) { (self.name, self.plan) = (name, plan) }

    mutating func send(at now: Instant) -> Request {
        beganAt = beganAt ?? now
        if plan[0].kind == .commit, committingSince == nil {
            committingSince = now
            for operation in plan[0].operations { note(operation, .written) }
        }
        return plan[0].http(in: id ?? "", numbers: numbers)
    }

    // MARK: Responses

    enum Effect {
        case complete, unknown
        /// The request, or one of its operations, has had no effect.
        case incomplete
    }

    /// Takes the response to the first request of the plan; nil if the connection has ended.
    /// - Parameter hasClockJumped: then its id may look older than outcomes are kept.
    mutating func receive(_ response: Response?, at now: Instant, hasClockJumped: Bool)
        throws(UnreadableResponse)
        -> (effect: Effect, shown: String)
    {
        let request = plan.removeFirst()
        batch = []
        guard let response else { return (.unknown, "connection broken") }
        let object = try Members(of: response)
        if request.kind == .begin, response.status == 201 { id = object.text("txn_id") }
        if let found = object.arrays["results"] { return try receive(found, of: request, at: now) }
        let word = object.text("code") ?? object.text("state") ?? ""
        if word == "committed" || word == "not_committed" || Self.endings.contains(word) {
            let told = object.text("version").flatMap { UInt64($0) }
            if end == nil { (end, version) = (word, told) }
            replies.append((told.map { .committed(version: $0) } ?? .notCommitted, now))
            let keys = object.arrays["chain"]?.compactMap { $0.text("key") }
            return (.complete, word + (keys.map { " on " + $0.joined(separator: " ") } ?? ""))
        }
        switch word {
        case "open": return (.complete, word)
        case "outcome_unknown": return (.unknown, word)
        case "outcome_expired" where hasClockJumped:
            plan = []
            return (.complete, word)
        case "txn_ended" where end != nil || committingSince != nil: return (.incomplete, word)
        case "precondition_failed" where request.absentKey != nil: return (.incomplete, word)
        case _ where Self.refusals.contains(word): return (.incomplete, word)
        default:
            let body = String(decoding: response.body, as: UTF8.self)
            throw UnreadableResponse(reason: "\(request.shown) of \(name) got \(body)")
        }
    }

    private mutating func receive(_ found: [Members], of request: OpenRequest, at now: Instant)
        throws(UnreadableResponse) -> (Effect, String)
    {
        guard found.count == request.operations.count else {
            throw UnreadableResponse(reason: "\(request.shown) got \(found.count) results")
        }
        guard !request.isProvisional else { return (.complete, "done") }
        var (effect, shown) = (Effect.complete, [String]())
        for (operation, object) in zip(request.operations, found) {
            if request.kind == .batch { noteInBatch(operation, object) }
            if let code = object.objects["error"]?.text("code") {
                effect = .incomplete
                shown.append(code)
                continue
            }
            if request.isLocking, case .get(let key) = operation {
                locks.append((key, request.mode ?? .exclusive, now))
            }
            let dated = object.dated(Self.ownVersion)
            let result = operation.isWrite ? .written : try VersionedResult(dated, of: operation)
            if request.createsKeys, case .put(let key, _, _) = operation {
                operations.insert(.count(KeyRange(only: key)), at: 0)
                results.insert(.counted(0), at: 0)
            }
            if request.mode == .exists,
                case (.get(let key), .entry(let entry)) = (operation, result)
            {
                note(.count(KeyRange(only: key)), .counted(entry == nil ? 0 : 1))
            } else if request.kind != .batch {
                note(operation, result)
            }
            shown.append(VersionedWords.shown(nil, [result]))
        }
        return (effect, shown.joined(separator: ", "))
    }

    private mutating func noteInBatch(_ operation: VersionedRequest.Operation, _ object: Members) {
        guard let key = VersionedRequest(then: [operation]).footprint.keys.first else { return }
        if let code = object.objects["error"]?.text("code") {
            batch.append((key, .failed(code: code)))
        } else if let version = object.text("version").flatMap({ UInt64($0) }) {
            batch.append((key, .written(version: version)))
        }
    }

    private mutating func note(_ operation: VersionedRequest.Operation, _ result: VersionedResult) {
        operations.append(operation)
        if case .increment(let key, let delta) = operation {
            return results.append(.number((numbers[key] ?? 0) + delta))
        }
        results.append(result)
        if case .entry(let entry?) = result { numbers[entry.key] = Int64(entry.value.shownValue) }
    }

    // MARK: The history

    var calls: [VersionedCall] {
        guard let beganAt, !operations.isEmpty else { return [] }
        var request = VersionedRequest(then: operations)
        request.name = name
        guard let committingSince else {
            return [VersionedCall(request, from: beganAt, .notCommitted)]
        }
        let start = request.isWrite ? committingSince : beganAt
        var calls = replies.map { VersionedCall(request, from: start, to: $0.at, $0.reply) }
        if let version {
            calls[0].reply = .done(version: version, mismatch: nil, results(at: version))
        }
        // The commit of a snapshot has no record, so a later response may call it expired.
        guard request.isWrite else { return Array(calls.prefix(1)) }
        return calls.isEmpty ? [VersionedCall(request, from: start)] : calls
    }

    private func results(at version: UInt64) -> [VersionedResult] {
        func dated(_ entry: VersionedEntry) -> VersionedEntry {
            entry.version == Self.ownVersion
                ? VersionedEntry(entry.key, entry.value, version: version) : entry
        }
        return results.map {
            switch $0 {
            case .entry(let entry): .entry(entry.map(dated))
            case .page(let entries, let goesOn): .page(entries.map(dated), goesOn: goesOn)
            case .counted, .written, .number, .touched, .inserted: $0
            }
        }
    }
}

extension Members {
    /// Gives this version to all objects that have none.
    fileprivate func dated(_ version: UInt64) -> Members {
        var copy = self
        copy.texts["version"] = texts["version"] ?? Bytes("\(version)".utf8)
        copy.objects = objects.mapValues { $0.dated(version) }
        copy.arrays = arrays.mapValues { $0.map { $0.dated(version) } }
        return copy
    }
}
