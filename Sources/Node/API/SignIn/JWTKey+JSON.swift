/// The JSON forms of keys (RFC 7517, RFC 7518 §6, RFC 8037) and of claims.
package import Base
package import JSONBytes
package import TokenRules

extension JWTKey {
    /// The usable keys of a set, of which there is at least one. A private key that an admin has
    /// given is refused.
    package static func all(
        in set: JSONValue, of issuer: Bytes? = nil, isGiven: Bool
    ) throws(Problem) -> [JWTKey] {
        guard set.wordCount <= Limits.keySetBytes else {
            throw Problem(
                .invalidArgument,
                "The key set has more than \(Limits.keySetBytes) bytes. Leave out the keys that no "
                    + "longer sign.")
        }
        guard let set = JWKSet(set, of: issuer) else {
            throw Problem(.invalidArgument, "The key set \(JWKSet.demand).")
        }
        guard !isGiven || !set.hasPrivateKey else {
            throw Problem(
                .invalidArgument,
                "The key set contains a private or secret key. Give only public keys.")
        }
        if let lack = set.lack { throw Problem(.invalidArgument, "The key set \(lack).") }
        return set.keys
    }

    /// Writes `{"keys":[…]}`.
    package static func write(_ keys: [JWTKey], to json: inout JSONWriter) {
        json.beginObject()
        json.name("keys")
        json.beginArray()
        for key in keys { key.write(to: &json) }
        json.endArray()
        json.endObject()
    }

    private func write(to json: inout JSONWriter) {
        json.beginObject()
        json.member("kty", kind.type)
        if !id.isEmpty { json.member("kid", id) }
        if let algorithm { json.member("alg", algorithm.rawValue) }
        if let curve = kind.curve {
            let y = Bytes(material.dropFirst(curve.byteCount))
            json.member("crv", curve.name)
            json.member("x", Base64.encodeForURL(Bytes(material.prefix(curve.byteCount))))
            if !y.isEmpty { json.member("y", Base64.encodeForURL(y)) }
        } else {
            json.member("n", Base64.encodeForURL(material))
            json.member("e", Base64.encodeForURL(exponent))
        }
        json.endObject()
    }

    init(entry: JWTClaim) throws(JWKSet.Flaw) {
        guard entry.given("d") == nil, entry.given("k") == nil else { throw .secret }
        let kind = Kind.allCases.first { kind in
            entry["kty"] == JWTClaim(text: kind.type)
                && kind.curve.map { entry["crv"] == JWTClaim(text: $0.name) } ?? true
        }
        guard let kind else { throw .kind }
        guard entry.given("use").map({ $0 == JWTClaim(text: "sig") }) ?? true,
            entry.given("key_ops")?.texts.contains(Bytes("verify".utf8)) ?? true
        else { throw .use }
        self.init(id: entry["kid"]?.text ?? [], kind: kind, material: [])
        if let name = entry.given("alg") {
            algorithm = name.text.flatMap { JWTAlgorithm(name: $0) }
            guard algorithm?.keyKind == kind else { throw .algorithm }
        }
        guard let size = kind.curve?.byteCount else {
            (material, exponent) = (entry.number("n") ?? [], entry.number("e") ?? [])
            guard hasUsableNumbers else { throw .numbers }
            return
        }
        if kind == .ed25519 {
            guard let x = entry.decoded("x"), x.count == size else { throw .coordinates }
            material = x
            return
        }
        for name in ["x", "y"] {
            guard let number = entry.number(name), 1...size ~= number.count else {
                throw .coordinates
            }
            material += Bytes(repeating: 0, count: size - number.count) + number
        }
    }
}

extension JWTKey.Kind {
    fileprivate var type: String {
        switch self {
        case .rsa: "RSA"
        case .p256, .p384: "EC"
        case .ed25519: "OKP"
        }
    }

    /// The `crv`, and the size of one coordinate.
    fileprivate var curve: (name: String, byteCount: Int)? {
        switch self {
        case .rsa: nil
        case .p256: ("P-256", 32)
        case .p384: ("P-384", 48)
        case .ed25519: ("Ed25519", 32)
        }
    }
}

extension JWTClaim {
    /// Refuses a repeated member at any depth, because parsers disagree on which one counts.
    package init(_ value: JSONValue) throws(Problem) {
        switch value.kind {
        case .string: self = .text(value.text.map { Bytes($0) } ?? [])
        case .boolean: self.init(text: value.boolean == true ? "true" : "false")
        case .integer: self.init(text: value.signed?.description ?? "\(value.unsigned ?? 0)")
        case .fraction, .null: self = .other
        case .array:
            var elements: [JWTClaim] = []
            elements.reserveCapacity(value.count)
            try value.forEachElement { element throws(Problem) in
                elements.append(try JWTClaim(element))
            }
            self = .list(elements)
        case .object:
            var members: [Bytes: JWTClaim] = [:]
            try value.forEachMember { name, member throws(Problem) in
                guard members.updateValue(try JWTClaim(member), forKey: Bytes(name)) == nil else {
                    throw Problem(.invalidArgument, "the member \(Bytes(name).cited) occurs twice")
                }
            }
            self = .object(members)
        }
    }

    /// Some libraries write null for each member that a key lacks.
    fileprivate func given(_ name: String) -> JWTClaim? { self[name] == .other ? nil : self[name] }

    fileprivate func decoded(_ name: String) -> Bytes? {
        // A key with invalid base64 is skipped.
        self[name]?.text.flatMap { try? Base64.decode($0) }
    }

    /// A big-endian number without leading zeros, which some issuers add and others leave out.
    fileprivate func number(_ name: String) -> Bytes? {
        decoded(name).map { Bytes($0.drop { $0 == 0 }) }
    }
}

extension JSONValue {
    /// Like `read`, but an integer beyond 64 bits becomes a fraction, which no rule matches. An
    /// issuer may have one in a member that nothing uses.
    package static func read<Result>(
        ofIssuer document: Bytes, _ body: (JSONValue) throws(Problem) -> Result
    ) throws(Problem) -> Result {
        var (copy, copied, offset) = (Bytes(), 0, 0)
        while offset < document.count {
            let start = offset
            offset = document.withUnsafeBytes {
                "\"-0123456789".utf8.contains($0[start])
                    ? JSONScanner.token(at: start, of: $0).end : start + 1
            }
            guard isLongInteger(document[start..<offset]) else { continue }
            copy += document[copied..<offset] + ".0".utf8
            copied = offset
        }
        return try read(copy + document[copied...], body)
    }

    private static func isLongInteger(_ token: ArraySlice<UInt8>) -> Bool {
        guard token.count > 1, token.allSatisfy("-0123456789".utf8.contains) else { return false }
        let text = String(decoding: token, as: UTF8.self)
        return Int64(text) == nil && UInt64(text) == nil
    }
}
