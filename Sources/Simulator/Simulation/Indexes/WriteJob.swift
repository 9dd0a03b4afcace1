/// Writes rows in one of the ways that the interface has, and records the outcome.
internal import API
internal import Base

struct RowChange {
    enum Kind: String {
        case put, merge, insert, delete, touch
        case deleteRange = "delete_range"
    }

    var kind: Kind
    /// The prefix of an insert or a range.
    var key: String
    var value: SimJSON?
    var seconds: Int?
    /// The member `mail` of the value.
    var mail: String?
    /// The member `mark` of the value, which no other request writes.
    var mark: Int?

    init(_ kind: Kind, _ key: String) { (self.kind, self.key) = (kind, key) }

    var fields: SimFields {
        var fields: SimFields = [
            "op": .text(kind.rawValue),
            kind == .insert || kind == .deleteRange ? "prefix" : "key": .text(key),
        ]
        if let value { fields += ["value_json": value] }
        if let seconds { fields += ["ttl_seconds": .number(seconds)] }
        if kind == .touch, seconds == nil { fields += ["persist": true] }
        if kind == .merge { fields += ["create": true] }
        return fields
    }

    /// The request on the change's own route, if it has one under `/v1/kv`.
    fileprivate var request: IndexRequest? {
        let methods: [Kind: Method] = [
            .put: .put, .merge: .patch, .insert: .post, .delete: .delete,
        ]
        guard let method = methods[kind] else { return nil }
        let query = kind == .merge ? "?create=true" : seconds.map { "?ttl_seconds=\($0)" } ?? ""
        var request = IndexRequest(method, "/v1/kv/" + key + query)
        request.body = value
        return request
    }
}

/// Changes that take effect together or not at all.
struct RowWrite {
    enum Outcome: Equatable {
        case committed(UInt64)
        case duplicate(index: String)
        case refused, unknown
    }

    var changes: [RowChange]
    var outcome: Outcome
    /// From a version before its first request to the last commit before its response.
    var versions: ClosedRange<UInt64>
}

struct WriteJob: IndexJob {
    enum Way {
        case transaction, batch, optimistic, open
        case undo(prefix: String, version: UInt64)
    }

    private static let attemptsMax = 3
    private static let conflicts = ["txn_conflict", "txn_deadlock", "txn_expired", "lock_timeout"]

    private let way: Way
    private let changes: [RowChange]
    private let floor: UInt64
    /// With a name, a request is repeated after an unknown outcome.
    var name: String?
    var pause = Duration.zero
    var mayMeetOddRows = false
    private var attempt = 1
    private var openID: String?

    init(_ way: Way, _ changes: [RowChange], after floor: UInt64) {
        (self.way, self.changes, self.floor) = (way, changes, floor)
    }

    var request: IndexRequest {
        let list = SimJSON.objects(changes.map(\.fields))
        var request =
            switch way {
            case .transaction:
                (changes.count == 1 ? changes[0].request : nil)
                    ?? IndexRequest(.post, "/v1/txn", ["then": list])
            case .batch: IndexRequest(.post, "/v1/batch", ["ops": list])
            case .optimistic:
                IndexRequest(.post, "/v1/commit", ["read_version": .text("\(floor)"), "ops": list])
            case .open:
                openID.map { IndexRequest(.post, "/v1/txns/\($0)/commit", [:]) }
                    ?? IndexRequest(.post, "/v1/txns", ["ttl_seconds": 1, "ops": list])
            case .undo(let prefix, let version):
                IndexRequest(
                    .post, "/v1/undo", ["prefix": .text(prefix), "version": .text("\(version)")])
            }
        (request.name, request.pause) = (name, pause)
        return request
    }

    mutating func receive(_ reply: IndexReply, into history: inout IndexHistory)
        throws(UnreadableResponse) -> String?
    {
        let code = reply.members.text("code")
        if code == IndexReply.unknown, name != nil || openID != nil, attempt < Self.attemptsMax {
            attempt += 1
            return nil
        }
        if case .open = way, openID == nil, code == nil {
            openID = reply.members.word("txn_id")
            return nil
        }
        var results: [String] = []
        if case .batch = way {
            let all = reply.members.arrays["results"] ?? changes.map { _ in reply.members }
            for (change, result) in zip(changes, all) {
                results.append(try record([change], result.objects["error"] ?? result, &history))
            }
            try checkOrder(of: history.writes.suffix(results.count))
            let versions = all.map { $0.word("version") }.filter { !$0.isEmpty }
            if Set(versions).count < versions.count { history.count("joint writes") }
        } else {
            results = [try record(changes, reply.members, &history)]
        }
        if case .undo(let prefix, _) = way { return "undo \(prefix): \(results[0])" }
        let shown = changes.map { "\($0.kind) \($0.key)" }.joined(separator: ", ")
        return "\(shown): " + results.joined(separator: ", ")
    }

    private func checkOrder(of batch: ArraySlice<RowWrite>) throws(UnreadableResponse) {
        let written = batch.compactMap { write -> (key: Key, result: BatchOrder.Result)? in
            guard case .committed(let version) = write.outcome else { return nil }
            return (Key(utf8: write.changes[0].key), .written(version: version))
        }
        guard let found = BatchOrder.violation(in: written) else { return }
        throw UnreadableResponse(reason: found.message)
    }

    private func record(_ changes: [RowChange], _ reply: Members, _ history: inout IndexHistory)
        throws(UnreadableResponse) -> String
    {
        var expected = ["unique_violation"] + (mayMeetOddRows ? ["type_mismatch"] : [])
        switch way {
        case .optimistic, .open: expected += Self.conflicts + (attempt > 1 ? ["txn_ended"] : [])
        case .transaction, .batch, .undo: break
        }
        if history.hasClockJumped, name != nil || openID != nil { expected += ["outcome_expired"] }
        let code = try reply.code(among: expected)
        let outcome: RowWrite.Outcome =
            switch code {
            case nil: .committed(try reply.version())
            case "unique_violation": .duplicate(index: reply.word("index"))
            case IndexReply.unknown, "outcome_expired": .unknown
            // After a repetition, a refusal does not show whether an earlier attempt has committed.
            default: attempt > 1 ? .unknown : .refused
            }
        if case .committed(let version) = outcome {
            history.learn(version)
            history.count("writes")
            for change in changes { history.mails[change.key] = change.mail }
        }
        if case .duplicate = outcome { history.count("duplicates refused") }
        if code == "disk_full" { history.count("writes on a full disk") }
        let versions = floor...max(floor, history.committed)
        history.writes.append(RowWrite(changes: changes, outcome: outcome, versions: versions))
        return code ?? "written"
    }
}
