/// Tokens as JSON, and the refusals of access. No response contains a digest, and only the one that
/// creates a secret contains it.
package import Base
internal import JSONBytes
package import Replication
package import TokenRules
internal import Transactions

extension Response {
    /// - Parameter next: the last name of the page, if more tokens follow.
    package static func tokens(
        _ tokens: some Sequence<Token>, next: String?, isEnforced: Bool, revision: UInt64,
        pretty: Bool, requestID: Bytes
    ) -> Response {
        .json(pretty: pretty, requestID: requestID, capacity: 1024) { json in
            json.beginObject()
            json.member("enforced", isEnforced)
            json.member("revision", quoted: revision)
            json.name("tokens")
            json.beginArray()
            for token in tokens {
                json.beginObject()
                token.writeMembers(to: &json)
                json.endObject()
            }
            json.endArray()
            if let next { json.member("next_cursor", next) }
            json.endObject()
        }
    }

    /// - Parameter pending: the stores that have not confirmed a change; nil for a read.
    package static func token(
        _ token: Token, isNew: Bool = false, secret: String? = nil, pending: [StoreID]? = nil,
        pretty: Bool, requestID: Bytes
    ) -> Response {
        .json(status: isNew ? 201 : 200, pretty: pretty, requestID: requestID) { json in
            json.beginObject()
            token.writeMembers(to: &json)
            if let secret { json.member("secret", secret) }
            if let pending { json.write(pending: pending) }
            json.endObject()
        }
    }

    package static func revoked(
        _ name: String, pending: [StoreID], pretty: Bool, requestID: Bytes
    ) -> Response {
        .json(pretty: pretty, requestID: requestID) { json in
            json.beginObject()
            json.member("name", name)
            json.write(pending: pending)
            json.endObject()
        }
    }

    /// The value of `WWW-Authenticate`. Browsers and many tools know only Basic.
    static let challenges = "Bearer realm=\"martlet\", Basic realm=\"martlet\""
}

extension JSONWriter {
    fileprivate mutating func write(pending: [StoreID]) {
        name("pending_stores")
        beginArray()
        for store in pending { string("\(store)") }
        endArray()
    }
}

extension Token {
    fileprivate func writeMembers(to json: inout JSONWriter) {
        json.member("name", name)
        json.member("id", String(stored.id))
        if let signIn { json.member("subject", signIn.jwt.claims.subject) }
        terms.writeMembers(to: &json, showsRule: signIn == nil)
        if !fetchedKeys.isEmpty {
            json.name("fetched_jwks")
            JWTKey.write(fetchedKeys, to: &json)
        }
        json.member("created_at", createdAt.rfc3339)
        if let expiresAt { json.member("expires_at", expiresAt.rfc3339) }
    }
}

extension TokenTerms {
    func writeMembers(to json: inout JSONWriter, showsRule: Bool = true) {
        if let role { json.member("role", role.rawValue) }
        json.name("rights")
        json.beginArray()
        for right in rights {
            json.beginObject()
            json.member("space", right.space.rawValue)
            if jwt == nil {
                json.write(literalPrefix: right.prefix)
            } else {
                json.twin("prefix", "prefix_base64", right.prefix.bytes)
            }
            json.member("read", right.actions.contains(.read))
            json.member("write", right.actions.contains(.write))
            json.endObject()
        }
        json.endArray()
        if let rate = requestsPerSecond { json.member("requests_per_second", rate) }
        if let rate = bytesPerSecond { json.member("bytes_per_second", rate) }
        if let rate = workPerSecond { json.member("work_per_second", rate) }
        if let bytes = writeBytesPerDay { json.member("write_bytes_per_day", bytes) }
        if let streams { json.member("streams", streams) }
        json.member("audit", isAudited)
        if let jwt {
            json.name("jwt")
            jwt.write(to: &json, isWhole: showsRule)
        }
    }
}

extension Problem {
    /// Enough to recognise a key. The client has sent it.
    private static let deniedKeyBytes = 64

    package static func unauthenticated(_ credential: Credential) -> Problem {
        let advice = "Send Authorization: Bearer SECRET (commands: --token-file FILE)."
        let detail =
            switch credential {
            case .none: "This request needs a token. \(advice)"
            case .malformed:
                "The Authorization field is not one Bearer or Basic credential. \(advice)"
            case .jwt:
                "The token is unknown: it is no valid secret, and no token accepts JWTs of its "
                    + "issuer. Ask an admin for one (martlet token create, with --issuer for JWTs)."
            case .secret:
                "The token is unknown: it is mistyped, has expired, or was revoked or rotated. Ask "
                    + "an admin for a new one (martlet token create)."
            }
        return Problem(.unauthenticated, detail)
    }

    package static func denied(_ demand: Demand, to token: Token) -> Problem {
        func shown(_ key: Key) -> String { "\"\(Self.shown(key, upTo: deniedKeyBytes))\"" }
        func right(_ actions: KeyActions, _ space: KeySpace) -> String {
            let names =
                actions == .both ? "s read and write" : actions == .read ? " read" : " write"
            return "the right\(names) in the space \(space.rawValue)"
        }
        let lack: String
        switch demand {
        case .role(let role): lack = "the role \(role.rawValue)"
        case .key(let actions, let space, let key):
            lack = "\(right(actions, space)) for the key \(shown(key))"
        case .range(let actions, let space, let range):
            let end = range.end.map { "up to \(shown($0))" } ?? "on"
            let keys = range == .all ? "all keys" : "all keys from \(shown(range.start)) \(end)"
            lack = "\(right(actions, space)) for \(keys)"
        }
        return Problem(
            .permissionDenied,
            "The token \(token.name) lacks \(lack). Nothing was done. GET /v1/token shows what it "
                + "may do.")
    }

    /// - Parameter limit: the name of the token's field.
    package static func rateLimited(
        _ token: Token, _ limit: String, _ value: UInt64, wait: Duration
    ) -> Problem {
        var problem = Problem(
            .rateLimited,
            "The \(token.ownerTitle) has reached its limit on this node (\(limit): \(value)). "
                + "Nothing was done; repeat the request after Retry-After.")
        problem.waitSeconds = Int(clamping: wait.wholeNanoseconds / 1_000_000_000 + 1)
        return problem
    }

    static let limitsUsedUp = Problem(
        .rateLimited,
        "The earlier operations of this batch have used up the bytes_per_second or work_per_second "
            + "of its token. This one was not carried out. Send it again later.")

    static let tooMuchWork = Problem(
        .requestTooLarge,
        "This transaction needs more work than the work_per_second of its token allow in "
            + "\(Limits.overdraftSeconds) seconds. Nothing was done. Read less in it, or read the "
            + "ranges in an open transaction (POST /v1/txns).")

    /// - Parameter age: nil if region 1 has not answered since the node started.
    package static func tokensOutdated(age: Duration?) -> Problem {
        let period = age.map { "for \($0.wholeNanoseconds / 1_000_000_000) s" } ?? "since its start"
        return Problem(
            .noLeader,
            "This node has not reached the leader of region 1 \(period), so its copy of the tokens "
                + "may be outdated. Nothing was done; repeat the request after Retry-After, or use "
                + "another node.")
    }

    package static func tokenNotFound(_ name: String) -> Problem {
        Problem(.tokenNotFound, "There is no token \(name). GET /v1/tokens lists them.")
    }
}
