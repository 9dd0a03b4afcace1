/// The parts of a stored token that belong to sign-in. See `access.proto`.
internal import Base
internal import Replication

extension JWTRule {
    func appendFields(to bytes: inout Bytes) {
        bytes.appendField(1, bytes: issuer)
        bytes.appendField(2, bytes: audience)
        for condition in claims {
            bytes.appendMessage(3) { bytes in
                bytes.appendField(1, bytes: condition.name)
                bytes.appendField(2, bytes: condition.text)
            }
        }
        switch keys {
        case .fetched(let url, let authorities):
            bytes.appendField(4, bytes: Bytes((url ?? "").utf8))
            bytes.appendField(5, bytes: authorities ?? [])
        case .given(let keys):
            for key in keys { bytes.appendMessage(6, key.appendFields) }
        }
        bytes.appendField(7, bytes: audienceClaim ?? [])
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> JWTRule {
        var reader = reader
        var (issuer, audience, audienceClaim) = (Bytes(), Bytes(), nil as Bytes?)
        var (url, authorities) = (nil as String?, nil as Bytes?)
        var (claims, given): ([Condition], [JWTKey]) = ([], [])
        while let field = try reader.next() {
            switch field.number {
            case 1: issuer = try reader.copied(field)
            case 2: audience = try reader.copied(field)
            case 3: claims.append(try condition(reader.message(field)))
            case 4: url = try reader.text(field)
            case 5: authorities = try reader.copied(field)
            case 6: given.append(try JWTKey.read(reader.message(field)))
            case 7: audienceClaim = try reader.copied(field)
            default: try reader.skip(field)
            }
        }
        guard !issuer.isEmpty, !audience.isEmpty else {
            throw DecodeError(expected: "an issuer and an audience", offset: reader.end)
        }
        return JWTRule(
            issuer: issuer, audience: audience, audienceClaim: audienceClaim, claims: claims,
            keys: given.isEmpty ? .fetched(url: url, authorities: authorities) : .given(given))
    }

    private static func condition(_ reader: WireReader) throws(DecodeError) -> Condition {
        var reader = reader
        var condition = Condition(name: [], text: [])
        while let field = try reader.next() {
            switch field.number {
            case 1: condition.name = try reader.copied(field)
            case 2: condition.text = try reader.copied(field)
            default: try reader.skip(field)
            }
        }
        return condition
    }
}

extension JWTKey {
    func appendFields(to bytes: inout Bytes) {
        bytes.appendField(1, bytes: id)
        bytes.appendField(2, varint: kind.rawValue)
        bytes.appendField(3, bytes: Bytes((algorithm?.rawValue ?? "").utf8))
        bytes.appendField(4, bytes: material)
        bytes.appendField(5, bytes: exponent)
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> JWTKey {
        var reader = reader
        var (id, material, exponent) = (Bytes(), Bytes(), Bytes())
        var (kind, name) = (nil as Kind?, "")
        while let field = try reader.next() {
            switch field.number {
            case 1: id = try reader.copied(field)
            case 2: kind = Kind(rawValue: try reader.varint(field))
            case 3: name = try reader.text(field)
            case 4: material = try reader.copied(field)
            case 5: exponent = try reader.copied(field)
            default: try reader.skip(field)
            }
        }
        let algorithm = JWTAlgorithm(rawValue: name)
        guard let kind, name.isEmpty || algorithm != nil else {
            throw DecodeError(expected: "a key of a known kind and algorithm", offset: reader.end)
        }
        return JWTKey(
            id: id, kind: kind, algorithm: algorithm, material: material, exponent: exponent)
    }
}
