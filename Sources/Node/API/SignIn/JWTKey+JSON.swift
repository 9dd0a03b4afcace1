/// The JSON forms of keys (RFC 7517, RFC 7518 §6, RFC 8037) and of claims.
internal import Base
package import JSONBytes
package import TokenRules

extension JWTKey {
    /// The usable keys of a set: sorted, distinct, and at least one. Others are skipped (RFC 7517
    /// §5), but a private key that an admin has given is refused. No error quotes the set.
    package static func all(in set: JSONValue, isGiven: Bool) throws(Problem) -> [JWTKey] {
        // The error about a repeated member would quote it.
        guard case .list(let entries)? = (try? JWTClaim(set))?["keys"] else {
            throw Problem(
                .invalidArgument,
                "A key set must be an object with the list \"keys\", and must not repeat a member.")
        }
        let publicEntries = entries.filter { $0["d"] == nil && $0["k"] == nil }
        guard !isGiven || publicEntries.count == entries.count else {
            throw Problem(
                .invalidArgument,
                "The key set contains a private or secret key. Give only public keys.")
        }
        let keys = Set(publicEntries.compactMap { JWTKey(entry: $0) }).sorted()
        guard !keys.isEmpty else {
            throw Problem(
                .invalidArgument,
                "The key set has no usable key. It needs a public key for signatures: "
                    + "\(usableKinds).")
        }
        return keys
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

    private init?(entry: JWTClaim) {
        let kind = Kind.allCases.first { kind in
            entry["kty"] == JWTClaim(text: kind.type)
                && kind.curve.map { entry["crv"] == JWTClaim(text: $0.name) } ?? true
        }
        guard let kind, entry["use"] == nil || entry["use"] == JWTClaim(text: "sig"),
            entry["key_ops"]?.texts.contains(Bytes("verify".utf8)) ?? true
        else { return nil }
        self.init(id: entry["kid"]?.text ?? [], kind: kind, material: [])
        if let name = entry["alg"] {
            algorithm = name.text.flatMap { JWTAlgorithm(name: $0) }
            guard algorithm?.keyKind == kind else { return nil }
        }
        guard let size = kind.curve?.byteCount else {
            (material, exponent) = (entry.number("n") ?? [], entry.number("e") ?? [])
            guard hasUsableNumbers else { return nil }
            return
        }
        if kind == .ed25519 {
            guard let x = entry.decoded("x"), x.count == size else { return nil }
            material = x
            return
        }
        for name in ["x", "y"] {
            guard let number = entry.number(name), 1...size ~= number.count else { return nil }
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

    fileprivate func decoded(_ name: String) -> Bytes? {
        // A key with invalid base64 is skipped.
        self[name]?.text.flatMap { try? Base64.decode($0) }
    }

    /// A big-endian number without leading zeros, which some issuers add and others leave out.
    fileprivate func number(_ name: String) -> Bytes? {
        decoded(name).map { Bytes($0.drop { $0 == 0 }) }
    }
}
