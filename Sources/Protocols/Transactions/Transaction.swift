/// A transaction of one request: compare, then one of two lists of operations.
///
/// Every request of the versioned space is one: a conditional PUT compares one version and puts one
/// key. It becomes one log entry, unless it is so large that it needs two phases (`CommitPlan`).
package import Base
package import JSONPatches
package import QueryEngine

package struct Transaction: Hashable, Sendable {
    /// What a key must be like for `then` to be carried out.
    package struct Comparison: Hashable, Sendable {
        package enum Expectation: Hashable, Sendable {
            case present
            case absent
            case value(Bytes)
            case anyVersion(of: [Timestamp])
            /// Another version, or no value at all.
            case noVersion(of: [Timestamp])
            /// Another value, or no value at all.
            case otherValue(than: Bytes)
            /// A decimal number that has this order to the bound. A missing key counts as 0, as for
            /// an increment. A value that is no number has no order, so the comparison fails.
            case number(Order, Int64)
            /// A JSON value with a member that passes the test.
            indirect case member(MemberTest)
            /// No row of a range matches. The key of the comparison is the start of that range.
            indirect case noRow(MatchingRows)
        }

        /// Frozen: the raw values are kinds of comparisons between stores (`peers.proto`).
        package enum Order: UInt64, CaseIterable, Hashable, Sendable {
            case less = 6
            case atMost, greater, atLeast
        }

        package var key: Key
        package var expectation: Expectation

        package init(_ key: Key, _ expectation: Expectation) {
            self.key = key
            self.expectation = expectation
        }
    }

    package struct Scan: Hashable, Sendable {
        package var range: KeyRange
        package var reverse = false
        /// Entries and common prefixes at most: `1...Limits.entriesPerPage`.
        package var limit = Limits.entriesPerPageDefault
        package var keysOnly = false
        /// Keys that contain it after `prefixCount` bytes are folded into a common prefix.
        package var delimiter: Bytes?
        package var prefixCount = 0
        /// Set if several regions share the bytes of one page.
        package var byteLimit: Int?

        package init(range: KeyRange) { self.range = range }
    }

    /// Restores the state of the transaction's `asOf`. It is the only operation of its
    /// transaction.
    package struct Undo: Hashable, Sendable {
        package var range: KeyRange
        /// Keys that were changed after this version stay as they are; nil if there are none.
        package var until: Timestamp?
        /// Only reports the changes. It is ordered like a write, and therefore reports what an undo
        /// at its version would have changed.
        package var dryRun: Bool
        /// A block of a backup, which then has the state to restore.
        package var source: RestoreSource?

        package init(range: KeyRange, until: Timestamp? = nil, dryRun: Bool = false) {
            self.range = range
            self.until = until
            self.dryRun = dryRun
        }
    }

    /// `OperationTraits` describes each one.
    package enum Operation: Hashable, Sendable {
        case get(Key)
        indirect case scan(Scan)
        case count(KeyRange)
        case put(Key, Bytes, timeToLive: UInt64?, returnPrevious: Bool)
        case delete(Key, returnPrevious: Bool)
        /// Deletes nothing with `dryRun`; only counts.
        case deleteRange(KeyRange, dryRun: Bool)
        /// Adds to a decimal number; an absent key counts as 0, and only it gets the time to live.
        case increment(Key, delta: Int64, timeToLive: UInt64?)
        /// Gives a value that is there another time to live; nil means for ever.
        case touch(Key, timeToLive: UInt64?)
        indirect case patch(PatchWrite)
        indirect case insert(Insert)
        indirect case changeRows(RowsWrite)
        /// Commits what an open transaction has patched, with the expiry of the value before.
        case putExpiring(Key, Bytes, at: WallTime)
        indirect case undo(Undo)
        /// Changes the settings that are not nil, and reports all.
        indirect case configure(ClusterSettings)
        /// Replaces an expired value by an expiry record, unless the key was written since. Only
        /// leaders send it, to themselves.
        case expire(ExpiryIndex.Entry)
        indirect case inspect(Inspection)
        /// It is the only operation of its transaction.
        indirect case query(QueryStep)

        /// Releases a lock. Only the coordinator of an open transaction carries it out.
        case unlock(Key)
    }

    /// The state that a transaction without writes reads, or that an undo restores.
    package enum AsOf: Hashable, Sendable {
        /// What is committed now, at a new timestamp. A single `get` needs no timestamp.
        case latest
        case version(Timestamp)
        /// The last state of that millisecond. Only the leader's clock can tell its version.
        case time(WallTime)
        /// The state that many seconds ago, also by the leader's clock.
        case age(seconds: UInt64)

        /// The version that this names; nil if it lies in the future.
        /// - Parameters:
        ///   - newest: A version that was issued for this request.
        ///   - now: The region's time.
        package func version(upTo newest: Timestamp, now: WallTime) -> Timestamp? {
            switch self {
            case .latest: newest
            case .version(let version): version <= newest ? version : nil
            case .time(let time): time <= now ? min(.last(of: time), newest) : nil
            case .age(let seconds): min(.last(of: now.subtracting(seconds: seconds)), newest)
            }
        }
    }

    /// What a client has read before it sent its writes.
    package struct ReadSet: Hashable, Sendable {
        /// The version of all its reads. If anything in the transaction's footprint has changed
        /// since, the transaction has a conflict and writes nothing.
        package var version: Timestamp
        /// Beside the keys that the transaction writes. With all keys and ranges that the client
        /// has read the transaction is serializable, without them its isolation is `snapshot`.
        package var keys: [Key]
        package var ranges: [KeyRange]

        package init(version: Timestamp, keys: [Key] = [], ranges: [KeyRange] = []) {
            self.version = version
            self.keys = keys
            self.ranges = ranges
        }
    }

    /// All fields are behind one reference, because a request is copied at every step of its way.
    /// An array of one element is such a reference, and is copied before it changes.
    var storage: [Fields]
    /// nil after a branch has changed.
    var summary: (kinds: OperationKinds, first: OperationTraits.Label?)?

    package init(
        comparisons: [Comparison] = [], then: [Operation], otherwise: [Operation] = [],
        asOf: AsOf = .latest, use: VersionUse.Kind = .named, readSet: ReadSet? = nil,
        identity: TransactionIdentity? = nil
    ) {
        var kinds = OperationKinds(rawValue: 0)
        var first: OperationTraits.Label?
        for operation in then {
            let traits = operation.traits
            kinds.formUnion(traits.kinds)
            first = first ?? traits.label
        }
        for operation in otherwise { kinds.formUnion(operation.traits.kinds) }
        summary = (kinds, first)
        storage = [
            Fields(
                comparisons: comparisons, then: then, otherwise: otherwise, asOf: asOf, use: use,
                readSet: readSet, identity: identity)
        ]
    }

    /// With an identity its outcome is written, if nothing else is.
    package var isWrite: Bool { has(.write) || isNamed || hold?.purpose != nil }

    /// Whether all it may do frees space, so that it is accepted on a full disk.
    package var freesSpace: Bool { !has(.store) }

    /// The size of the values in both branches.
    package var valueBytes: Int {
        then.reduce(otherwise.reduce(0) { $0 + $1.traits.valueBytes }) { $0 + $1.traits.valueBytes }
    }

    /// Whether it only writes, and whatever was there does not matter.
    package var isBlind: Bool {
        !has(.read) && comparisons.isEmpty && !isNamed && standsAlone
    }

    /// Whether it depends on no earlier request: it has no read set, and at most waits for locks.
    @inline(__always)
    private var standsAlone: Bool { readSet?.version == nil && hold?.purpose ?? .wait == .wait }

    /// Whether it can be decided at any timestamp, from nothing but the newest values of its keys.
    package var suitsGroup: Bool {
        if case .configure? = then.first { return false }
        return !has(.lone) && !hasSearches && !isQuestion && standsAlone
    }

    package var hasSeveralSteps: Bool { comparisons.count + max(then.count, otherwise.count) > 1 }

    /// Whether it may read the same records again and again. The check of a read set does not.
    package var mayRepeatReads: Bool { hasSeveralSteps && (has(.read) || !comparisons.isEmpty) }

    /// Whether the leader sent it to itself, so that it does not count as a client's.
    package var isExpiry: Bool { if has(.lone), case .expire? = then.first { true } else { false } }

    package var query: QueryStep? {
        if has(.lone), case .query(let step)? = then.first { step } else { nil }
    }

    /// Whether it restores an earlier state, for which it reads more than the newest versions.
    package var isUndo: Bool {
        func isUndo(_ operation: Operation) -> Bool {
            if case .undo = operation { true } else { false }
        }
        return has(.lone) && (then.contains(where: isUndo) || otherwise.contains(where: isUndo))
    }

    /// The range of an operation that ends at the end of its first region; nil for any other.
    package var rangeBeyondRegion: KeyRange? {
        guard has(.lone), case .firstRegion(let range)? = then.first?.traits.target else {
            return nil
        }
        return range
    }

    /// The undo that loads a block of a backup.
    package var restoringUndo: Undo? {
        if case .undo(let undo)? = then.first, undo.source != nil { undo } else { nil }
    }

    /// A read of the newest version of one key: it needs no timestamp, because nothing else that
    /// it could contradict is read with it.
    package var isPointRead: Bool { pointRead != nil }

    /// Its key.
    package var pointRead: Key? {
        guard !has(.write), comparisons.isEmpty, otherwise.isEmpty, then.count == 1,
            identity == nil, hold == nil,
            !needsTimestamp, case .latest = asOf, case .get(let key) = then[0]
        else { return nil }
        return key
    }

    /// The number of its comparisons and gets; nil if it has another operation.
    package var countOfSingleReads: Int? {
        func isGet(_ operation: Operation) -> Bool {
            if case .get = operation { true } else { false }
        }
        guard then.allSatisfy(isGet), otherwise.allSatisfy(isGet), !comparesRanges else {
            return nil
        }
        return comparisons.count + then.count + otherwise.count
    }

    /// Makes a read of the newest version of one key a read at a timestamp, whose answer names the
    /// version at which it is valid, even if the key has no value. History: (1) a client reads one
    /// key in a transaction, and it is missing; (2) the answer names version 0; (3) the client
    /// reads another key at this version, and is told that it has expired.
    package mutating func requireTimestamp() {
        if isPointRead { needsTimestamp = true }
    }

    /// All that the transaction may read or write, whichever branch is carried out. Nothing of it
    /// may change between the first read and the commit.
    package struct Footprint: Hashable, Sendable {
        package var keys: [Key] = []
        package var ranges: [KeyRange] = []

        package init(keys: [Key] = [], ranges: [KeyRange] = []) {
            self.keys = keys
            self.ranges = ranges
        }
    }

    package var footprint: Footprint {
        var footprint = Footprint()
        footprint.keys.reserveCapacity(comparisons.count + then.count + otherwise.count)
        for comparison in comparisons {
            if let rows = comparison.rows {
                footprint.ranges.append(rows.range)
            } else {
                footprint.keys.append(comparison.key)
            }
        }
        for operation in otherwise.isEmpty ? then : then + otherwise {
            switch operation.traits.target {
            case .key(let key), .newKey(let key, _): footprint.keys.append(key)
            case .range(let range), .firstRegion(of: let range): footprint.ranges.append(range)
            // Changes wait for each other, so that none is lost.
            case .settings: footprint.keys.append(ClusterSettings.key)
            case .records: break
            }
        }
        if let readSet {
            footprint.keys += readSet.keys
            footprint.ranges += readSet.ranges
        }
        if let hold { footprint.keys += hold.keys.lazy.map(\.key) }
        if !footprint.ranges.isEmpty { footprint.ranges.removeAll(where: \.isEmpty) }
        return footprint
    }
}
