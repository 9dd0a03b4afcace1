/// The commands on raw keys, and their outcomes.
///
/// The raw space has no versions: it stores only the newest value of a key, and one replicated
/// write changes it. Commands contain the keys of the user; `RawRules` adds the prefix of the
/// space. Nothing here depends on HTTP: `API` converts requests into commands and outcomes into
/// responses.
package import Base
package import Raft
package import Storage
package import Transactions

/// A precondition on the value that a key has when its write is ordered (RFC 9110 §13).
package enum RawCondition: Hashable, Sendable {
    case none
    /// `If-None-Match: *`
    case absent
    /// `If-Match: *`
    case present
    /// `If-Match: "…", …`
    case matchesAny([Fingerprint])
    /// `If-None-Match: "…", …`
    case matchesNone([Fingerprint])
    /// `If-Match: *` and `If-None-Match: "…", …`
    case presentMatchingNone([Fingerprint])
}

package struct RawPut: Hashable, Sendable {
    package var key: Key
    package var value: Bytes
    /// Seconds from the time of the write; nil means that the value never expires.
    package var timeToLive: UInt64?
    package var condition: RawCondition
    package var returnPrevious: Bool

    package init(
        key: Key, value: Bytes, timeToLive: UInt64? = nil, condition: RawCondition = .none,
        returnPrevious: Bool = false
    ) {
        self.key = key
        self.value = value
        self.timeToLive = timeToLive
        self.condition = condition
        self.returnPrevious = returnPrevious
    }
}

package struct RawDelete: Hashable, Sendable {
    package var key: Key
    package var condition: RawCondition
    package var returnPrevious: Bool

    package init(key: Key, condition: RawCondition = .none, returnPrevious: Bool = false) {
        self.key = key
        self.condition = condition
        self.returnPrevious = returnPrevious
    }
}

/// Replaces a value if it equals the expected one.
package struct RawCompareAndSwap: Hashable, Sendable {
    package enum Replacement: Hashable, Sendable {
        case put(Bytes, timeToLive: UInt64?)
        case delete
    }

    package var key: Key
    /// The value that must be there; nil means that the key must be absent.
    package var expected: Bytes?
    package var replacement: Replacement

    package init(key: Key, expected: Bytes?, replacement: Replacement) {
        self.key = key
        self.expected = expected
        self.replacement = replacement
    }
}

/// Changes the time to live of an existing value, but not the value.
package struct RawTouch: Hashable, Sendable {
    package var key: Key
    /// Seconds from the time of the write; nil means that the value never expires.
    package var timeToLive: UInt64?
    package var condition: RawCondition

    package init(key: Key, timeToLive: UInt64?, condition: RawCondition = .none) {
        self.key = key
        self.timeToLive = timeToLive
        self.condition = condition
    }
}

/// Adds to a decimal number of 64 bits. A missing key counts as 0.
package struct RawIncrement: Hashable, Sendable {
    package var key: Key
    package var delta: Int64
    /// Applies only to a missing key; an existing value keeps its expiry.
    package var timeToLive: UInt64?

    package init(key: Key, delta: Int64, timeToLive: UInt64? = nil) {
        self.key = key
        self.delta = delta
        self.timeToLive = timeToLive
    }
}

package struct RawScan: Hashable, Sendable {
    package var range: KeyRange
    package var reverse: Bool
    /// The maximum number of entries and common prefixes: `1...Limits.entriesPerPage`.
    package var limit: Int
    package var keysOnly: Bool
    /// Keys that contain it after `prefixCount` bytes are combined into one common prefix.
    package var delimiter: Bytes?
    /// The number of bytes at the start of each key in which the delimiter is ignored.
    package var prefixCount: Int

    package init(
        range: KeyRange, reverse: Bool = false, limit: Int = Limits.entriesPerPageDefault,
        keysOnly: Bool = false, delimiter: Bytes? = nil, prefixCount: Int = 0
    ) {
        self.range = range
        self.reverse = reverse
        self.limit = limit
        self.keysOnly = keysOnly
        self.delimiter = delimiter
        self.prefixCount = prefixCount
    }
}

/// The commands. `RawTraits` contains the other properties that the node needs.
package enum RawCommand: Hashable, Sendable {
    case get(Key)
    case put(RawPut)
    case delete(RawDelete)
    // Indirect: otherwise every get and put would have the size of the largest command.
    indirect case compareAndSwap(RawCompareAndSwap)
    indirect case scan(RawScan)
    case count(KeyRange)
    /// With `dryRun` it only counts the keys.
    case deleteRange(KeyRange, dryRun: Bool)
    case touch(RawTouch)
    case increment(RawIncrement)
    /// Any operation on versioned keys.
    indirect case transaction(Transaction)
    /// A step of two-phase commit, which only gateways create.
    indirect case step(CommitStep)
    /// A step of a range delete that spans regions. Only gateways create it.
    indirect case deletion(DeletionStep)
}

/// A stored value.
package struct RawValue: Hashable, Sendable {
    package var value: Bytes
    package var expiresAt: WallTime?

    package init(value: Bytes, expiresAt: WallTime? = nil) {
        self.value = value
        self.expiresAt = expiresAt
    }
}

/// The reason why a command was not carried out. Nothing was written, except with `outcomeUnknown`.
package enum Refusal: Error, Hashable, Sendable {
    /// A limited resource. The raw value is used in messages.
    package enum Resource: String, CaseIterable, Hashable, Sendable {
        case unsyncedWrites = "unsynced writes"
        case readerQueue = "reader queue"
        case peerRequests = "requests of other stores"
        case largeAnswers = "large answers"
        case largeTransactions = "large transactions"

        /// The label in metrics, which never changes, because dashboards and alerts use it.
        package var label: String {
            switch self {
            case .unsyncedWrites: "unsynced_writes"
            case .readerQueue: "reader_queue"
            case .peerRequests: "peer_requests"
            case .largeAnswers: "large_answers"
            case .largeTransactions: "large_transactions"
            }
        }
    }

    /// The disk has too little free space for writes. Deletes and reads continue.
    case diskFull(SpaceShortage)
    /// A bounded queue is full.
    case overloaded(resource: Resource)
    /// There is no leader here that can accept the command. Nothing was written.
    case noLeader
    /// The data of this replica may be older than the read allows, or has not reached the required
    /// version. The text contains the details.
    case replicaTooStale(String)
    /// This replica is the leader, and the read requires a follower; the store of one, if there is
    /// any.
    case notFollower(elsewhere: StoreID?)
    /// A read names a version above the current one of the group, which is in `at`.
    case versionUnknown(at: LogIndex)
    /// A read names a version that was already collected. The associated value is the oldest
    /// readable version.
    case versionExpired(oldest: UInt64)
    case deadlineExceeded
    /// The request has waited for this lock until its timeout. Earlier programs read it as
    /// `deadlineExceeded`.
    case locked(LockID)
    /// The range has more keys than one request may delete.
    case rangeTooLarge
    /// A read in a batch whose response has already reached its maximum size.
    case answerTooLarge
    /// The store has failed. A write in progress may take effect or not.
    case outcomeUnknown(String)
    /// A read failed because the data is corrupt or cannot be read.
    case storageFailed(String)
    /// A store that has a part in it may run a program that does not understand it; nothing was
    /// done.
    case notUnderstood(ClusterLevel.Obstacle)
    /// The store has another region at these keys, or the region has another epoch. Nothing was
    /// done. These are the regions that the store has.
    case staleRoute([RegionDescriptor])
    /// A range delete that spans regions has closed keys of the read. The gateway repeats the read.
    case rangeClosed

    /// Whether no region has taken the command, so that it may be sent again: to another leader, or
    /// by a newer map of the regions.
    package var letsSendAgain: Bool {
        switch self {
        case .noLeader, .staleRoute: true
        case .diskFull, .overloaded, .replicaTooStale, .notFollower, .versionUnknown,
            .versionExpired, .deadlineExceeded, .rangeTooLarge, .answerTooLarge, .outcomeUnknown,
            .storageFailed, .notUnderstood, .rangeClosed, .locked:
            false
        }
    }

    /// The level of the first program that understands the refusal.
    package var level: ProgramLevel {
        switch self {
        case .diskFull, .overloaded, .noLeader, .replicaTooStale, .notFollower, .versionUnknown,
            .deadlineExceeded, .rangeTooLarge, .answerTooLarge, .outcomeUnknown, .storageFailed,
            .locked:
            .first
        case .notUnderstood: .counters
        case .versionExpired, .staleRoute: .versions
        case .rangeClosed: .regions
        }
    }
}

package enum RawOutcome: Hashable, Sendable {
    case found(RawValue)
    case missing
    /// `previous` only if requested: nil inside means that the key was missing.
    case written(previous: RawValue?)
    case deleted(previous: RawValue?)
    /// The condition was false. `actual` is the fingerprint of the current value; nil if there is
    /// none.
    case conditionFailed(actual: Fingerprint?)
    case swapped(previous: RawValue?)
    case notSwapped(previous: RawValue?)
    indirect case page(RawPage)
    case counted(Int)
    /// The number of keys that readers see, and the cost of deleting the range.
    case measured(live: Int, RangeWeight)
    case rangeDeleted(count: Int, dryRun: Bool)
    /// A value has expired by the clock but not by the record (`ReadTime`). Only the shard receives
    /// this outcome: it writes the record and reads again.
    case expiryUnrecorded
    indirect case transacted(TransactionOutcome)
    /// The decision about a transaction that may write. Only the shard receives this outcome.
    indirect case ruled(TransactionRuling)
    /// The outcome of a step, or `blocked` for a latest read. Clients never receive it.
    indirect case stepped(StepOutcome)
    indirect case deletion(DeletionOutcome)
    /// The fingerprint of the value, which has not changed.
    case touched(Fingerprint, expiresAt: WallTime?)
    /// The new number.
    case incremented(Int64, expiresAt: WallTime?)
    /// The current number, if the sum exceeds 64 bits; nil if the value is not a decimal number of
    /// 64 bits.
    case notIncremented(Int64?)
    indirect case refused(Refusal)
}

extension RawOutcome {
    /// The level of the first program that understands the outcome.
    package var level: ProgramLevel {
        switch self {
        case .found, .missing, .written, .deleted, .conditionFailed, .swapped, .notSwapped, .page,
            .counted, .measured, .rangeDeleted:
            .first
        case .touched, .incremented, .notIncremented: .counters
        case .transacted, .ruled, .expiryUnrecorded: .versions
        case .stepped: .commits
        case .deletion: .regions
        case .refused(let refusal): refusal.level
        }
    }

    /// The outcome for a store whose program has this level. Such a program would close the
    /// connection if it received an outcome that it cannot read. So it receives a refusal instead:
    /// nothing was written, or the result is unknown.
    package func readable(at level: ProgramLevel) -> RawOutcome {
        if self.level <= level { return self }
        switch self {
        case .refused, .notIncremented: return .refused(.noLeader)
        case .found, .missing, .written, .deleted, .conditionFailed, .swapped, .notSwapped, .page,
            .counted, .measured, .rangeDeleted, .touched, .incremented, .transacted, .ruled,
            .expiryUnrecorded, .stepped, .deletion:
            return .refused(.outcomeUnknown("the answer needs a later version of Martlet"))
        }
    }

    /// See `Refusal.letsSendAgain`.
    package var letsSendAgain: Bool {
        if case .refused(let refusal) = self { refusal.letsSendAgain } else { false }
    }

    package var isUnknown: Bool { if case .refused(.outcomeUnknown) = self { true } else { false } }

    /// Whether the group's time has to be recorded first.
    package var isUnrecorded: Bool { if case .expiryUnrecorded = self { true } else { false } }

    /// Whether a latest read has found the intent of a transaction.
    package var isBlocked: Bool { if case .stepped(.blocked) = self { true } else { false } }

    /// The size of the keys and values in the outcome.
    package var byteCount: Int {
        switch self {
        case .found(let value): value.value.count
        case .page(let page): page.byteCount
        case .transacted(let outcome): outcome.byteCount
        case .stepped(let outcome): outcome.byteCount
        case .written(let previous), .deleted(let previous), .swapped(let previous),
            .notSwapped(let previous):
            previous?.value.count ?? 0
        case .missing, .conditionFailed, .counted, .measured, .rangeDeleted, .touched,
            .incremented, .notIncremented, .expiryUnrecorded, .ruled, .deletion, .refused:
            0
        }
    }

    /// Refuses a failed compare-and-swap of a batch whose response is full. No other write of a
    /// batch returns more bytes than its request contains.
    /// - Parameter answerBytes: the size of the outcomes so far; this one is added.
    package func counted(in answerBytes: inout Int) -> RawOutcome {
        if answerBytes > Limits.batchAnswerBytes, case .notSwapped(previous: _?) = self {
            return .refused(.answerTooLarge)
        }
        answerBytes += byteCount
        return self
    }

    /// The outcome without keys and values, for a response that has no space for them. If nothing
    /// was changed, it is a refusal. A write that should return its previous value must not be
    /// reported as failed, so its outcome is unknown.
    package var withoutBytes: RawOutcome {
        guard byteCount > 0 else { return self }
        switch self {
        // A transaction may have written. The gateway knows whether it was a read.
        case .written, .deleted, .swapped, .rangeDeleted, .touched, .incremented, .transacted,
            .stepped, .deletion:
            return .refused(.outcomeUnknown("the answer found no room on its way back"))
        case .found, .missing, .conditionFailed, .notSwapped, .page, .counted, .measured,
            .notIncremented, .expiryUnrecorded, .ruled, .refused:
            return .refused(.overloaded(resource: .peerRequests))
        }
    }
}
