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
/// If that is not the least key of the request, a second record at the least key, the alias, marks
/// the name as taken. History that this prevents: (1) a transfer names `bob` and `ada`, and its
/// response is lost; (2) the client builds it again from a hash table, now with `ada` first; (3)
/// `ada` has no record, and the transfer takes effect twice. The outcome itself stays at the first
/// key, where every release has stored it.
///
/// Failed conditions and conflicts are recorded like successes. History: (1) a request gets 412,
/// and its client chooses another way; (2) a delayed copy of the request arrives, and now the
/// condition holds: an operation that was reported as failed takes effect.
package import Base

package struct TransactionIdentity: Hashable, Sendable {
    /// The request that a question concerns.
    package struct Subject: Hashable, Sendable {
        package var fingerprint: Fingerprint
        package var receivedAt: WallTime
        /// Names the cluster in a `txn_id`; 0 if that does not. Only the gateway compares it.
        package var cluster: UInt32 = 0

        package init(fingerprint: Fingerprint, receivedAt: WallTime) {
            self.fingerprint = fingerprint
            self.receivedAt = receivedAt
        }

        /// Until this time a missing record proves that the request has not committed. History
        /// that the limit prevents: (1) a payment commits, (2) a day later its record is deleted,
        /// (3) a question finds no record and reports "not committed", (4) the client pays again.
        package var horizon: WallTime {
            receivedAt.adding(seconds: Limits.outcomeKeptSeconds - Limits.outcomeClockSeconds)
        }
    }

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
    /// Set for a question, unless its id is of the earlier form, which has only anchor and name.
    package var subject: Subject?
    /// Identifies the body of the commit of an open transaction, whose fingerprint covers only its
    /// id.
    package var body: Fingerprint?

    package init(
        anchor: Key, name: Bytes, fingerprint: Fingerprint? = nil, subject: Subject? = nil
    ) {
        self.subject = subject
        self.anchor = anchor
        self.name = name
        self.fingerprint = fingerprint
    }
}

extension Transaction {
    /// Whether it has an `identity`. A comparison with nil would copy that.
    @inline(__always)
    package var isNamed: Bool { if case .none = identity { false } else { true } }

    /// Whether it only asks for the outcome of an earlier request.
    package var isQuestion: Bool { isNamed && identity?.fingerprint == nil }

    /// The first key that the transaction names, whichever branch is carried out.
    package var anchor: Key {
        if case .configure? = then.first { return SettingsOutcomes.anchor }
        let footprint = footprint
        // The footprint lacks empty ranges, which belong to the region of their start.
        let first = footprint.keys.first ?? footprint.ranges.first?.start ?? extent?.start ?? .least
        // Region 1 has the outcomes at the highest key, even if it lacks that key.
        return first == SettingsOutcomes.anchor ? Key(Bytes(first.bytes.dropLast())) : first
    }

    /// The identity at the least key; nil unless that differs from the anchor.
    package var alias: TransactionIdentity? {
        guard var identity, !identity.isOpen, let least = leastKey, least != identity.anchor,
            least != SettingsOutcomes.anchor
        else { return nil }
        identity.anchor = least
        return identity
    }

    /// The prefixes of the request's records, which it holds until its outcome is recorded.
    package var names: [Key] {
        guard let identity else { return [] }
        return [OutcomeSpace.prefix(of: identity)]
            + (alias.map { [OutcomeSpace.prefix(of: $0)] } ?? [])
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
        Key(start(prefix, identity.anchor, identity.name))
    }

    package static func key(_ identity: TransactionIdentity, at version: Timestamp) -> Key {
        VersionedSpace.key(start(prefix, identity.anchor, identity.name), at: version)
    }

    /// Everything before the timestamp. Locks have the same form with another first byte.
    static func start(_ first: UInt8, _ anchor: Key, _ name: Bytes) -> Bytes {
        let count = VersionedSpace.storedCount
        var stored = Bytes(capacity: count(anchor.bytes) + count(name))
        stored.append(first)
        VersionedSpace.append(anchor.bytes, to: &stored)
        VersionedSpace.append(name, to: &stored)
        return stored
    }

    /// When the outcome was recorded.
    package static func version(
        of stored: UnsafeRawBufferPointer
    ) throws(DecodeError) -> Timestamp {
        try VersionedSpace.parts(of: stored).version
    }
}
