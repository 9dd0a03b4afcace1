/// The clients that sign in with JWTs: their requests, and those of them that are open.
internal import API
internal import Base
internal import Node
internal import TokenRules

struct SubjectClients {
    enum Action: String {
        /// Reads a key of a folder, or follows all of them.
        case get, watch
        /// Increments a key of the subject, with the name as its `Idempotency-Key`.
        case pay
        /// The steps of the open transaction with the name.
        case begin, put, commit
    }

    struct Call {
        let exchange: ExchangeID
        let action: Action
        let name: String
        let use: SubjectRights.Use
        let place: CorePlace
        /// The gateway's clock, issuer keys and revoked tokens when the request was sent.
        let known: SubjectRights.Knowledge
        /// The command of the scenario.
        let text: String
        var isStreaming = false
        /// How long its stream has been forbidden while its core was running.
        var overdue = Duration.zero

        var key: String { "\(use.folder)/\(name)" }
    }

    /// No other client uses it.
    static let slot: UInt32 = 1 << 30 + 1
    /// Longer than a fetch of keys may take.
    private static let timeout = "timeout_ms=5000"

    var issuer = SimIssuer()
    var verificationDelay = Duration.microseconds(100)
    /// The current JWT of each subject.
    private(set) var jwts: [String: (jwt: SimJWT, text: String)] = [:]
    var transactions: [String: (id: String, owner: String)] = [:]
    var calls: [Call] = []
    var rights = SubjectRights()
    /// The keys of each token in the copy of each gateway.
    var keys: [CorePlace: [String: [Int]]] = [:]
    /// The status of the last response.
    var lastStatus = 0
    private var count: Int32 = 0

    mutating func renew(_ wanted: SimJWT) {
        var jwt = wanted
        let text = issuer.sign(&jwt)
        jwts[jwt.subject] = (jwt, text)
    }

    mutating func nextExchange() -> ExchangeID {
        count += 1
        return ExchangeID(slot: Self.slot, generation: 0, stream: count)
    }

    func index(of exchange: ExchangeID) -> Int? { calls.firstIndex { $0.exchange == exchange } }

    func request(for call: Call, jwt: String) -> Request {
        func get(_ target: String) -> Request { Request(method: .get, target: Bytes(target.utf8)) }
        func post(_ target: String, _ body: String) -> Request {
            VersionedRequest.post(target + Self.timeout, Bytes(body.utf8))
        }
        let id = transactions[call.name]?.id ?? ""
        let key = #""key":"\#(call.key)""#
        // An outcome is stored at the first key of its request. All payments begin with the same
        // key, so that equal idempotency keys of different subjects can collide.
        let read = #"{"op":"get","key":"\#(SimIssuer.commonKey)"}"#
        var request =
            switch call.action {
            case .get: get("/v1/kv/\(call.key)?\(Self.timeout)")
            case .watch: get("/v1/watch?prefix=\(call.use.folder)/")
            case .pay: post("/v1/txn?", #"{"then":[\#(read),{"op":"increment",\#(key)}]}"#)
            case .begin: post("/v1/txns?", #"{"ttl_seconds":15}"#)
            case .put: post("/v1/batch?txn=\(id)&", #"{"ops":[{"op":"put",\#(key),"value":""}]}"#)
            case .commit: post("/v1/txns/\(id)/commit?", "")
            }
        if call.action == .pay { request.headers.append(.idempotencyKey, Bytes(call.name.utf8)) }
        request.headers.append(jwt: Bytes(jwt.utf8))
        request.sender = Sender(.jwt(TokenClients.digest(jwt)))
        return request
    }
}
