/// Reads and writes the member `jwt` of a token. What is written can be put again.
internal import Base
internal import JSONBytes
internal import TokenRules

extension JWTRule {
    private static let names = FieldNames(
        .issuer, .audience, .audienceClaim, .claims, .anySubject, .keySetURL, .keySet, .authorities)

    convenience init(_ object: JSONValue) throws(Problem) {
        var fields = Fields(.body)
        try fields.read(object, at: .member(.jwt), allowed: Self.names)
        let issuer = try Self.text(.issuer, fields)
        let audience = try Self.text(.audience, fields)
        let claims = try Self.conditions(fields)
        guard try claims.isEmpty == (fields.flag(.anySubject) ?? false) else {
            throw fields.mistake(
                .invalidArgument, .anySubject,
                claims.isEmpty
                    ? "Give claims, or set any_subject to true if all users of the issuer may "
                        + "sign in. Some issuers give any audience to any of their customers."
                    : "Give claims or any_subject, not both.")
        }
        let keys = try Self.keys(fields, issuer: issuer)
        self.init(
            issuer: issuer, audience: audience, audienceClaim: try Self.audienceClaim(fields),
            claims: claims, keys: keys)
    }

    private static let textSizes = 1...Limits.jwtRuleTextBytes
    private static let textDemand = "Must be a string of 1 to \(textSizes.upperBound) bytes."
    private static let nameDemand =
        "A name must have 1 to \(textSizes.upperBound) bytes. In one that begins with /, write ~ "
        + "as ~0."

    private static func text(_ name: FieldName, _ fields: Fields) throws(Problem) -> Bytes {
        guard let text = try fields.bytes(name), textSizes.contains(text.count) else {
            throw fields.mistake(.invalidArgument, name, textDemand)
        }
        return text
    }

    private static func audienceClaim(_ fields: Fields) throws(Problem) -> Bytes? {
        guard let name = try fields.bytes(.audienceClaim) else { return nil }
        guard textSizes.contains(name.count), isClaimName(name) else {
            throw fields.mistake(.invalidArgument, .audienceClaim, nameDemand)
        }
        return name
    }

    /// A null is refused and not omitted, because a lost value would admit more callers.
    private static func conditions(_ fields: Fields) throws(Problem) -> [Condition] {
        guard let object = fields.json(.claims) else { return [] }
        guard object.kind == .object, object.count <= Limits.claimsPerToken else {
            throw fields.mistake(
                .invalidArgument, .claims,
                "Must be an object with at most \(Limits.claimsPerToken) members, such as "
                    + "{\"groups\":\"oncall\"}.")
        }
        var conditions: [Condition] = []
        try object.forEachMember { (member, value) throws(Problem) in
            let name = Bytes(member)
            guard textSizes.contains(name.count), isClaimName(name) else {
                throw fields.mistake(.invalidArgument, .claims, nameDemand)
            }
            let pointer =
                fields.place.pointer(to: FieldName.claims.text)
                + Place.body.pointer(to: String(decoding: name, as: UTF8.self))
            guard let text = value.text, textSizes.contains(text.count) else {
                throw .mistake(
                    .invalidArgument, at: pointer,
                    textDemand + " Put a number or a boolean in quotes, and create a token for "
                        + "each alternative.")
            }
            guard !conditions.contains(where: { $0.name == name }) else {
                throw .mistake(
                    .invalidArgument, at: pointer, "This claim occurs twice. Send it once.")
            }
            conditions.append(Condition(name: name, text: Bytes(text)))
        }
        return conditions
    }

    private static func keys(_ fields: Fields, issuer: Bytes) throws(Problem) -> Keys {
        guard let set = fields.json(.keySet) else { return try fetchedKeys(fields, issuer: issuer) }
        for name in [FieldName.keySetURL, .authorities] where fields.names.contains(name) {
            throw fields.mistake(
                .invalidArgument, name, "With jwks, nothing is fetched. Leave one of the two out.")
        }
        let keys = try JWTKey.all(in: set, of: issuer, isGiven: true)
        var json = JSONWriter()
        JWTKey.write(keys, to: &json)
        guard json.bytes.count <= Limits.keySetBytes else {
            throw fields.mistake(
                .invalidArgument, .keySet,
                "Has at most \(Limits.keySetBytes) bytes. Leave out the keys that no longer sign.")
        }
        return .given(keys)
    }

    private static func fetchedKeys(_ fields: Fields, issuer: Bytes) throws(Problem) -> Keys {
        let demand = "an https:// URL (on loopback also http://) without a user name"
        guard fields.names.contains(.keySetURL) else {
            guard KeyAddress(String(decoding: issuer, as: UTF8.self)) != nil,
                !issuer.contains(UInt8(ascii: "?"))
            else {
                throw fields.mistake(
                    .invalidArgument, .issuer,
                    "OpenID discovery needs \(demand), query or fragment. For another issuer, "
                        + "give jwks_url or jwks.")
            }
            return .fetched(url: nil, authorities: try authorities(fields))
        }
        let url = String(decoding: try text(.keySetURL, fields), as: UTF8.self)
        guard KeyAddress(url) != nil else {
            throw fields.mistake(.invalidArgument, .keySetURL, "Must be \(demand) or fragment.")
        }
        return .fetched(url: url, authorities: try authorities(fields))
    }

    /// Reads `ca_pem`. Refuses a private key, which would reach all stores and backups.
    private static func authorities(_ fields: Fields) throws(Problem) -> Bytes? {
        guard let pem = try fields.bytes(.authorities) else { return nil }
        func has(_ mark: String) -> Bool {
            pem.indices.contains { pem[$0...].starts(with: mark.utf8) }
        }
        guard pem.count <= Limits.authoritiesBytes, has("-----BEGIN CERTIFICATE-----"),
            !has("PRIVATE KEY-----")
        else {
            throw fields.mistake(
                .invalidArgument, .authorities,
                "Must be the text of a PEM file with certificates and without a private key, of "
                    + "at most \(Limits.authoritiesBytes) bytes.")
        }
        return pem
    }

    /// - Parameter isWhole: false for a subject, which learns nothing of the configuration.
    func write(to json: inout JSONWriter, isWhole: Bool) {
        json.beginObject()
        defer { json.endObject() }
        json.member("issuer", issuer)
        guard isWhole else { return }
        json.member("audience", audience)
        if let audienceClaim { json.member("audience_claim", audienceClaim) }
        if claims.isEmpty {
            json.member("any_subject", true)
        } else {
            json.name("claims")
            claimsObject.withUnsafeBytes { json.embed($0) }
        }
        switch keys {
        case .given(let keys):
            json.name("jwks")
            JWTKey.write(keys, to: &json)
        case .fetched(let url, let authorities):
            if let url { json.member("jwks_url", url) }
            if let authorities { json.member("ca_pem", authorities) }
        }
    }

    /// The claims as a JSON object, built here because `JSONWriter` takes only constants as names.
    private var claimsObject: Bytes {
        func quoted(_ text: Bytes) -> Bytes {
            var json = JSONWriter()
            json.string(text)
            return json.bytes
        }
        let members: [Bytes] = claims.map { quoted($0.name) + Bytes(":".utf8) + quoted($0.text) }
        return Bytes("{".utf8) + Bytes(members.joined(separator: ",".utf8)) + Bytes("}".utf8)
    }
}
