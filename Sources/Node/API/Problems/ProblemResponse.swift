/// Converts problems to responses (RFC 9457), and refusals of the store to problems.
package import Base
package import Commands
internal import JSONBytes
internal import Replication
internal import Storage
internal import Transactions

extension ProblemCode {
    /// A relative reference to `GET /problems/<code>`, which explains the code.
    var type: String { "/problems/" + rawValue }

    /// The code as a title, such as `Key not found`.
    package var title: String { Self.titles[self] ?? rawValue }

    /// A batch can have thousands of problems.
    private static let titles = Dictionary(uniqueKeysWithValues: allCases.map { ($0, $0.inWords) })

    private var inWords: String {
        switch self {
        case .malformedJSON: return "Malformed JSON"
        case .invalidBase64: return "Invalid base64"
        case .versionNotSupported: return "HTTP version not supported"
        default:
            let words = rawValue.split(separator: "_").joined(separator: " ")
            return words.prefix(1).uppercased() + words.dropFirst()
        }
    }
}

extension Problem {
    package init(_ refusal: Refusal) {
        switch refusal {
        case .diskFull(let shortage): self.init(shortage)
        case .quotaExceeded(let name): self = .quotaExceeded(name)
        case .outcomesExceeded(let name): self = .outcomesExceeded(name)
        case .allowanceExceeded(let shortage): self.init(shortage)
        case .overloaded(let resource):
            self.init(
                .overloaded,
                "The node is overloaded (\(resource.rawValue)). Nothing was done; repeat the "
                    + "request after Retry-After.")
        case .noLeader, .dismissed, .rangeChanging, .timeUnknown:
            self.init(
                .noLeader,
                "There is no leader for this key at the moment. Nothing was done; repeat the "
                    + "request after Retry-After. A leader needs more than half of the voters: "
                    + "GET /v1/stores.")
        case .staleRoute:
            self.init(
                .noLeader,
                "The region of this key has changed, and this node does not know its leader yet. "
                    + "Nothing was done; repeat the request after Retry-After.")
        case .replicaTooStale(let reason):
            self.init(
                .replicaTooStale,
                "This replica is too far behind: \(reason). Repeat the request, or use "
                    + "another node or replica=leader.")
        case .versionExpired(let oldest):
            self = .historyDeleted(
                before: oldest,
                "Repeat the request with at=latest. A cursor then continues from its position, at "
                    + "the newest version.")
        case .versionUnknown(let index):
            self = .mistake(
                .invalidArgument, at: FieldName.versionMin.text,
                "This version does not exist yet: the region is at \(index).")
        case .notFollower:
            self.init(
                .noFollower,
                "The read needs a follower, and none is known. Repeat it, or use replica=any.")
        case .deadlineExceeded, .rangeClosed:
            self.init(
                .deadlineExceeded,
                "The request timeout passed before the request was executed. Nothing was written.")
        case .locked(let lock): self = .timeout(at: lock)
        case .keyLocked(let key): self = .timeout(atKey: key)
        case .restoring: self = .restoring
        case .limitsUsedUp: self = .limitsUsedUp
        case .tooMuchWork: self = .tooMuchWork
        case .rangeTooLarge: self = .rangeTooLarge
        case .answerTooLarge:
            self.init(
                .answerTooLarge,
                "One request can read and touch about \(Limits.batchAnswerBytes) bytes, and the "
                    + "earlier operations have reached this limit. Send this one separately.",
                limit: Limits.batchAnswerBytes)
        case .outcomeUnknown(let reason):
            self.init(
                .outcomeUnknown,
                "The write may or may not have happened: \(reason). Read the key: if it does not "
                    + "have the new value, the write may still happen shortly.")
        case .storeAbsent(let store), .storeTooOld(let store): self.init(lacking: store)
        // The reason is written to the node's log only, because it contains file names.
        case .storageFailed:
            self.init(
                .internal,
                "The store cannot read or write one of its files. The node's log contains the "
                    + "reason with the id of this request.")
        }
    }

    private init(lacking store: StoreID) {
        self.init(
            .storeOutdated,
            "A leader of version 0.6.0 needs store \(store) for this request, which is down or "
                + "runs an even older version. Nothing was done. Start or upgrade that node, then "
                + "send the request again.")
    }

    private init(_ shortage: SpaceShortage) {
        guard shortage.unit != .stores else {
            self.init(
                .diskFull,
                "\(shortage.free) voters have enough disk space, and a write needs "
                    + "\(shortage.needed). Nothing was written; reads and deletes continue. "
                    + "Delete data or enlarge the disks; no restart is needed. "
                    + "martlet stores shows which are full.")
            return
        }
        guard shortage.unit == .bytes else {
            let what = shortage.refusesDeletes ? "even a delete" : "a write"
            self.init(
                .diskFull,
                "The store's file system has \(shortage.free) inodes left and \(what) needs "
                    + "\(shortage.needed) to be free. Nothing was written; reads continue. "
                    + "df -i shows them. Delete files there; no restart is needed.")
            return
        }
        let free = "The store's disk has \(shortage.free) bytes left"
        let needed = "needs \(shortage.needed)"
        let detail =
            shortage.refusesDeletes
            ? "\(free) and even a delete \(needed). Nothing was done; reads continue. "
                + "Free space on the disk or enlarge it; no restart is needed."
            : "\(free) and a write \(needed). Nothing was written; reads and deletes continue. "
                + "Delete data or enlarge the disk; no restart is needed. "
                + "If the node has --capacity, that is the size of its disk."
        self.init(.diskFull, detail)
    }

    /// - Parameter altered: the tags of the condition that a proxy has changed.
    static func preconditionFailed(
        _ actual: Fingerprint?, altered: [Fingerprint] = []
    ) -> Problem {
        guard let actual else {
            return Problem(
                .preconditionFailed,
                "The precondition did not hold: the key is absent. If-None-Match: * creates it.")
        }
        let tag = String(decoding: actual.tag, as: UTF8.self)
        let reason =
            altered.contains(actual)
            ? changedByProxy(tag) : "the value there has etag \(tag)."
        return Problem(
            .preconditionFailed, "The precondition did not hold: \(reason)", actualEntityTag: tag)
    }

    static func changedByProxy(_ tag: String) -> String {
        "the condition names the value's etag, \(tag), in a changed form: weak (W/) or with a "
            + "suffix such as -gzip. The likely cause is a proxy that compresses answers. "
            + "Send \"\(tag)\", or switch off compression for this service at the proxy."
    }

    /// - Parameter number: the current value if it is a number.
    static func notIncremented(_ number: Int64?) -> Problem {
        guard let number else {
            return Problem(
                .notANumber,
                "The value is not a whole decimal number of 64 bits, such as 42 or -7. "
                    + "Nothing was written. A line end or a space behind the number is enough to "
                    + "cause this: write it with curl -d 42, not with echo.")
        }
        return Problem(
            .numberOverflow,
            "The value is \(number), and the sum with delta exceeds the range of a 64-bit integer "
                + "(\(Int64.min) to \(Int64.max)). Nothing was written.")
    }

    static let valueMissing = Problem(
        .keyNotFound,
        "Nothing is stored under this key, or its value has expired. /v1/kv and /v1/raw/kv have "
            + "separate keys.")

    /// Writes the problem object.
    func write(to json: inout JSONWriter, requestID: Bytes?) {
        json.beginObject()
        json.member("type", code.type)
        json.member("title", code.title)
        json.member("status", code.status)
        json.member("code", code.rawValue)
        json.member("detail", detail)
        json.member("retry", retry)
        if let retryAfter { json.member("retry_after", retryAfter) }
        particulars?.write(to: &json, forcesBase64: forcesBase64)
        if let requestID { json.member("request_id", requestID) }
        if !errors.isEmpty {
            json.name("errors")
            json.beginArray()
            for error in errors {
                json.beginObject()
                json.member("pointer", error.pointer)
                json.member("detail", error.detail)
                json.endObject()
            }
            json.endArray()
        }
        json.endObject()
    }
}

extension Problem.Particulars {
    fileprivate func write(to json: inout JSONWriter, forcesBase64: Bool) {
        if let actualEntityTag { json.member("actual_etag", actualEntityTag) }
        if let actualVersion { json.member("actual_version", actualVersion) }
        if let oldestVersion { json.member("oldest_version", oldestVersion) }
        if let transactionID { json.member("txn_id", transactionID) }
        if let index { json.member("index", index) }
        if let key { json.twin("key", "key_base64", key, alwaysBase64: forcesBase64) }
        if let step { json.member("step", step) }
        if let failedComparison { json.member("failed_compare", failedComparison) }
        if !conflicts.isEmpty {
            json.name("conflicts")
            json.beginArray()
            for conflict in conflicts {
                json.beginObject()
                json.twin("key", "key_base64", conflict.key.bytes, alwaysBase64: forcesBase64)
                json.member("change", conflict.change)
                json.member("version", conflict.version)
                json.endObject()
            }
            json.endArray()
        }
        if !chain.isEmpty {
            json.name("chain")
            json.beginArray()
            for use in chain { json.write(use, forcesBase64: forcesBase64) }
            json.endArray()
        }
        // Terraform shows this member.
        if let lockHolder { json.member("id", lockHolder) }
        if let limit { json.member("limit", limit) }
        if let actual { json.member("actual", actual) }
        if let leader { json.member("leader", leader) }
    }
}

extension Response {
    package init(_ problem: Problem, requestID: Bytes, closesConnection: Bool = false) {
        var json = JSONWriter()
        problem.write(to: &json, requestID: requestID)
        json.endLine()
        self.init(
            status: problem.code.status, contentType: .problem, body: json.bytes,
            closesConnection: closesConnection)
        self.problem = problem.code
        self.requestID = requestID
        isStorable = false
        if let retryAfter = problem.retryAfter {
            var text = Bytes()
            text.appendDecimal(retryAfter)
            set(.retryAfter, text)
        }
        if problem.code == .unauthenticated { set(.challenge, Self.challenges) }
        guard let particulars = problem.particulars else { return }
        if let allow = particulars.allow { set(.allow, allow) }
        if let codings = particulars.acceptEncoding { set(.acceptEncoding, codings) }
        if let type = particulars.acceptPatch { set(.acceptPatch, type) }
    }

    /// Equals `Response(Problem.valueMissing, requestID: requestID)` byte for byte.
    static func valueMissing(requestID: Bytes) -> Response {
        var body = Bytes()
        let (head, tail) = valueMissingDocument
        body.reserveCapacity(head.count + requestID.count + tail.count)
        body += head
        body += requestID
        body += tail
        var response = Response(
            status: ProblemCode.keyNotFound.status, contentType: .problem, body: body)
        response.problem = .keyNotFound
        response.requestID = requestID
        response.isStorable = false
        return response
    }

    /// The parts of the document before and after the request id. An id needs no escapes in JSON:
    /// see `RequestID`.
    private static let valueMissingDocument: (head: Bytes, tail: Bytes) = {
        let id = Bytes("ID".utf8)
        let document = Response(Problem.valueMissing, requestID: id).body
        let quoted = Bytes("\"ID\"".utf8)
        let start = document.indices.first { document[$0...].starts(with: quoted) }
        guard let start else { return (document, []) }
        return (Bytes(document[...start]), Bytes(document[(start + 1 + id.count)...]))
    }()

    enum CommonValues {
        static let accept = Bytes("accept".utf8)
    }

    /// Creates a JSON document that `body` writes.
    static func json(
        status: Int = 200, pretty: Bool, requestID: Bytes, capacity: Int = 256,
        _ body: (inout JSONWriter) -> Void
    ) -> Response {
        var json = JSONWriter(pretty: pretty, reservingCapacity: capacity)
        body(&json)
        json.endLine()
        var response = Response(status: status, contentType: .json, body: json.bytes)
        response.requestID = requestID
        response.isStorable = false
        return response
    }
}
