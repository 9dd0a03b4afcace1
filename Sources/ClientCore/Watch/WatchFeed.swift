/// The events of one watch across connections and nodes, each exactly once and in order.
///
/// Only complete lines count, and a new connection continues after the last one. A watch that has
/// not begun fails like any other command. Afterwards it waits for the cluster without a limit.
internal import API
package import Base
internal import HTTP
internal import Settings
private import Terminal

package struct WatchFeed {
    package struct Event {
        /// The JSON of the event, as the node has sent it.
        package var line: Bytes
        /// False for a progress event.
        package var isCommit: Bool
    }

    /// The version up to which all commits have been returned.
    package private(set) var version: String?
    private let query: [String]
    private let server: NodeClient
    private var reader: ResponseReader?
    private var outage: Outage

    /// A node sends progress every 5 seconds, and reports a missing leader after 10.
    private static let silenceMin = Duration.seconds(15)
    /// A node sends up to 64 MiB of changes in one event, and escapes in JSON enlarge them.
    private static let eventBytesMax = 1 << 30
    /// The name and the version of an event lie within so many bytes of its start.
    private static let eventHeadBytes = 128

    /// - Parameter hasBegun: a snapshot has been delivered, so a failure is no reason to give up.
    package init(_ query: [String], since version: String?, hasBegun: Bool, at server: NodeClient) {
        self.query = query
        self.version = version
        self.server = server
        outage = Outage(at: server)
        if hasBegun { outage.end() }
    }

    package mutating func next() async throws(CommandFailure) -> Event {
        while true {
            do throws(CommandFailure) {
                guard let event = try await read() else { continue }
                outage.end()
                return event
            } catch {
                reader = nil
                try await outage.wait(after: error)
            }
        }
    }

    /// Returns nil for an event that only a newer node knows.
    private mutating func read() async throws(CommandFailure) -> Event? {
        if reader == nil { reader = try await connect() }
        guard let line = try await reader?.nextLine(limit: Self.eventBytesMax) else {
            throw await server.explain(.closed(address: server.origin.authority))
        }
        let head = try AnswerObject(Self.withoutChanges(line), of: server.origin)
        let name = head.text("event")
        if name == "problem" { throw failure(ServerProblem(event: head)) }
        guard name == "commit" || name == "progress" else { return nil }
        version = head.text("version") ?? version
        return Event(line: line, isCommit: name == "commit")
    }

    private func connect() async throws(CommandFailure) -> ResponseReader {
        let request = ClientRequest(
            "GET", server.target("watch", query + [version.map { "since=\($0)" } ?? ""]),
            headers: [ClientHeader("accept", "application/x-ndjson")],
            timeout: max(server.timeout, Self.silenceMin))
        let reader = try await ResponseReader(request, at: server)
        if let refusal = try await reader.refusal() { throw failure(ServerProblem(refusal)) }
        return reader
    }

    private func failure(_ problem: ServerProblem) -> CommandFailure {
        let advice = "--initial   # begins again with the present entries"
        let isGap = [ProblemCode.historyLost, .answerTooLarge].contains {
            $0.rawValue == problem.code
        }
        return problem.failure(of: server, advice: isGap ? advice : nil, json: false)
    }

    /// The event without its changes, which need not be parsed.
    private static func withoutChanges(_ line: Bytes) -> Bytes {
        let head = line.prefix(eventHeadBytes)
        guard let changes = head.firstRange(of: #","changes":"#.utf8) else { return line }
        return head[..<changes.lowerBound] + [UInt8(ascii: "}")]
    }
}

extension ServerProblem {
    /// The problem with which a stream has ended.
    fileprivate init(event: AnswerObject) {
        let problem = event.object("problem") ?? AnswerObject([AnswerMember]())
        self.init(
            ClientResponse(
                status: Int(clamping: problem.number("status") ?? 500),
                headers: [ClientHeader("content-type", ContentType.problem.rawValue)],
                body: Bytes(problem.json.text.utf8)))
    }
}
