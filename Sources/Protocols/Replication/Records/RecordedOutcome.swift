/// The record of a request's outcome, in the same log entry as the data of its transaction. See
/// `records.proto` and `OutcomeSpace`.
package import Base
internal import Raw
package import Storage
package import Transactions

package enum RecordedOutcome {
    package enum Lookup: Hashable, Sendable {
        case found(TransactionOutcome)
        /// None was recorded, or it was old and has been deleted.
        case missing
        /// Only with `ReadTier.cached`.
        case notCached
    }

    package static func encode(
        _ outcome: TransactionOutcome, of identity: TransactionIdentity
    ) -> Bytes {
        var bytes = Bytes()
        var outcome = outcome
        if identity.isOpen {
            (outcome.results, outcome.conflicts) = ([], Array(outcome.conflicts.prefix(1)))
        }
        RecordVersion.append(to: &bytes)
        if let fingerprint = identity.fingerprint { bytes.appendField(2, tag: fingerprint) }
        TransactionOutcomeRecord.append(outcome, 3, to: &bytes)
        if let body = identity.body, outcome.isCommitted { bytes.appendField(4, tag: body) }
        return RawRecord.encode(bytes, expiresAt: nil)
    }

    /// The record of an alias. It has no fingerprint and no results, so that a resolver can write
    /// it. A repeated request never reads it, because it finds its outcome first.
    package static let taken = encode(
        TransactionOutcome(failure: .nameReused), of: TransactionIdentity(anchor: .least, name: []))

    /// What a request finds that has this identity.
    ///
    /// A record counts until a round has deleted it, however old it seems. History that this
    /// prevents: (1) a payment is recorded, and its response is lost; (2) all nodes restart, one of
    /// them with a clock that is years ahead, and it leads; (3) the client repeats the payment, the
    /// record seems to be too old, and the payment is carried out again. The cleanup follows such a
    /// jump only after `Limits.outcomeRoundPause`.
    package static func find(
        _ identity: TransactionIdentity, _ view: any EngineView, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        let prefix = OutcomeSpace.prefix(of: identity)
        var result = Result<Lookup, DecodeError>.success(.missing)
        let start = VersionGroup.firstKey(of: prefix)
        let ending = try view.scanGroup(from: start, tier: tier) { key, record in
            result = Result { () throws(DecodeError) -> Lookup in
                let written = try OutcomeSpace.version(of: key).wall
                return .found(try answer(to: identity, from: Bytes(record), writtenAt: written))
            }
            return .stop
        }
        if ending == .notCached { return .notCached }
        do {
            return try result.get()
        } catch {
            throw .corrupt("a recorded outcome: \(error)")
        }
    }

    private static func answer(
        to identity: TransactionIdentity, from record: Bytes, writtenAt: WallTime
    ) throws(DecodeError) -> TransactionOutcome {
        let plain = try RawRecord.value(of: record, at: WallTime(milliseconds: 0))
        var reader = WireReader(plain?.value ?? [])
        var version = RecordVersion(of: "a recorded outcome")
        var fingerprint: Fingerprint?
        var body: Fingerprint?
        var outcome = TransactionOutcome(version: .zero, results: [])
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: fingerprint = try reader.tag(field)
            case 3: outcome = try TransactionOutcomeRecord.read(reader.message(field))
            case 4: body = try reader.tag(field)
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
        let asked = identity.fingerprint ?? identity.subject?.fingerprint
        // A cancellation and an alias have no fingerprint. They refuse every request of the name.
        let isOther = fingerprint != nil && asked != nil && fingerprint != asked
        if let horizon = identity.subject?.horizon, writtenAt >= horizon,
            isOther || !outcome.isCommitted
        {
            // The name was used again, perhaps after the request's own record had been deleted.
            return TransactionOutcome(failure: .forgotten)
        }
        if isOther || body != nil && identity.body ?? body != body {
            return TransactionOutcome(failure: .nameReused)
        }
        outcome.isReplayed = identity.fingerprint != nil && fingerprint != nil
        return outcome
    }
}

extension RecordedOutcome {
    /// What the finish of a part stores under the name that it has locked. A secondary part locks a
    /// name only as an alias.
    package static func record(_ outcome: Bytes, storedBy part: LockID) -> Bytes {
        part.part == 0 ? outcome : taken
    }
}
