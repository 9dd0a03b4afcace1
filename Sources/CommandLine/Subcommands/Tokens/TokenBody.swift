/// The body of the PUT that stores a token.
///
/// A PUT replaces everything, so an update begins with the members that the node shows. Members
/// that this program does not know are passed on, because they may restrict the token.
internal import BackupFiles
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal

struct TokenBody {
    private var object = AnswerObject()

    /// The members of a response that no request has.
    private static let shownOnly = [
        "name", "id", "created_at", "expires_at", "fetched_jwks", "warning",
    ]

    /// A new token, which allows nothing.
    init() { self["rights"] = .list([]) }

    /// Reads a stored token. A request can state the expiry only as a time to live, in whole
    /// seconds, so that is rounded down.
    init(of name: String, at server: NodeClient) async throws {
        let response = try await server.call("GET", TokenSubmission.target(name))
        let stored = try AnswerObject(response.body, of: server.origin)
        object = AnswerObject(stored.members.filter { !Self.shownOnly.contains($0.name) })
        guard let text = stored.bytes("expires_at") else { return }
        let expiry = try WallTime(rfc3339: text)
        let version = try await Moment.age(seconds: 0).version(at: server)
        let now = Moment.time(ofVersion: UInt64(version) ?? .max)
        let seconds = expiry > now ? (expiry.milliseconds - now.milliseconds) / 1_000 : 0
        guard seconds > 0 else {
            throw CommandFailure(
                .no, "token_not_found", "the token \(name) has expired",
                advice: server.command("token create", shellQuoted(name)))
        }
        self["ttl_seconds"] = .number(seconds)
    }

    subscript(_ name: String) -> AnswerValue? {
        get { object[name] }
        set { object.set(name, to: newValue) }
    }

    /// The member `jwt`; empty for a token with a secret.
    var rule: AnswerObject { object.object("jwt") ?? AnswerObject() }

    var allowsNothing: Bool { self["role"] == nil && rights.isEmpty }

    /// Whether every user of an issuer may write without a limit.
    var lacksAllowance: Bool {
        rule.flag("any_subject") == true && self["write_bytes_per_day"] == nil
            && rights.contains { $0.flag("write") == true }
    }

    var json: JSONObject {
        object.members.reduce(into: JSONObject()) { $0.addRaw($1.name, $1.value.encoded) }
    }

    private var rights: [AnswerObject] { object.objects("rights") }

    /// Replaces the prefixes of `read` or `write`, and keeps those of the other action.
    /// - Parameter prefixes: rights without actions.
    mutating func allow(_ action: String, only prefixes: [AnswerObject]) {
        var rights = rights
        for index in rights.indices { rights[index].set(action, to: .boolean(false)) }
        for prefix in prefixes {
            // Prefixes are compared as bytes, because different keys can be equal as Unicode text.
            let found = rights.firstIndex {
                $0.text("space") == prefix.text("space")
                    && $0.bytes("prefix") == prefix.bytes("prefix")
            }
            if found == nil { rights.append(prefix) }
            rights[found ?? rights.count - 1].set(action, to: .boolean(true))
        }
        let used = rights.filter { $0.flag("read") == true || $0.flag("write") == true }
        self["rights"] = .list(used.map { .object($0.members) })
    }
}
