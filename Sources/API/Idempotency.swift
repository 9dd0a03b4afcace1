/// `Idempotency-Key`: the name of a request that takes effect once, however often it is sent.
///
/// The rules are those of the IETF draft (draft-ietf-httpapi-idempotency-key-header): a repeated
/// request gets the first response, whether that was a success or an error, and the same key with
/// another request is 422. A request that was refused before it was carried out, such as with 503,
/// leaves no record and is tried again.
internal import Base
internal import Regions
internal import Transactions

extension Request {
    /// The client's name for the request; nil if it gave none. The draft wants quotes around it,
    /// and most clients leave them out: both mean the same name.
    fileprivate func idempotencyKey() throws(Problem) -> Bytes? {
        guard var name = headers[.idempotencyKey] else { return nil }
        let quote = UInt8(ascii: "\"")
        if name.count > 2, name.first == quote, name.last == quote {
            name = Bytes(name.dropFirst().dropLast())
        }
        guard (1...Limits.idempotencyKeyBytes).contains(name.count),
            name.allSatisfy({ (0x21...0x7E).contains($0) })
        else {
            throw .mistake(
                .invalidArgument, at: HeaderName.idempotencyKey.rawValue,
                "Must be 1 to \(Limits.idempotencyKeyBytes) letters, digits and signs of ASCII, "
                    + "such as a UUID.")
        }
        return name
    }

    /// The fingerprint of everything that decides what the request does. The timeout and the
    /// indentation of the response may differ when the request is repeated.
    fileprivate var fingerprint: Fingerprint {
        let question = target.firstIndex(of: UInt8(ascii: "?")) ?? target.endIndex
        var text = Bytes(method.name.utf8) + target[..<question]
        let parameters = target[question...].dropFirst().split(separator: UInt8(ascii: "&"))
        for parameter in parameters {
            let name = parameter.prefix { $0 != UInt8(ascii: "=") }
            let isShown = [FieldName.timeout, .pretty].contains { name.elementsEqual($0.text.utf8) }
            if !isShown { text += [UInt8(ascii: "&")] + parameter }
        }
        for field in headers.fields where field.name == .ifMatch || field.name == .ifNoneMatch {
            text += Bytes("\n\(field.name.rawValue):".utf8) + field.value
        }
        let body = Fingerprint(of: body ?? [])
        text.append(0x0A)
        text.appendUInt64(body.high)
        text.appendUInt64(body.low)
        return Fingerprint(of: text)
    }
}

extension VersionedRoute {
    /// Every write except a batch accepts the key.
    func refuseIdempotencyKey(_ request: Request) throws(Problem) {
        guard request.headers[.idempotencyKey] != nil, request.method.isSafe || self == .batch
        else { return }
        throw .mistake(
            .idempotencyUnsupported, at: HeaderName.idempotencyKey.rawValue,
            self == .batch
                ? "A batch is many transactions, so no single outcome could be recorded. Use "
                    + "/v1/txn, which carries out all operations or none."
                : "This request can be repeated as it is. Leave it out.")
    }
}

extension RawRequest {
    /// Lets the outcome be recorded, if the client has named the request.
    mutating func identify(by request: Request) throws(Problem) {
        guard let name = try request.idempotencyKey(),
            case .transaction(var transaction)? = commands.first
        else { return }
        transaction.identity = TransactionIdentity(
            anchor: transaction.anchor, name: name, fingerprint: request.fingerprint)
        commands[0] = .transaction(transaction)
    }
}

// MARK: Transaction ids

/// The id under which a client asks for the outcome: the key whose region has the record, the
/// client's own name for the request, and a checksum, so that a mistyped id writes no record.
extension TransactionIdentity {
    var id: Bytes {
        var record = Bytes()
        record.appendPrefixed(anchor.bytes)
        record.appendPrefixed(name)
        record.appendUInt64(Fingerprint(of: record).low)
        return Base64.encodeForURL(record)
    }

    init(id: ArraySlice<UInt8>) throws(Problem) {
        do throws(DecodeError) {
            var cursor = ByteCursor(
                try Base64.decode(try PercentCoding.decode(id, plusIsSpace: false)))
            let anchor = Key(try cursor.readPrefixed("a key"))
            let name = try cursor.readPrefixed("an Idempotency-Key")
            let checked = Bytes(cursor.bytes[..<cursor.offset])
            guard try cursor.readUInt64() == Fingerprint(of: checked).low,
                anchor.bytes.count <= Limits.keyBytes,
                (1...Limits.idempotencyKeyBytes).contains(name.count)
            else { throw DecodeError(expected: "the checksum", offset: cursor.offset) }
            try cursor.expectEnd()
            self.init(anchor: anchor, name: name)
        } catch {
            throw .mistake(
                .invalidArgument, at: "txn_id",
                "Must be a txn_id as a response with outcome_unknown contains it.")
        }
    }
}
