/// The snapshot events of `martlet kv watch --initial`: the entries of a range at one version.
///
/// They come from the pages of a scan, which any node can continue. The snapshot of a stream cannot
/// be resumed. History with it: (1) some entries are printed, (2) the node fails, and one of them
/// is deleted, (3) a new snapshot lacks that key, and no event reports its deletion.
internal import API
package import Base
internal import HTTPCore
internal import Settings
internal import Terminal

package struct InitialState {
    /// The version of all entries; nil before the first page.
    package private(set) var version: String?
    private let query: [String]
    private let isOneKey: Bool
    private let hasValues: Bool
    private let server: NodeClient
    private var cursor: String?
    private var isComplete = false
    private var outage: Outage

    /// - Parameter query: the parameters of the watch.
    package init(_ query: [String], isOneKey: Bool, hasValues: Bool, at server: NodeClient) {
        self.query = query
        self.isOneKey = isOneKey
        self.hasValues = hasValues
        self.server = server
        outage = Outage(of: .waiting, at: server)
    }

    /// Returns the JSON of the next event, or nil after the last. There is at least one.
    package mutating func next() async throws(CommandFailure) -> Bytes? {
        while !isComplete {
            do throws(CommandFailure) {
                let entries = try await isOneKey ? readKey() : readPage()
                outage.end()
                isComplete = cursor == nil
                var event = JSONObject()
                event.add("event", "snapshot")
                event.add("version", version ?? "")
                event.add("entries", entries.map(\.json))
                if !isComplete { event.add("more", true) }
                return Bytes(event.text.utf8)
            } catch {
                try await outage.wait(after: error)
            }
        }
        return nil
    }

    private mutating func readPage() async throws(CommandFailure) -> [AnswerObject] {
        let position = cursor.map { "cursor=\(percentEncoded($0))" } ?? ""
        let response = try await server.call("GET", server.target("scan", query + [position]))
        let page = try server.answer(response.body)
        (version, cursor) = (page.text("version"), page.text("next_cursor"))
        return page.objects("entries")
    }

    private mutating func readKey() async throws(CommandFailure) -> [AnswerObject] {
        let now = try await server.call("GET", server.target("version"))
        version = try AnswerObject(now.body, of: server.origin).text("version")
        let parameters = query.filter { !$0.hasPrefix("keys_only=") } + ["at=\(version ?? "")"]
        let response = try await server.exchange("GET", server.target("entry", parameters))
        if ServerProblem(response).code == ProblemCode.keyNotFound.rawValue { return [] }
        let body = try server.success(response, changes: .nothing).body
        let members = try server.answer(body).members
        return [AnswerObject(members.filter { hasValues || !$0.name.hasPrefix("value") })]
    }
}
