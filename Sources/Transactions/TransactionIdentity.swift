/// The identity of a request that takes effect at most once, however often it arrives.
///
/// The client names its request with an `Idempotency-Key`. The outcome of the transaction is
/// recorded in the same log entry as its data, so either both exist or neither does. A repeated
/// request finds the record before it does anything else, and gets the recorded outcome.
///
/// The record belongs to the first key that the text of the request names. History that another
/// place would allow: (1) a request compares `a` and puts `b`; the leader commits it, and the
/// response is lost; (2) the client repeats it, and now `a` is different, so the other branch puts
/// `c`; (3) a record that belonged to the first written key would be looked for at `c`, and the
/// request would take effect twice.
///
/// Failed conditions and conflicts are recorded like successes. History: (1) a request gets 412,
/// and its client chooses another way; (2) a delayed copy of the request arrives, and now the
/// condition holds: an operation that was reported as failed takes effect.
package import Base

package struct TransactionIdentity: Hashable, Sendable {
    /// The region of this key has the record.
    package var anchor: Key
    /// The client's `Idempotency-Key`.
    package var name: Bytes
    /// Identifies the request, so that another one with its name is refused. nil for a question
    /// about the outcome. If there is no record yet, the question writes one, after which the
    /// request is refused. History that this prevents: (1) a request is delayed; (2) its client
    /// asks for the outcome, hears that nothing was committed, and begins anew; (3) the delayed
    /// request arrives and takes effect too.
    package var fingerprint: Fingerprint?

    package init(anchor: Key, name: Bytes, fingerprint: Fingerprint? = nil) {
        self.anchor = anchor
        self.name = name
        self.fingerprint = fingerprint
    }
}

extension Transaction {
    /// Whether it only asks for the outcome of an earlier request.
    package var isQuestion: Bool { identity != nil && identity?.fingerprint == nil }

    /// The first key that the transaction names, whichever branch is carried out.
    package var anchor: Key {
        // The settings belong to region 1, which always has the highest key.
        if case .configure? = then.first {
            return Key(Bytes(repeating: 0xFF, count: Limits.keyBytes))
        }
        let footprint = footprint
        return footprint.keys.first ?? footprint.ranges.first?.start ?? .least
    }
}

/// The stored keys of recorded outcomes.
///
///     o | first key in groups | name in groups | inverted timestamp, 8 bytes big-endian
///
/// Groups and timestamp are those of `VersionedSpace`. The timestamp keeps two records of one name
/// apart. History: (1) a round finds that a record is a day old; (2) the name is used again, and
/// its new outcome is recorded; (3) the round deletes what it has found. Frozen.
///
/// Clients cannot reach these keys. A program that does not know them keeps them in its log, its
/// snapshots and its compactions.
package enum OutcomeSpace {
    package static let prefix: UInt8 = 0x6F

    package static let all = KeyRange(start: Key([prefix]), end: Key([prefix + 1]))

    /// What all records of a name share.
    package static func prefix(of identity: TransactionIdentity) -> Key {
        var stored: Bytes = [prefix]
        VersionedSpace.append(identity.anchor.bytes, to: &stored)
        VersionedSpace.append(identity.name, to: &stored)
        return Key(stored)
    }

    package static func key(_ identity: TransactionIdentity, at version: Timestamp) -> Key {
        VersionedSpace.key(prefix(of: identity).bytes, at: version)
    }

    /// When the outcome was recorded.
    package static func version(
        of stored: UnsafeRawBufferPointer
    ) throws(DecodeError) -> Timestamp {
        try VersionedSpace.parts(of: stored).version
    }
}
