/// The requests of watches as HTTP, and their responses as a client reads them.
///
/// The reader shares no code with the node's writer, and accepts parts that end anywhere.
internal import API
internal import Base

/// The ways to ask for the same events.
struct WatchForm: Hashable, Sendable {
    enum Transport: CaseIterable, Sendable {
        case events, lines, poll
    }

    var transport = Transport.events
    var isBase64 = false
    /// Whether the position is in `Last-Event-ID`, beside a parameter that it has to override.
    var resumesByHeader = false
    var waitSeconds = 30

    func request(_ query: WatchQuery, from start: WatchStart) -> Request {
        var parameters =
            query.range.boundParameters + query.furtherPrefixes.map { "or_prefix=\($0)" }
        var headers = RequestHeaders()
        switch start {
        case .now: break
        case .snapshot: parameters.append("initial=true")
        case .since(let version) where resumesByHeader && transport != .poll:
            parameters.append("initial=true")
            headers.append(.lastEventID, Bytes("\(version)".utf8))
        case .since(let version): parameters.append("since=\(version)")
        }
        if query.wantsPrevious { parameters.append("previous=true") }
        if query.isKeysOnly { parameters.append("keys_only=true") }
        if isBase64 { parameters.append("encoding=base64") }
        if transport == .poll { parameters.append("wait_seconds=\(waitSeconds)") }
        if transport == .lines { headers.append(.accept, Bytes("application/x-ndjson".utf8)) }
        let path = transport == .poll ? "/v1/changes" : "/v1/watch"
        let target = parameters.isEmpty ? path : path + "?" + parameters.joined(separator: "&")
        return Request(method: .get, target: Bytes(target.utf8), headers: headers)
    }
}

extension KeyRange {
    /// The shortest parameters that name this range.
    var boundParameters: [String] {
        func parameter(_ name: String, _ key: Key) -> String {
            name + "=" + String(decoding: PercentCoding.encode(key.bytes), as: UTF8.self)
        }
        if self == KeyRange(only: start) { return [parameter("key", start)] }
        let first = start == .least ? [] : [parameter("start", start)]
        guard let end else { return first }
        guard self != KeyRange(prefix: start) else { return [parameter("prefix", start)] }
        return first + [parameter("end", end)]
    }
}

struct WatchReader {
    /// The codes with which a node may refuse or end a correct request.
    static let refusals: Set<String> = [
        "no_leader", "overloaded", "deadline_exceeded", "not_ready", "internal", "store_outdated",
        "disk_full", "restoring",
    ]
    private static let newline = UInt8(ascii: "\n")

    private let hasFields: Bool
    private var rest = Bytes()
    /// The fields of the server-sent event that has begun.
    private var fields: [String: Bytes] = [:]
    /// Whether the last event was a problem, after which a stream has to end.
    private(set) var hasProblem = false

    init(_ transport: WatchForm.Transport) { hasFields = transport == .events }

    /// The events that this part completes.
    mutating func read(_ part: Bytes) throws(UnreadableResponse) -> [WatchedEvent] {
        rest += part
        var events: [WatchedEvent] = []
        var start = 0
        while let end = rest[start...].firstIndex(of: Self.newline) {
            if let object = try object(endingWith: Bytes(rest[start..<end])) {
                guard !hasProblem else {
                    throw UnreadableResponse(reason: "an event follows a problem")
                }
                hasProblem = object.word("event") == "problem"
                events += try Self.events(of: object)
            }
            start = end + 1
        }
        rest.removeFirst(start)
        return events
    }

    /// The event that this line completes.
    private mutating func object(endingWith line: Bytes) throws(UnreadableResponse) -> Members? {
        guard hasFields else { return try Members(json: line) }
        if let colon = line.firstIndex(of: UInt8(ascii: ":")) {
            let name = String(decoding: line[..<colon], as: UTF8.self)
            fields[name] = Bytes(line[(colon + 1)...].drop { $0 == UInt8(ascii: " ") })
            return nil
        }
        defer { fields = [:] }
        guard line.isEmpty, let data = fields["data"] else {
            throw UnreadableResponse(reason: "a server-sent event has no data")
        }
        let object = try Members(json: data)
        // `EventSource` resumes with the last id, so only a place to resume may have one.
        let resumes = ["commit", "progress"].contains(object.word("event"))
        guard fields["event"] == object.texts["event"],
            fields["id"] == (resumes ? object.texts["version"] : nil)
        else { throw UnreadableResponse(reason: "the fields of an event differ from its data") }
        return object
    }

    private static func events(of object: Members) throws(UnreadableResponse) -> [WatchedEvent] {
        switch object.word("event") {
        case "progress": return [.progress(version: try object.version())]
        case "commit": return [try commit(object)]
        case "snapshot":
            var entries: [WatchedValue] = []
            for entry in object.arrays["entries"] ?? [] {
                entries.append(try value(entry, of: try entry.key()))
            }
            return [.snapshot(version: try object.version(), entries)]
        case "problem":
            guard let document = object.objects["problem"] else { break }
            guard object.texts["version"] != nil else { return [try problem(document)] }
            return [.progress(version: try object.version()), try problem(document)]
        default: break
        }
        throw UnreadableResponse(reason: "an event of the kind \(object.word("event"))")
    }

    /// The events of a long poll, or the problem of any request.
    static func events(of response: Response) throws(UnreadableResponse) -> [WatchedEvent] {
        let object = try Members(of: response)
        guard response.status == 200 else { return [try problem(object)] }
        guard let commits = object.arrays["commits"] else {
            throw UnreadableResponse(reason: "a response has no commits")
        }
        return try commits.map(commit) + [.progress(version: try object.version())]
    }

    private static func problem(_ object: Members) throws(UnreadableResponse) -> WatchedEvent {
        let code = object.word("code")
        if code == "history_lost" {
            return .historyLost(oldest: try object.version("oldest_version"))
        }
        guard refusals.contains(code) || object.isFromFailpoint else {
            throw UnreadableResponse(reason: "problem \(code): \(object.word("detail"))")
        }
        return .refused(code)
    }

    private static func commit(_ object: Members) throws(UnreadableResponse) -> WatchedEvent {
        var changes: [WatchedChange] = []
        for element in object.arrays["changes"] ?? [] {
            guard let kind = WatchedChange.Kind(rawValue: element.word("kind")) else {
                throw UnreadableResponse(reason: "a change of the kind \(element.word("kind"))")
            }
            var change = WatchedChange(
                kind, try element.key(), try element.bytes("value"),
                expiresAt: try element.expiresAt())
            if let previous = element.objects["previous"] {
                change.previous = try value(previous, of: change.key)
            }
            changes.append(change)
        }
        return .commit(version: try object.version(), changes)
    }

    private static func value(_ object: Members, of key: Key) throws(UnreadableResponse)
        -> WatchedValue
    {
        WatchedValue(
            key, try object.bytes("value"), version: try object.version(),
            expiresAt: try object.expiresAt())
    }
}

extension Members {
    /// Empty if the member is missing.
    func word(_ name: String) -> String { text(name) ?? "" }

    /// A failpoint may answer with any of its codes, also with one that the route has no use for.
    var isFromFailpoint: Bool { word("detail").hasPrefix("The failpoint") }

    func version(_ name: String = "version") throws(UnreadableResponse) -> UInt64 {
        guard let version = texts[name].flatMap({ UInt64(decimal: $0) }) else {
            throw UnreadableResponse(reason: "\(name) is missing")
        }
        return version
    }

    func key() throws(UnreadableResponse) -> Key {
        guard let key = try bytes("key") else { throw UnreadableResponse(reason: "key is missing") }
        return Key(key)
    }
}
