/// The public keys of an issuer, and their JSON form (RFC 7517, RFC 7518 §6, RFC 8037).
package import Base
package import JSONBytes

package enum JWTAlgorithm: String, CaseIterable, Sendable {
    case rs256 = "RS256"
    case rs384 = "RS384"
    case rs512 = "RS512"
    case ps256 = "PS256"
    case es256 = "ES256"
    case es384 = "ES384"
    case edDSA = "EdDSA"

    package init?(name: Bytes) { self.init(rawValue: String(decoding: name, as: UTF8.self)) }

    package var keyKind: JWTKey.Kind {
        switch self {
        case .rs256, .rs384, .rs512, .ps256: .rsa
        case .es256: .p256
        case .es384: .p384
        case .edDSA: .ed25519
        }
    }
}

package struct JWTKey: Hashable, Comparable, Sendable {
    /// Frozen: the numbers are stored.
    package enum Kind: UInt64, CaseIterable, Sendable {
        case rsa = 1
        case p256, p384, ed25519
    }

    /// RFC 7518 §3.3 demands the minimum. The maximum bounds the time of a verification.
    static let modulusBits = 2_048...8_192
    /// A verification takes longer with each bit of the exponent, which is nearly always 65,537.
    static let exponentBits = 2...32
    package static let usableKinds =
        "RSA with \(modulusBits.lowerBound) to \(modulusBits.upperBound) bits, P-256, P-384 or "
        + "Ed25519"

    /// The `kid`; empty if the key has none.
    package var id: Bytes
    package var kind: Kind
    /// The only algorithm that the key is for; nil allows all of its kind.
    package var algorithm: JWTAlgorithm?
    /// The modulus without leading zeros, or the coordinates at their full size.
    package var material: Bytes
    /// Empty unless the kind is RSA.
    package var exponent: Bytes

    package init(
        id: Bytes, kind: Kind, algorithm: JWTAlgorithm? = nil, material: Bytes, exponent: Bytes = []
    ) {
        self.id = id
        self.kind = kind
        self.algorithm = algorithm
        self.material = material
        self.exponent = exponent
    }

    /// False for an RSA key that is weak, slow or invalid.
    package var hasUsableNumbers: Bool {
        func isOdd(_ number: Bytes, bits: ClosedRange<Int>) -> Bool {
            guard let last = number.last, last & 1 == 1 else { return false }
            return bits.contains(8 * number.count - number[0].leadingZeroBitCount)
        }
        return kind != .rsa
            || isOdd(material, bits: Self.modulusBits) && isOdd(exponent, bits: Self.exponentBits)
    }

    package func allows(_ wanted: JWTAlgorithm) -> Bool {
        kind == wanted.keyKind && (algorithm == nil || algorithm == wanted)
    }

    /// Whether both belong to one private key. Two sets may list it with different ids.
    package func hasSameSigner(as other: JWTKey) -> Bool {
        kind == other.kind && material == other.material && exponent == other.exponent
    }

    package static func < (a: JWTKey, b: JWTKey) -> Bool {
        if a.id != b.id { return a.id.lexicographicallyPrecedes(b.id) }
        if a.kind != b.kind { return a.kind.rawValue < b.kind.rawValue }
        if a.material != b.material { return a.material.lexicographicallyPrecedes(b.material) }
        if a.exponent != b.exponent { return a.exponent.lexicographicallyPrecedes(b.exponent) }
        return (a.algorithm?.rawValue ?? "") < (b.algorithm?.rawValue ?? "")
    }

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
    fileprivate func decoded(_ name: String) -> Bytes? {
        // A key with invalid base64 is skipped.
        self[name]?.text.flatMap { try? Base64.decode($0) }
    }

    /// A big-endian number without leading zeros, which some issuers add and others leave out.
    fileprivate func number(_ name: String) -> Bytes? {
        decoded(name).map { Bytes($0.drop { $0 == 0 }) }
    }
}
