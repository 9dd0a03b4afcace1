/// The messages of open transactions. docs/dev/open-transactions.md describes the protocol.
///
/// Locks are taken and commits are sent as a `Transaction` with a `KeyHold`.
package import Base
package import Replication
package import Transactions

package enum OpenStep: Hashable, Sendable {
    /// Goes to the coordinator, and not to a region.
    case call(OpenCall)
    /// Extends leases within a range. The leader reports `absent` if transactions have lost locks,
    /// and names them.
    case renew(KeyRange, [LeaseRenewal])
    /// Releases these locks, or without any all that the region of the range has.
    case release(OpenID, KeyRange, [Key])
    /// Keeps these locks in at most this mode, and ends the waits for their upgrades.
    case weaken(OpenID, KeyRange, [Key], to: LockMode)
    /// Makes or renews a reservation, for one lease. If that stops writes, the leader reports
    /// `open` once no other writer is left in the range, and `noRoom` if it has too many.
    case reserve(RangeReservation)
    case unreserve(OpenID, KeyRange)
    /// Asks the leader of the key whom the transaction waits for.
    case findBlocker(KeyUse)

    var extent: KeyRange? {
        switch self {
        case .call: nil
        case .renew(let range, _): range
        case .release, .weaken, .reserve, .unreserve: changedKeys
        case .findBlocker(let waiter): KeyRange(only: waiter.key)
        }
    }

    /// The range in which it changes locks or reservations.
    package var changedKeys: KeyRange? {
        switch self {
        case .release(_, let range, _), .weaken(_, let range, _, _), .unreserve(_, let range): range
        case .reserve(let reservation): reservation.range
        case .call, .renew, .findBlocker: nil
        }
    }

    /// The same step for a piece of its `changedKeys`.
    package func restricted(to piece: KeyRange) -> OpenStep {
        switch self {
        case .release(let id, _, let keys): .release(id, piece, keys)
        case .weaken(let id, _, let keys, let mode): .weaken(id, piece, keys, to: mode)
        case .reserve(let whole):
            .reserve(
                RangeReservation(
                    piece, by: whole.owner, cutoff: whole.cutoff, stopsWrites: whole.stopsWrites))
        case .unreserve(let id, _): .unreserve(id, piece)
        case .call, .renew, .findBlocker: self
        }
    }
}

/// A request to the coordinator of an open transaction.
package struct OpenCall: Hashable, Sendable {
    /// Frozen: stores exchange the numbers.
    package enum Kind: UInt64, Sendable {
        case begin, step, commit, rollback, keepalive, status
        /// Asks for a key of the region in which it waits.
        case findWait
        /// Takes the locks that stop an ordinary transaction, and answers with its outcome.
        case adopt
        /// Makes it search for a deadlock soon, because an older transaction waits for it.
        case search
    }

    package var kind: Kind
    package var id: OpenID
    /// The operations and comparisons of a step, or the body of a commit.
    package var work = Transaction(then: [])
    /// The places of the gets that lock their keys.
    package var lockingReads: Set<Int> = []
    /// By place, the mode of such a get unless it is exclusive, and the mode that an unlock keeps.
    package var modes: [Int: LockMode] = [:]
    /// The places of the puts whose keys must be absent.
    package var creations: Set<Int> = []
    /// The places of the puts that take no lock.
    package var unlockedPuts: Set<Int> = []
    /// Whether the writes in the body of a commit count as reads.
    package var checksWrites = true
    package var wait = Duration.seconds(Limits.keyWaitSeconds)
    /// In the commit of a subject, the keys that its current JWT may write, in ascending ranges.
    package var writable: [KeyRange]?
    /// The options of `begin`, which stays on its core.
    package var idleSeconds = Limits.openIdleSeconds
    package var endsWithConnection = false
    package var reserved: [KeyRange] = []

    package init(_ kind: Kind, _ id: OpenID) { (self.kind, self.id) = (kind, id) }

    package var newKeys: [Key] { creations.sorted().compactMap { work.then[$0].key } }

    package mutating func lockRead(at place: Int, as mode: LockMode) {
        lockingReads.insert(place)
        modes[place] = mode == .exclusive ? nil : mode
    }

    /// An unlock is none. History: (1) it is delayed, (2) the client repeats it, and locks and
    /// reads the key again, (3) the first one arrives, and the commit does not check that read.
    package var isRead: Bool {
        kind == .step && !work.isWrite && !work.then.contains { $0.traits.scope == .openStep }
    }

    /// Identifies the body of a commit. A commit without one repeats any other.
    package var body: Fingerprint? {
        kind == .commit && work != Transaction(then: [])
            ? work.fingerprintAsBody(newKeys: newKeys) : nil
    }
}

/// The outcome of every `OpenStep`.
package struct OpenReport: Hashable, Sendable {
    /// Frozen: stores exchange the numbers.
    package enum Status: UInt64, Sendable {
        case open, committed
        /// The ends without a commit.
        case rolledBack, expired, conflict, deadlock
        /// The coordinator does not know the transaction, or its outcome.
        case absent
        /// A call has had no effect. `refused` has the reason as its outcome.
        case refused, lockTimeout, tooLarge, tooManyLocks, noRoom, committing
        /// A commit has had no effect, because a buffered key is not `writable`.
        case forbidden
    }

    package var status: Status
    /// For a reservation that has to wait, the number of those that come first.
    package var turnsAhead: UInt16 = 0
    /// One for each operation of a step. Its version is `newest` unless it has read the snapshot.
    package var outcomes: [Outcome] = []
    package var version: Timestamp?
    package var expiresAt: WallTime?
    package var conflicts: [Conflict] = []
    /// The cycle of a deadlock, the lock that is in the way, or the answer to a search.
    package var uses: [KeyUse] = []
    /// The address that has begun it, in the answer to `status`.
    @Rare package var client: String?
    /// The name of the token in the answer to `status`, if a subject has begun the transaction.
    @Rare package var token: String?
    /// Identifies the body with which it has committed. Only the coordinator knows it.
    package var body: Fingerprint?

    package init(_ status: Status, uses: [KeyUse] = []) {
        (self.status, self.uses) = (status, uses)
    }

    package init(_ refusal: Refusal) { (status, outcomes) = (.refused, [.refused(refusal)]) }

    /// What a later call is told of this end. History without the comparison: (1) a transaction
    /// commits, (2) a second commit has other writes, (3) they are reported as committed.
    package func answering(_ call: OpenCall) -> OpenReport {
        status == .committed && call.body ?? body != body ? OpenReport(.committing) : self
    }

    /// How a commit has ended, or why a patch has failed.
    package init(_ outcome: TransactionOutcome) {
        switch outcome.failure {
        case .notPatched, .keyMissing, .notUnique, .notIndexable, .entriesTooLarge, .notMatchable,
            .tooManyRows:
            (status, outcomes) = (.refused, [.transaction(outcome)])
            return
        case nil, .notIncremented, .keyTaken, .cancelled, .nameReused, .forgotten: break
        }
        let isOutdated = outcome.mismatch != nil || !outcome.conflicts.isEmpty
        status = outcome.isCommitted ? .committed : isOutdated ? .conflict : .expired
        (version, conflicts) = (outcome.isCommitted ? outcome.version : nil, outcome.conflicts)
    }
}

extension Command {
    // Hot path: every request.
    @inline(__always)
    package var call: OpenCall? { if case .open(.call(let call)) = self { call } else { nil } }

    package var hold: KeyHold? { if case .transaction(let work) = self { work.hold } else { nil } }

    /// The hold of a transaction or of a prewrite.
    package var holdOfWork: KeyHold? {
        if case .commitStep(.prewrite(let part)) = self { part.work.hold } else { hold }
    }

    /// The transaction or the prewrite with another hold.
    package func with(_ hold: KeyHold) -> Command {
        switch self {
        case .transaction(var work):
            work.hold = hold
            return .transaction(work)
        case .commitStep(.prewrite(var part)):
            part.work.hold = hold
            return .commitStep(.prewrite(part))
        case .raw, .commitStep, .timestamps, .feed, .rangeDeletion, .restore, .index, .open:
            return self
        }
    }
}

extension Outcome {
    package var report: OpenReport? { if case .open(let report) = self { report } else { nil } }

    /// The key whose lock has stopped a command.
    package var heldKey: Key? { if case .commitStep(.held(let key)) = self { key } else { nil } }
}

extension ArraySlice<LockedKey> {
    /// The hull of ascending keys, of which there is at least one.
    package var range: KeyRange {
        KeyRange(start: self[startIndex].key, end: self[endIndex - 1].key.successor)
    }

    /// Removes and returns the first keys that one region has.
    package mutating func takePiece(by regions: RegionMap, limit: Int = .max) -> Self? {
        guard let start = first?.key else { return nil }
        func isInOneRegion(_ count: Int) -> Bool {
            let range = KeyRange(start: start, end: self[startIndex + count - 1].key.successor)
            return regions.route(ofAll: .transaction(Transaction(then: [.count(range)]))) != nil
        }
        var (count, most) = (1, Swift.min(limit, self.count))
        while count < most {
            let middle = (count + most + 1) / 2
            if isInOneRegion(middle) { count = middle } else { most = middle - 1 }
        }
        defer { self = dropFirst(count) }
        return prefix(count)
    }
}
