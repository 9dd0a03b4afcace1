/// The fields of a transaction, which copies share until one of them changes.
internal import Base

extension Transaction {
    struct Fields: Hashable, Sendable {
        var comparisons: [Comparison]
        var then: [Operation]
        var otherwise: [Operation]
        var asOf: AsOf
        var use: VersionUse.Kind
        @Rare var readSet: ReadSet?
        @Rare var identity: TransactionIdentity?
        var hold: KeyHold?
        var needsTimestamp = false
        var isIssued = false
        var isJoint = false
    }

    package static func == (a: Self, b: Self) -> Bool { a.storage == b.storage }
    package func hash(into hasher: inout Hasher) { hasher.combine(storage) }

    package var comparisons: [Comparison] {
        get { storage[0].comparisons }
        _modify { yield &storage[0].comparisons }
    }

    package var then: [Operation] {
        get { storage[0].then }
        _modify {
            summary = nil
            yield &storage[0].then
        }
    }

    package var otherwise: [Operation] {
        get { storage[0].otherwise }
        _modify {
            summary = nil
            yield &storage[0].otherwise
        }
    }

    package var asOf: AsOf {
        get { storage[0].asOf }
        set { storage[0].asOf = newValue }
    }

    /// Decides how long the version in `asOf` stays readable.
    package var use: VersionUse.Kind {
        get { storage[0].use }
        set { storage[0].use = newValue }
    }

    /// Set for an optimistic transaction.
    package var readSet: ReadSet? {
        get { storage[0].readSet }
        set { storage[0].readSet = newValue }
    }

    /// Set for a request with an `Idempotency-Key`.
    package var identity: TransactionIdentity? {
        get { storage[0].identity }
        set { storage[0].identity = newValue }
    }

    /// Set by the coordinator of an open transaction.
    package var hold: KeyHold? {
        get { storage[0].hold }
        set { storage[0].hold = newValue }
    }

    /// Whether a leader has issued or accepted the version in `asOf` during this request, so that
    /// the read needs no timestamp of its own. Only coordinators set it.
    package var isIssued: Bool {
        get { storage[0].isIssued }
        set { storage[0].isIssued = newValue }
    }

    /// Whether its operations are independent writes of a batch (`BlockedWrites`). Only their
    /// gateway knows that.
    package var isJoint: Bool {
        get { storage[0].isJoint }
        set { storage[0].isJoint = newValue }
    }

    /// See `requireTimestamp`.
    package var needsTimestamp: Bool {
        get { storage[0].needsTimestamp }
        set { storage[0].needsTimestamp = newValue }
    }
}
