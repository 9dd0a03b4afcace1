/// The messages about tokens in the format that is sent between stores. See `access.proto`.
package import Base
internal import Replication

extension AccessMessage {
    package func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch self {
            case .report(let sentAt, let held, let confirmed):
                bytes.appendMessage(1) { bytes in
                    bytes.appendField(1, varint: sentAt.nanoseconds)
                    bytes.appendField(2, varint: held)
                    bytes.appendField(3, varint: confirmed)
                }
            case .reply(let sentAt, let revision, let changes):
                bytes.appendMessage(2) { bytes in
                    bytes.appendField(1, varint: sentAt.nanoseconds)
                    bytes.appendField(2, varint: revision)
                    for step in changes { bytes.appendField(4, bytes: step.encoded) }
                }
            case .nudge: bytes.appendMessage(3) { _ in }
            case .offer(let whole): bytes.appendField(4, bytes: whole.encoded)
            case .ask(let number, let request):
                bytes.appendField(7, varint: number)
                bytes.appendMessage(5, request.appendFields)
            case .answer(let number, let answer):
                bytes.appendField(7, varint: number)
                bytes.appendMessage(6, answer.appendFields)
            case .unconfirmed(let number, let revision, let answer):
                bytes.appendField(7, varint: number)
                bytes.appendField(10, varint: revision)
                bytes.appendMessage(8, answer.appendFields)
            case .confirm(let number, let revision):
                bytes.appendField(7, varint: number)
                bytes.appendField(9, optionalVarint: revision)
            }
        }
    }

    package init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (number, revision, message) = (0 as UInt64, 0 as UInt64, nil as AccessMessage?)
        while let field = try reader.next() {
            switch field.number {
            case 1, 2:
                message = try Self.exchange(reader.message(field), isReply: field.number == 2)
            case 3:
                try reader.skip(field)
                message = .nudge
            case 4: message = .offer(try TokenTable.Changes(reading: reader.message(field)))
            case 5: message = .ask(number: 0, try TokenRequest(reading: reader.message(field)))
            case 6: message = .answer(number: 0, try TokenAnswer(reading: reader.message(field)))
            case 7: number = try reader.varint(field)
            case 8:
                message = .unconfirmed(
                    number: 0, revision: 0, try TokenAnswer(reading: reader.message(field)))
            case 9: message = .confirm(number: 0, revision: try reader.varint(field))
            case 10: revision = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        switch message {
        case nil: throw DecodeError(expected: "a message about tokens", offset: reader.end)
        case .ask(_, let request): self = .ask(number: number, request)
        case .answer(_, let answer): self = .answer(number: number, answer)
        case .unconfirmed(_, _, let answer):
            self = .unconfirmed(number: number, revision: revision, answer)
        case .confirm(_, let revision): self = .confirm(number: number, revision: revision)
        case let other?: self = other
        }
    }

    private static func exchange(
        _ reader: WireReader, isReply: Bool
    ) throws(DecodeError) -> AccessMessage {
        var reader = reader
        var (sentAt, revision, confirmed) = (Instant.origin, 0 as UInt64, 0 as UInt64)
        var changes: [TokenTable.Changes] = []
        while let field = try reader.next() {
            switch field.number {
            case 1: sentAt = Instant(nanoseconds: try reader.varint(field))
            case 2: revision = try reader.varint(field)
            case 3: confirmed = try reader.varint(field)
            case 4: changes.append(try TokenTable.Changes(reading: reader.message(field)))
            default: try reader.skip(field)
            }
        }
        return isReply
            ? .reply(sentAt: sentAt, revision: revision, changes)
            : .report(sentAt: sentAt, held: revision, confirmed: confirmed)
    }
}

extension TokenRequest {
    fileprivate func appendFields(to bytes: inout Bytes) {
        bytes.appendField(1, bytes: Bytes(change.name.utf8))
        switch change.action {
        case .put(let terms, let timeToLive, let mustBeNew):
            bytes.appendMessage(2, terms.appendFields)
            bytes.appendField(3, optionalVarint: timeToLive)
            bytes.appendField(4, bool: mustBeNew)
        case .rotate: bytes.appendField(5, bool: true)
        case .revoke: bytes.appendField(6, bool: true)
        case .refreshKeys: bytes.appendField(11, bool: true)
        }
        bytes.appendField(7, bytes: change.digest?.bytes ?? [])
        bytes.appendField(8, bool: change.replacesSecret)
        bytes.appendField(9, bytes: caller?.bytes ?? [])
        bytes.appendMessage(10, peerSecret.appendFields)
        bytes.appendField(12, optionalVarint: signedInAs)
        bytes.appendField(13, bool: change.isRestored && change.needsSignIn)
        bytes.appendField(14, bool: change.isForSignature)
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var change = TokenChange(.rotate, of: "")
        var (terms, action) = (nil as TokenTerms?, nil as TokenChange.Action?)
        var (timeToLive, mustBeNew) = (nil as UInt64?, false)
        var (caller, secret) = (nil as SecretDigest?, nil as PeerSecret?)
        var signedInAs: UInt64?
        while let field = try reader.next() {
            switch field.number {
            case 1: change.name = try reader.text(field)
            case 2: terms = try TokenTerms(reading: reader.message(field))
            case 3: timeToLive = try reader.varint(field)
            case 4: mustBeNew = try reader.bool(field)
            case 5: if try reader.bool(field) { action = .rotate }
            case 6: if try reader.bool(field) { action = .revoke }
            case 7: change.digest = try reader.digest(field)
            case 8: change.replacesSecret = try reader.bool(field)
            case 9: caller = try reader.digest(field)
            case 10: secret = try PeerSecret(reading: reader.message(field))
            case 11: if try reader.bool(field) { action = .refreshKeys }
            case 12: signedInAs = try reader.varint(field)
            case 13: change.isRestored = try reader.bool(field)
            case 14: change.isForSignature = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        if let terms { action = .put(terms, timeToLive: timeToLive, mustBeNew: mustBeNew) }
        // A token without a name or a proof could be stored, but not read again.
        guard let action, let secret, !change.name.isEmpty,
            action == .revoke || action == .refreshKeys
                || Token.hasOneProof(name: change.name, change.digest, terms?.jwt)
        else { throw DecodeError(expected: "a complete change of a token", offset: reader.end) }
        change.action = action
        self.init(change, caller: caller, peerSecret: secret)
        self.signedInAs = signedInAs
    }
}

extension TokenAnswer {
    fileprivate func appendFields(to bytes: inout Bytes) {
        switch self {
        case .done(let token, let isNew, let pending):
            if let token { bytes.appendMessage(1, token.appendFields) }
            bytes.appendField(2, bool: isNew)
            bytes.appendField(3, packed: pending.map { UInt64($0.number) })
        case .refused(let refusal, let store):
            bytes.appendField(3, packed: store.map { [UInt64($0.number)] } ?? [])
            bytes.appendField(4, optionalVarint: refusal.rawValue)
        case .fetchFailed(let reason): bytes.appendMessage(5) { $0 += reason.utf8 }
        }
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (token, isNew, refusal) = (nil as Token?, false, nil as Refusal?)
        var numbers: [UInt64] = []
        while let field = try reader.next() {
            switch field.number {
            case 1: token = try Token.read(reader.message(field))
            case 2: isNew = try reader.bool(field)
            case 3: try reader.numbers(field, into: &numbers)
            case 4: refusal = Refusal(rawValue: try reader.varint(field)) ?? .unknown
            case 5:
                self = .fetchFailed(try reader.text(field))
                return
            default: try reader.skip(field)
            }
        }
        let stores = numbers.map { StoreID(UInt32(clamping: $0)) }
        self =
            refusal.map { .refused($0, stores.first) }
            ?? .done(token, isNew: isNew, pending: stores)
    }
}
