/// A request of a steady world as JSON and HTTP, and its response.
///
/// Unlike `VersionedRequest` it has no model of its effect, so it can have any field.
internal import API
internal import Base

/// A JSON value that is written as a Swift literal. Its texts need no escapes.
enum SimJSON: Sendable {
    case text(String)
    case number(Int)
    case flag(Bool)
    /// JSON text, such as `null`.
    case raw(String)
    case array([SimJSON])
    case object(SimFields)

    /// The form in a query.
    fileprivate var plain: String {
        if case .text(let text) = self { text } else { written }
    }

    var written: String {
        switch self {
        case .text(let text): "\"\(text)\""
        case .number(let number): "\(number)"
        case .flag(let flag): "\(flag)"
        case .raw(let text): text
        case .array(let elements): "[" + elements.map(\.written).joined(separator: ",") + "]"
        case .object(let fields):
            "{" + fields.all.map { "\"\($0.name)\":\($0.value.written)" }.joined(separator: ",")
                + "}"
        }
    }

    static func objects(_ elements: [SimFields]) -> SimJSON { .array(elements.map { .object($0) }) }
}

extension SimJSON: ExpressibleByStringInterpolation, ExpressibleByIntegerLiteral,
    ExpressibleByBooleanLiteral
{
    init(stringLiteral text: String) { self = .text(text) }
    init(integerLiteral number: Int) { self = .number(number) }
    init(booleanLiteral flag: Bool) { self = .flag(flag) }
}

/// The members of an object or the parameters of a query, in their order.
struct SimFields: ExpressibleByDictionaryLiteral, Sendable {
    fileprivate var all: [(name: String, value: SimJSON)]

    init(dictionaryLiteral elements: (String, SimJSON)...) { all = elements.map { ($0.0, $0.1) } }

    static func + (first: SimFields, second: SimFields) -> SimFields {
        var joined = first
        joined.all += second.all
        return joined
    }

    static func += (first: inout SimFields, second: SimFields) { first.all += second.all }

    static func put(_ key: String, _ value: String = "v") -> SimFields {
        ["op": "put", "key": .text(key), "value": .text(value)]
    }

    static func increment(_ key: String, by delta: Int = 1) -> SimFields {
        ["op": "increment", "key": .text(key), "delta": .number(delta)]
    }
}

struct SteadyRequest: Sendable {
    var method: Method
    var path: String
    var query: SimFields = [:]
    /// The JSON object of the body, or the value.
    var body: SimJSON?
    var headers: [(name: HeaderName, value: String)] = []
    /// How long the client waits before it sends the request.
    var pause = Duration.zero
    var timeout = Limits.requestTimeoutMax
    var isRead: Bool
    /// Whether no other client uses its keys.
    var isIndependent = false
    /// Whether it writes, and names a range or a key that other clients keep locked.
    var isContendedRange = false
    /// The number of commands in a batch.
    var commandCount = 1
    /// The client errors that are correct responses to it.
    var expected: [ProblemCode] = []

    init(_ method: Method, _ path: String, query: SimFields = [:], body: SimFields? = nil) {
        (self.method, self.path, self.query) = (method, path, query)
        self.body = body.map { .object($0) }
        isRead = method.isSafe
    }

    static func transaction(_ operations: [SimFields]) -> SteadyRequest {
        SteadyRequest(.post, "/v1/txn", body: ["then": .objects(operations)])
    }

    static func batch(_ operations: [SimFields], in space: String = "/v1") -> SteadyRequest {
        SteadyRequest(.post, space + "/batch", body: ["ops": .objects(operations)])
            .with(\.commandCount, operations.count)
    }

    func with<Value>(_ property: WritableKeyPath<Self, Value>, _ value: Value) -> SteadyRequest {
        var changed = self
        changed[keyPath: property] = value
        return changed
    }

    /// `RequestProgress` judges the errors of the server.
    func allows(_ code: ProblemCode) -> Bool {
        code.status >= 500 || code == .overloaded || expected.contains(code)
    }

    private var target: String {
        let parameters = query + ["timeout_ms": .number(timeout.wholeMilliseconds)]
        let written = parameters.all.map { name, value in
            let encoded = PercentCoding.encode(Bytes(value.plain.utf8))
            return name + "=" + String(decoding: encoded, as: UTF8.self)
        }
        return path + "?" + written.joined(separator: "&")
    }

    var http: Request {
        var request = Request(
            method: method, target: Bytes(target.utf8), body: body.map { Bytes($0.plain.utf8) })
        if body != nil { request.headers.append(.contentType, Bytes("application/json".utf8)) }
        for (name, value) in headers { request.headers.append(name, Bytes(value.utf8)) }
        return request
    }

    var shown: String {
        let fields = headers.map { " \($0.name.rawValue): \($0.value)" }.joined()
        return "\(method.name) \(target)\(fields) \(body?.plain.prefix(300) ?? "")"
    }

    var call: RequestProgress.Call {
        RequestProgress.Call(shown, isRead: isRead, isIndependent: isIndependent, timeout: timeout)
    }
}

struct SteadyReply {
    /// nil if the connection broke.
    private var status: Int?
    /// nil unless the body is one JSON object.
    private(set) var members: Members?

    static var lost: SteadyReply { SteadyReply() }

    private init() {}

    init(_ response: Response) throws(UnreadableResponse) {
        status = response.status
        guard response.contentType == .json || response.contentType == .problem else { return }
        members = try Members(of: response)
    }

    var isSuccess: Bool { status == 200 || status == 201 }
    var results: [Members] { members?.arrays["results"] ?? [] }
    var version: UInt64? { members?.texts["version"].flatMap { UInt64(decimal: $0) } }
    var detail: String { problems.compactMap { $0.text("detail") }.joined(separator: " ") }

    /// The error of the response, or those of the results of a batch.
    var codes: [ProblemCode] {
        problems.compactMap { $0.text("code").flatMap { ProblemCode(rawValue: $0) } }
    }

    private var problems: [Members] {
        isSuccess ? results.compactMap { $0.objects["error"] } : members.map { [$0] } ?? []
    }
}

extension Members {
    func text(_ name: String) -> String? {
        texts[name].map { String(decoding: $0, as: UTF8.self) }
    }
}
