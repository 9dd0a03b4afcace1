/// `Idempotency-Key`: the name of a request that takes effect once, however often it is sent.
///
/// The rules are those of the IETF draft (draft-ietf-httpapi-idempotency-key-header): a repeated
/// request gets the first response, whether that was a success or an error, and the same key with
/// another request is 422. A request that was refused before it was carried out, such as with 503,
/// leaves no record and is tried again.
package import Base
internal import Commands
internal import JSONPatches
internal import Replication
internal import Transactions

extension Request {
    /// The client's name for the request; nil if it gave none. The draft wants a String of RFC
    /// 8941, and most clients leave out its quotes: both mean the same name.
    fileprivate func idempotencyKey() throws(Problem) -> Bytes? {
        guard let field = headers.idempotencyKey else { return nil }
        let isQuoted = field.first == UInt8(ascii: "\"")
        let name = isQuoted ? try Self.content(ofString: field) : field
        let characters: ClosedRange<UInt8> = (isQuoted ? 0x20 : 0x21)...0x7E
        guard (1...Limits.idempotencyKeyBytes).contains(name.count),
            name.allSatisfy(characters.contains)
        else {
            throw .mistake(
                .invalidArgument, at: HeaderName.idempotencyKey.rawValue,
                "Must be 1 to \(Limits.idempotencyKeyBytes) letters, digits and signs of ASCII, "
                    + "such as a UUID. Spaces need quotes around the key.")
        }
        return name
    }

    /// The text between the quotes of a String (RFC 8941 §3.3.3). Stored names contain their
    /// escapes, so these are kept. Parameters are refused, because they would be part of the name.
    private static func content(ofString field: Bytes) throws(Problem) -> Bytes {
        var end = 1
        while end < field.count, field[end] != UInt8(ascii: "\"") {
            end += field[end] == UInt8(ascii: "\\") ? 2 : 1
        }
        guard end == field.count - 1 else {
            throw .mistake(
                .invalidArgument, at: HeaderName.idempotencyKey.rawValue,
                end < field.count
                    ? "Has text after its closing quote. Send the key without parameters."
                    : "Begins with a quote, but lacks the closing one. Add it, or omit both.")
        }
        return Bytes(field[1..<end])
    }

    /// The fingerprint of everything that decides what the request does. The timeout and the
    /// indentation of the response may differ when the request is repeated.
    fileprivate func fingerprint(as transaction: Transaction) -> Fingerprint {
        let question = target.firstIndex(of: UInt8(ascii: "?")) ?? target.endIndex
        // The capacity suffices for the method and the fingerprint of the body.
        var text = Bytes(capacity: target.count + 32)
        text += method.name.utf8
        text += target[..<question]
        let parameters = target[question...].dropFirst().split(separator: UInt8(ascii: "&"))
        for parameter in parameters {
            let name = parameter.prefix { $0 != UInt8(ascii: "=") }
            let isShown = [FieldName.timeout, .pretty].contains { name.elementsEqual($0.text.utf8) }
            if !isShown { text += [UInt8(ascii: "&")] + parameter }
        }
        for field in headers.fields where field.name == .ifMatch || field.name == .ifNoneMatch {
            text += Bytes("\n\(field.name.rawValue):".utf8) + field.value
        }
        // Frozen: the recorded outcomes of patches have the kind in their fingerprints.
        if method == .patch, case .patch(let write)? = transaction.then.first {
            text += "\npatch:\(write.patch.kind.rawValue)".utf8
        }
        let body = Fingerprint(of: body ?? [])
        text.append(0x0A)
        text.appendUInt64(body.high)
        text.appendUInt64(body.low)
        return Fingerprint(of: text)
    }
}

extension Route {
    /// Every write of versioned keys or settings except a batch accepts the key. The routes of the
    /// service ignore it.
    func refuseIdempotencyKey(_ method: Method) throws(Problem) {
        let reason: String
        switch kind {
        case .raw:
            reason =
                "The raw space does not store idempotency keys. "
                + "Leave it out; If-None-Match: * or If-Match make a retry safe."
        case .versioned where self == .batch:
            reason =
                "A batch is many transactions, so no single outcome could be recorded. Use "
                + "/v1/txn, which carries out all operations or none."
        case .versioned where method.isSafe || self == .outcome || self == .query, .tokens:
            reason = "This request can be repeated as it is. Leave it out."
        case .backup: reason = "Backups and restores store no idempotency keys. Leave it out."
        case .versioned, .watch, .service, .failpoints, .page: return
        }
        throw .mistake(.idempotencyUnsupported, at: HeaderName.idempotencyKey.rawValue, reason)
    }
}

extension CommandRequest {
    /// Lets the outcome be recorded, if the client has named the request.
    mutating func identify(by request: Request) throws(Problem) {
        guard let name = try request.idempotencyKey(),
            case .transaction(var transaction)? = commands.first
        else { return }
        transaction.identity = TransactionIdentity(
            anchor: transaction.anchor, name: name,
            fingerprint: request.fingerprint(as: transaction))
        transaction.fitEntriesIntoRecord()
        commands[0] = .transaction(transaction)
    }

    /// Notes the time and the cluster for the request's `txn_id`, unless a connected node would
    /// refuse such an id.
    /// - Returns: the problem if the request asks about an id of another cluster. History: (1) a
    ///   payment commits, (2) its backup is restored elsewhere, without the outcome, (3) the client
    ///   is told "not committed", and pays again.
    // Hot path: every request for keys, as far as the first conditions.
    package mutating func date(_ now: WallTime, in cluster: String) -> Problem? {
        guard let identity = transaction?.identity, case .versioned = answer.lane else {
            return nil
        }
        let own = cluster.clusterMark
        (answer.receivedAt, answer.cluster) = (now, own)
        guard let named = identity.subject?.cluster, named != 0, named != own else { return nil }
        return .ofAnotherCluster
    }
}

extension Problem {
    static let ofAnotherCluster = Problem(
        .outcomeExpired,
        "The request went to another cluster, or to this one before its recovery. Its outcome "
            + "is not known here; read its keys to find out.")
}

extension String {
    /// What stands for the id of a cluster in a `txn_id`.
    package var clusterMark: UInt32 { utf8.reduce(1 as UInt32) { $0 &* 31 &+ UInt32($1) } | 1 }
}

// MARK: Transaction ids

/// The id under which a client asks for the outcome, in URL-safe base64. Frozen.
///
///     anchor | name | [time of receipt | fingerprint | [cluster]] | checksum
///
/// The checksum keeps a mistyped id from writing a record. An id that a client has kept
/// from an early release lacks the parts in brackets.
extension TransactionIdentity {
    var id: Bytes {
        var record = Bytes()
        record.appendPrefixed(anchor.bytes)
        record.appendPrefixed(name)
        if let subject {
            record.appendUInt64(subject.receivedAt.milliseconds)
            record.appendUInt64(subject.fingerprint.high)
            record.appendUInt64(subject.fingerprint.low)
            if subject.cluster != 0 { record.appendUInt64(UInt64(subject.cluster)) }
        }
        record.appendUInt64(Fingerprint(of: record).low)
        return Base64.encodeForURL(record)
    }

    /// The question about this request, or the question itself.
    func question(receivedAt: WallTime?, cluster: UInt32) -> TransactionIdentity {
        guard let fingerprint else { return self }
        var subject = receivedAt.map { Subject(fingerprint: fingerprint, receivedAt: $0) }
        subject?.cluster = cluster
        return TransactionIdentity(anchor: anchor, name: name, subject: subject)
    }

    init(id: ArraySlice<UInt8>) throws(Problem) {
        do throws(DecodeError) {
            var cursor = ByteCursor(
                try Base64.decode(try PercentCoding.decode(id, plusIsSpace: false)))
            let anchor = Key(try cursor.readPrefixed("a key"))
            let name = try cursor.readPrefixed("an Idempotency-Key")
            var subject: Subject?
            if cursor.remaining > MemoryLayout<UInt64>.size {
                let receivedAt = WallTime(milliseconds: try cursor.readUInt64())
                let fingerprint = Fingerprint(
                    high: try cursor.readUInt64(), low: try cursor.readUInt64())
                subject = Subject(fingerprint: fingerprint, receivedAt: receivedAt)
            }
            if cursor.remaining > MemoryLayout<UInt64>.size {
                subject?.cluster = UInt32(truncatingIfNeeded: try cursor.readUInt64())
            }
            let checked = Bytes(cursor.bytes[..<cursor.offset])
            guard try cursor.readUInt64() == Fingerprint(of: checked).low,
                anchor.bytes.count <= Limits.keyBytes,
                (1...Limits.idempotencyKeyBytes + Limits.outcomeOwnerBytes).contains(name.count),
                subject.map({ $0.receivedAt <= Timestamp.newest.wall }) ?? true
            else { throw DecodeError(expected: "the checksum", offset: cursor.offset) }
            try cursor.expectEnd()
            self.init(anchor: anchor, name: name, subject: subject)
        } catch {
            throw .mistake(
                .invalidArgument, at: "txn_id",
                id.contains(UInt8(ascii: "/"))
                    ? "Only /commit, /rollback or /keepalive may follow a txn_id."
                    : "Must be a txn_id from POST /v1/txns, or from a response with "
                        + "outcome_unknown.")
        }
    }
}
