/// One request of an open transaction, as HTTP and in the words of scenarios.
internal import API
internal import Base
internal import JSONBytes
internal import Transactions

struct OpenRequest {
    enum Kind: String {
        case begin, step, commit, rollback, keepalive, status
        /// Independent writes outside of a transaction.
        case batch
    }

    var kind: Kind
    /// An increment stands for a put of the sum with the value that the client has read.
    var operations: [VersionedRequest.Operation] = []
    /// Whether its gets lock their keys.
    var isLocking = false
    /// The mode of these locks unless it is exclusive, or the mode that an unlock keeps.
    var mode: LockMode?
    /// Whether the keys of its puts must be absent.
    var createsKeys = false
    /// Whether its puts take no locks.
    var skipsLocks = false
    /// The two steps of a lock that is released early. Neither is a part of the history.
    var isProvisional = false
    var isUnlocking: Bool { isProvisional && !isLocking }
    /// A key that the step compares, and expects to be missing.
    var absentKey: Key?
    var waitSeconds: UInt64?
    var hasShortTimeout = false
    var idleSeconds: UInt64 = 10
    /// The ranges that its `begin` reserves.
    var reserved: [KeyRange] = []
    /// nil: any node.
    var node: Int?

    init(_ kind: Kind, _ operations: [VersionedRequest.Operation] = [], isLocking: Bool = false) {
        (self.kind, self.operations, self.isLocking) = (kind, operations, isLocking)
    }

    /// `commit`, `begin for 2`, or `lock get a, b=1 nowait` with operations of `VersionedWords`.
    /// A mode may follow `lock`, and `unless g` may precede it.
    init?(words: some Sequence<String>) {
        var rest = Array(words)[...]
        self.init(rest.first.flatMap(Kind.init) ?? .step)
        if kind != .step { rest.removeFirst() }
        if rest.first == "for", let seconds = rest.last.flatMap({ UInt64($0) }) {
            (idleSeconds, rest) = (seconds, [])
        }
        if rest.first == "unless", let key = rest.dropFirst().first {
            (absentKey, rest) = (Key(utf8: key), rest.dropFirst(2))
        }
        if rest.first == "lock" { (isLocking, rest) = (true, rest.dropFirst()) }
        mode = LockMode.allCases.first { $0.name == rest.first }
        if mode != nil { rest.removeFirst() }
        if rest.last == "nowait" { (waitSeconds, rest) = (0, rest.dropLast()) }
        guard !rest.isEmpty else { return }
        guard let request = VersionedWords.request(rest.joined(separator: " ")) else { return nil }
        operations = request.then
    }

    var shown: String {
        let work = operations.isEmpty ? nil : VersionedRequest(then: operations).shown
        let lock = isLocking ? "lock" : isUnlocking ? "unlock" : nil
        let condition = absentKey.map { "unless \($0.shown)" }
        return [kind == .step ? nil : kind.rawValue, condition, lock, mode?.name, work]
            .compactMap(\.self).joined(separator: " ")
    }

    /// - Parameter numbers: the values that the increments add to.
    func http(in id: String, numbers: [Key: Int64]) -> Request {
        var json = JSONWriter()
        json.beginObject()
        if kind == .begin { json.member("ttl_seconds", idleSeconds) }
        if !reserved.isEmpty {
            json.name("reserve")
            json.beginArray()
            for range in reserved {
                json.beginObject()
                if !range.start.bytes.isEmpty { json.member("start", range.start.bytes) }
                if let end = range.end { json.member("end", end.bytes) }
                json.endObject()
            }
            json.endArray()
        }
        if let absentKey {
            json.name("compare")
            json.beginArray()
            json.beginObject()
            json.member("key", absentKey.bytes)
            json.member("exists", false)
            json.endObject()
            json.endArray()
        }
        json.name("ops")
        json.beginArray()
        for var operation in operations {
            if case .increment(let key, let delta) = operation {
                operation = .put(key, Bytes("\((numbers[key] ?? 0) + delta)".utf8), seconds: nil)
            }
            if isUnlocking, case .get(let key) = operation {
                json.beginObject()
                json.member("op", "unlock")
                json.member("key", key.bytes)
                if let mode { json.member("keep", mode.name) }
                json.endObject()
            } else {
                let lock = isLocking ? mode ?? .exclusive : nil
                operation.write(
                    to: &json, lock: lock?.name, mustBeAbsent: createsKeys, skipsLock: skipsLocks)
            }
        }
        json.endArray()
        json.endObject()
        let query =
            "?timeout_ms=\(hasShortTimeout ? 5 : 30_000)"
            + (waitSeconds.map { "&wait_seconds=\($0)" } ?? "")
        return switch kind {
        case .begin: VersionedRequest.post("/v1/txns\(query)", json.bytes)
        case .step: VersionedRequest.post("/v1/batch\(query)&txn=\(id)", json.bytes)
        case .batch: VersionedRequest.post("/v1/batch\(query)", json.bytes)
        case .status: Request(method: .get, target: Bytes("/v1/txns/\(id)".utf8))
        case .commit, .rollback, .keepalive:
            VersionedRequest.post(
                "/v1/txns/\(id)/\(kind)\(query)", operations.isEmpty ? [] : json.bytes)
        }
    }
}
