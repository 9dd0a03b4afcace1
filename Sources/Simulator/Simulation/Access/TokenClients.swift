/// The clients with tokens: their requests, and those of them that are open.
///
/// The secret of a token is its name, and stands for its own digest. A client reads nothing of a
/// stream after its head, so the stream stays open until the node ends it.
internal import API
internal import Base
internal import Node
internal import Replication
internal import TokenRules

struct TokenClients {
    enum Action: String {
        /// The admin creates or revokes the owner.
        case grant, revoke
        /// Reads a key of the owner.
        case get
        /// Compares a key of the client's own token, and reads one of the owner in `otherwise`.
        case branch
        /// Reads a key of the owner in a transaction with an `Idempotency-Key`.
        case repeatable
        /// Opens a streamed scan of the owner's keys.
        case follow
    }

    struct Call {
        let exchange: ExchangeID
        let action: Action
        let use: TokenRights.Use
        let node: Int
        let incarnation: Int
        let sentAt: Instant
        /// The command of the scenario.
        let text: String
        var isStreaming = false
    }

    /// No other client uses it.
    private static let slot: UInt32 = 1 << 30

    var calls: [Call] = []
    var rights = TokenRights()
    /// The status of the last response.
    var lastStatus = 0
    private var count: Int32 = 0

    /// Whether an effect is about tokens, or answers one of these clients or a subject.
    static func concerns(_ effect: Effect) -> Bool {
        switch effect {
        case .gateway(.access), .shard(.saveTokens), .shard(.fetchKeys): true
        case .gateway(.respond(let exchange, _, _)), .gateway(.stream(let exchange, _, _)):
            exchange.slot == slot || exchange.slot == SubjectClients.slot
        default: false
        }
    }

    mutating func nextExchange() -> ExchangeID {
        count += 1
        return ExchangeID(slot: Self.slot, generation: 0, stream: count)
    }

    static func digest(_ secret: String) -> SecretDigest {
        let bytes = Bytes(secret.utf8.prefix(SecretDigest.byteCount))
        let padding = Bytes(repeating: 0, count: SecretDigest.byteCount - bytes.count)
        guard let digest = SecretDigest(bytes + padding) else { fatalError("it has 32 bytes") }
        return digest
    }

    static func request(_ action: Action, _ use: TokenRights.Use) -> Request {
        let read = #"{"op":"get","key":"\#(use.owner)/1"}"#
        var request: Request
        switch action {
        case .grant:
            let right = #"{"space":"kv","prefix":"\#(use.owner)/","read":true,"write":true}"#
            let terms =
                use.owner == TokenRights.admin ? #""role":"admin""# : #""rights":[\#(right)]"#
            let body =
                SimIssuer.terms(ofToken: use.owner)
                ?? #"{\#(terms),"secret_sha256":"\#(digest(use.owner).hex)"}"#
            request = Self.request(.put, "/v1/tokens/\(use.owner)", body)
        case .revoke: request = Self.request(.delete, "/v1/tokens/\(use.owner)")
        case .get: request = Self.request(.get, "/v1/kv/\(use.owner)/1")
        case .follow: request = Self.request(.get, "/v1/scan?stream=true&prefix=\(use.owner)/")
        case .branch:
            let comparison = #"{"key":"\#(use.token ?? "")/1","exists":true}"#
            request = Self.request(
                .post, "/v1/txn", #"{"compare":[\#(comparison)],"otherwise":[\#(read)]}"#)
        case .repeatable:
            request = Self.request(.post, "/v1/txn", #"{"then":[\#(read)]}"#)
            request.headers.append(.idempotencyKey, Bytes("same".utf8))
        }
        request.sender = Sender(use.token.map { .secret(digest($0)) } ?? .none)
        return request
    }

    private static func request(_ method: Method, _ target: String, _ body: String? = nil)
        -> Request
    {
        var request = Request(
            method: method, target: Bytes(target.utf8), body: body.map { Bytes($0.utf8) })
        if body != nil { request.headers.append(.contentType, Bytes("application/json".utf8)) }
        return request
    }

    /// The response to a change ends with `"pending_stores":["2","3"]}`.
    static func pendingStores(in response: Response) -> [StoreID] {
        let list = response.body.split(separator: UInt8(ascii: "[")).last ?? []
        return list.split(separator: UInt8(ascii: "\"")).compactMap { text in
            UInt32(String(decoding: text, as: UTF8.self)).map { StoreID($0) }
        }
    }
}
