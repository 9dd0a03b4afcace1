/// `/v1/tokens` and `/v1/token`: converts requests to commands.
internal import Base
internal import Replication
package import TokenRules

package enum TokenCommand: Hashable, Sendable {
    /// The tokens whose names follow `after`.
    case list(after: String?, limit: Int)
    case show(String)
    /// The token of the caller.
    case own
    case change(TokenChange)
}

extension Router {
    private static let secretNames = FieldNames(.secretDigest, .rotate)
    private static let tokenNames = secretNames.union(
        FieldNames(
            .role, .rights, .timeToLive, .requestRate, .byteRate, .workRate, .allowance, .streams,
            .audit, .jwt))
    private static let rightNames = FieldNames(.space, .prefix, .prefixBase64, .read, .write)

    func tokens(
        _ route: Route, _ request: Request, _ fields: Fields, _ tail: ArraySlice<UInt8>
    ) throws(Problem) -> Operation {
        let mustBeNew = try Self.mustBeNew(request)
        guard route != .tokens else {
            let limit = try fields.integer(.limit, in: 1...UInt64(Limits.tokensPerPage))
            let after = try fields.text(.cursor) { String(decoding: $0, as: UTF8.self) }
            return .tokens(
                .list(after: after, limit: limit.map { Int($0) } ?? Limits.tokensPerPage),
                pretty: try fields.isPretty())
        }
        let pretty = try fields.isPretty()
        guard route == .token else { return .tokens(.own, pretty: pretty) }
        let name = try Self.tokenName(tail)
        let command: TokenCommand =
            switch request.method {
            case .put: .change(try Self.put(name, request, mustBeNew: mustBeNew))
            case .delete: .change(TokenChange(.revoke, of: name))
            case .get, .head, .post, .options, .patch, .other: .show(name)
            }
        return .tokens(command, pretty: pretty)
    }

    /// A condition that was ignored would let a change replace the wrong token.
    static func mustBeNew(_ request: Request) throws(Problem) -> Bool {
        let condition = request.headers[.ifNoneMatch]
        let isAllowed = condition == nil || request.method == .put && condition == Bytes("*".utf8)
        guard isAllowed, request.headers[.ifMatch] == nil else {
            throw .mistake(
                .invalidArgument, at: (isAllowed ? HeaderName.ifMatch : .ifNoneMatch).rawValue,
                "Tokens have no entity tags. The only condition is If-None-Match: * with PUT.")
        }
        return condition != nil
    }

    /// The names of quotas have the same form.
    static func tokenName(_ tail: ArraySlice<UInt8>) throws(Problem) -> String {
        func isLetterOrDigit(_ byte: UInt8) -> Bool {
            UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte | 0x20
                || UInt8(ascii: "0")...UInt8(ascii: "9") ~= byte
        }
        let name = text(tail)
        guard name.utf8.count <= Limits.tokenNameBytes,
            name.utf8.first.map(isLetterOrDigit) == true,
            name.utf8.allSatisfy({ isLetterOrDigit($0) || "-_.".utf8.contains($0) })
        else {
            // The text is not repeated, because it may be a secret.
            throw .mistake(
                .invalidArgument, at: "name",
                "Must be 1 to \(Limits.tokenNameBytes) letters, digits, -, _ and ., and begin "
                    + "with a letter or a digit.")
        }
        return name
    }

    private static func put(
        _ name: String, _ request: Request, mustBeNew: Bool
    ) throws(Problem) -> TokenChange {
        try readBody(request, allowed: tokenNames) { (_, fields) throws(Problem) in
            let change = try put(name, fields, mustBeNew: mustBeNew)
            if !fields.names.contains(.jwt) { try refuseVariables(inRightsOf: fields) }
            return change
        }
    }

    /// The tokens of a backup do not pass this check, because they keep their meaning.
    private static func refuseVariables(inRightsOf token: Fields) throws(Problem) {
        _ = try token.objects(.rights, rightNames) { (right) throws(Problem) in
            try right.refuseVariable(
                in: right.bytes(.prefix) ?? [], advice: "Add jwt, or name one folder.")
        }
    }

    /// Reads a token of a backup.
    static func newToken(named name: Bytes, from body: JSONValue) throws(Problem) -> TokenChange {
        var fields = Fields(.body)
        try fields.read(body, at: .body, allowed: tokenNames)
        return try put(try tokenName(name[...]), fields, mustBeNew: true)
    }

    private static func put(
        _ name: String, _ fields: Fields, mustBeNew: Bool
    ) throws(Problem) -> TokenChange {
        let digest = try digest(fields)
        let replacesSecret = try fields.flag(.rotate) == true || digest != nil
        var action = TokenChange.Action.rotate
        if fields.names.contains(.role) || fields.names.contains(.rights) {
            let terms = try terms(fields)
            try checkSignIn(name, terms, replacesSecret, fields)
            action = .put(terms, timeToLive: try fields.timeToLive(), mustBeNew: mustBeNew)
        } else if !replacesSecret || mustBeNew || !secretNames.isSuperset(of: fields.names) {
            throw fields.mistake(
                .invalidArgument, .rights,
                "Give a role or rights: a PUT replaces everything but the secret. Only "
                    + "{\"rotate\":true} and secret_sha256 may stand alone.")
        }
        if name == Token.anonymousName { try checkAnonymous(action, replacesSecret, fields) }
        return TokenChange(action, of: name, digest: digest, replacesSecret: replacesSecret)
    }

    private static func checkSignIn(
        _ name: String, _ terms: TokenTerms, _ replacesSecret: Bool, _ fields: Fields
    ) throws(Problem) {
        guard let rule = terms.jwt else { return }
        guard name != Token.anonymousName else {
            throw fields.mistake(
                .invalidArgument, .jwt,
                "The token anonymous is for requests without a credential. Choose another name.")
        }
        guard !replacesSecret else {
            throw fields.mistake(
                .invalidArgument, fields.names.contains(.secretDigest) ? .secretDigest : .rotate,
                "A token with jwt has no secret. Leave one of the two out.")
        }
        guard terms.role == nil || !rule.claims.isEmpty else {
            throw fields.mistake(
                .invalidArgument, .role,
                "With any_subject, all users of the issuer would get this role. Give claims that "
                    + "select some of them, or only rights.")
        }
    }

    private static func checkAnonymous(
        _ action: TokenChange.Action, _ replacesSecret: Bool, _ fields: Fields
    ) throws(Problem) {
        guard !replacesSecret else {
            throw fields.mistake(
                .invalidArgument, fields.names.contains(.secretDigest) ? .secretDigest : .rotate,
                "The token anonymous has no secret. Leave it out, or choose another name.")
        }
        guard case .put(let terms, _, _) = action, terms.role == .admin else { return }
        throw fields.mistake(
            .invalidArgument, .role,
            "As an admin, every client could create tokens and join as a store. Give anonymous "
                + "rights to keys, and another role.")
    }

    private static func digest(_ fields: Fields) throws(Problem) -> SecretDigest? {
        guard let digits = try fields.text(.secretDigest, { Bytes($0) }) else { return nil }
        guard let digest = SecretDigest(hex: digits) else {
            throw fields.mistake(
                .invalidArgument, .secretDigest,
                "Must be 64 hexadecimal digits: printf %s \"$SECRET\" | sha256sum")
        }
        return digest
    }

    private static func terms(_ fields: Fields) throws(Problem) -> TokenTerms {
        var terms = TokenTerms()
        if let rule = fields.json(.jwt) { terms.jwt = try JWTRule(rule) }
        terms.rights = try rights(fields.json(.rights), areTemplates: terms.jwt != nil)
        if let name = try fields.text(.role, { String(decoding: $0, as: UTF8.self) }) {
            terms.role = TokenRole(rawValue: name)
            guard terms.role != nil else {
                throw fields.mistake(
                    .invalidArgument, .role, "Must be monitor, operator, backup or admin.")
            }
        }
        terms.requestsPerSecond = try fields.integer(.requestRate, in: Limits.tokenRates)
        terms.bytesPerSecond = try fields.integer(.byteRate, in: Limits.tokenRates)
        terms.workPerSecond = try fields.integer(.workRate, in: Limits.tokenRates)
        terms.writeBytesPerDay = try fields.integer(.allowance, in: Limits.tokenRates)
        terms.streams = try fields.integer(.streams, in: Limits.tokenStreams)
        terms.isAudited = try fields.flag(.audit) ?? false
        return terms
    }

    static func rights(_ list: JSONValue?, areTemplates: Bool) throws(Problem) -> [KeyRight] {
        guard let list else { return [] }
        var fields = Fields(.body)
        guard list.kind == .array else {
            throw fields.mistake(.invalidArgument, .rights, "Must be an array.")
        }
        guard list.count <= Limits.rightsPerToken else {
            var problem = fields.mistake(
                .requestTooLarge, .rights,
                "Has at most \(Limits.rightsPerToken) elements. Use shorter prefixes.")
            (problem.limit, problem.actual) = (Limits.rightsPerToken, list.count)
            throw problem
        }
        var rights: [KeyRight] = []
        try list.forEachElement { (value) throws(Problem) in
            try fields.read(value, at: .element(.rights, rights.count), allowed: rightNames)
            rights.append(try right(fields, isTemplate: areTemplates))
        }
        return rights
    }

    /// Nothing has a default, so that a lost field does not widen a right.
    private static func right(_ fields: Fields, isTemplate: Bool) throws(Problem) -> KeyRight {
        let name = try fields.text(.space) { String(decoding: $0, as: UTF8.self) }
        guard let space = name.flatMap(KeySpace.init(rawValue:)) else {
            throw fields.mistake(.invalidArgument, .space, "Must be kv or raw.")
        }
        guard let prefix = try fields.bytes(.prefix), prefix.count <= Limits.rightPrefixBytes else {
            throw fields.mistake(
                .invalidArgument, fields.given(.prefix),
                "Required, with at most \(Limits.rightPrefixBytes) bytes. The empty prefix stands "
                    + "for all keys.")
        }
        do throws(RightTemplate.Mistake) {
            if isTemplate { _ = try RightTemplate(Key(prefix)) }
        } catch {
            throw fields.mistake(.invalidArgument, fields.given(.prefix), error.detail)
        }
        var actions: KeyActions = []
        if try fields.flag(.read) == true { actions.insert(.read) }
        if try fields.flag(.write) == true { actions.insert(.write) }
        guard !actions.isEmpty else {
            throw fields.mistake(
                .invalidArgument, .read,
                "Set read or write to true. A right allows something; there are no deny rules.")
        }
        return KeyRight(actions, in: space, prefix: Key(prefix))
    }
}
