/// The locks of two-phase commit as the leader of a region knows them, and the writes that wait.
///
/// A new leader loads the stored locks before it serves. A prewrite claims its lock here when it is
/// admitted, before the lock is stored. So a write needs no read to learn that its keys are free.
///
/// Locks share what they only read (`KeyAccess`). Those of an earlier leader admit no further
/// reader, because their records lack the modes of key locks. They may overlap each other.
///
/// The time to live is only kept here, on the monotonic clock: a heartbeat costs no log entry, and
/// a new leader gives a coordinator the full time to find it, unless the locks can decide alone.
package import Base
internal import Messages
internal import Replication
package import Transactions

package struct LockTable: Sendable {
    package struct Entry: Sendable {
        var lock: PartLock
        let access: KeyAccess
        /// The written keys, if an earlier leader has stored the lock.
        let inheritedWrites: KeySet?
        /// The prewrite that has claimed the lock; nil once the lock is stored.
        var claimant: WriteTask.Handle?
        /// From then on a primary lock is rolled back.
        var expiresAt = Instant.distantFuture
        /// When the leader next asks the primary for the verdict.
        var checkAt = Instant.distantFuture
        var waiting: [WriteTask.Handle] = []
        /// Whether the claimant belongs to an async commit.
        var isAsync = false
        /// Whether a verdict has arrived. The transaction then waits for no other lock.
        var isEnding = false
        /// nil for a large or a revised part, and for one that an earlier leader has locked.
        var intents: KeptIntents?
        /// See `PartLock.hiddenKeys`.
        fileprivate var hiddenKeys: KeyBits
        /// Whether its finish is in the next log entry, or in an earlier one.
        fileprivate var isFinishLogged = false
        fileprivate var caller = Headroom.Caller.withoutToken

        /// - Parameter work: nil for the lock of an earlier leader.
        fileprivate init(_ lock: PartLock, of work: Transaction?) {
            let keys = KeySet(
                .init(keys: lock.footprint.keys.ascending, ranges: lock.footprint.ranges))
            access = work.map { KeyAccess(keys, of: $0) } ?? KeyAccess(exclusive: keys)
            inheritedWrites = work == nil ? KeySet(.init(keys: lock.written)) : nil
            (self.lock, hiddenKeys) = (lock, lock.hiddenKeys)
            (self.lock.written, self.lock.values) = ([], [])
            self.lock.footprint = Transaction.Footprint(keys: keys.keys, ranges: keys.ranges)
        }

        fileprivate var keys: KeySet { access.all }
        fileprivate var written: KeySet { inheritedWrites ?? access.exclusive }

        fileprivate var isLarge: Bool {
            keys.count > Limits.keysPerPart / 4 || lock.commitBytes > Limits.bytesPerPart / 4
        }
    }

    package typealias Handle = Slab<Entry>.Handle

    private let timeToLive: Duration
    private var entries = Slab<Entry>()
    private var byID: [LockID: Handle] = [:]
    private var byKey = KeyHolders()
    private var byName: [Key: Handle] = [:]
    /// The locks that have ranges, and the number of those ranges.
    private var ranged: [Handle] = []
    private var rangeCount = 0
    /// The size of the `intents` of all entries.
    private var keptBytes = 0
    var uniqueClaims = ClaimTable()
    /// Changes with the leadership. A write that was admitted earlier may have missed locks.
    private(set) var generation: UInt64 = 0
    /// No lock has to be checked before this time.
    private(set) var nextCheck = Instant.distantFuture

    /// Whether a large part is overdue, and waits for the end of another one.
    private var hasDeferred = false

    init(timeToLive: Duration) { self.timeToLive = timeToLive }

    var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }
    var all: [PartLock] { entries.handles.compactMap { entries[$0]?.lock } }
    /// The space that the commits of all locks will need.
    var reservedBytes: Int {
        entries.handles.reduce(0) { $0 + (entries[$1]?.lock.commitBytes ?? 0) }
    }
    var oldestStart: Timestamp? { byID.keys.lazy.map(\.start).min() }
    /// The keys that are locked without an intent once the next log entry is applied.
    var hiddenKeys: KeyBits {
        byID.values.reduce([]) {
            entries[$1]?.isFinishLogged == false ? $0.union(entries[$1]?.hiddenKeys ?? []) : $0
        }
    }

    func contains(_ id: LockID) -> Bool { byID[id] != nil }
    func contains(_ handle: Handle) -> Bool { entries.contains(handle) }

    /// Replaces all locks, and returns the writes that waited.
    mutating func reset(to stored: [PartLock], at now: Instant) -> [WriteTask.Handle] {
        let waiting = entries.handles.flatMap { remove($0) }
        generation += 1
        for lock in stored {
            add(Entry(lock, of: nil))
            // The notice of its commit may have gone to the earlier leader.
            let life = lock.minCommit == nil ? timeToLive : min(timeToLive, Limits.finishPatience)
            extend(lock.id, by: life, at: now)
        }
        return waiting
    }

    // MARK: Conflicts

    package func id(of handle: Handle) -> LockID? { entries[handle]?.lock.id }
    func holder(ofName name: Key) -> Handle? { byName[name] }

    /// Whether the transaction has locked a key or a range here.
    func hasKeys(of start: Timestamp) -> Bool {
        byID.contains { $0.key.start == start && entries[$0.value]?.keys.count != 0 }
    }

    func firstHolder(of keys: KeySet) -> Handle? {
        if keys.ranges.isEmpty {
            for key in keys.keys { if let holder = byKey.newest(of: key) { return holder } }
        }
        return candidates(for: keys).first { entries[$0]?.keys.overlaps(keys) == true }
    }

    /// A lock that cannot share its keys with this access.
    func firstRival(of access: KeyAccess) -> Handle? {
        if access.all.ranges.isEmpty {
            for key in access.all.keys {
                let rival = access.shares(key) ? byKey.owner(of: key) : byKey.newest(of: key)
                if let rival { return rival }
            }
        }
        return candidates(for: access.all).first {
            entries[$0]?.access.conflicts(with: access) == true
        }
    }

    /// The locks on any of these keys or ranges.
    package func holders(of keys: KeySet) -> [Handle] {
        var found = Set(keys.keys.flatMap(byKey.all))
        found.formUnion(candidates(for: keys).filter { entries[$0]?.keys.overlaps(keys) == true })
        return found.sorted { $0.index < $1.index }
    }

    /// The locks whose commit may change any of these keys or ranges.
    package func writers(of keys: KeySet) -> [Handle] {
        func writes(_ handle: Handle) -> Bool { entries[handle]?.written.overlaps(keys) == true }
        var found = Set(keys.keys.compactMap(byKey.owner)).filter(writes)
        found.formUnion(candidates(for: keys).filter(writes))
        return found.sorted { $0.index < $1.index }
    }

    /// The locks that `byKey` cannot find.
    private func candidates(for keys: KeySet) -> [Handle] {
        keys.ranges.isEmpty ? ranged : entries.handles
    }

    /// Whether the lock's transaction may commit at or below a version that is issued already. Its
    /// commit timestamp is issued after all its locks are stored, or is at least `minCommit`.
    func mayCommit(_ handle: Handle, upTo version: Timestamp) -> Bool {
        guard let entry = entries[handle] else { return false }
        if let minCommit = entry.lock.minCommit { return minCommit <= version }
        return isStored(handle) && entry.lock.id.start < version
    }

    /// A lock belongs to the region of its anchor, so a split waits for locks across its border.
    /// History: (1) one lock covers `a` and `z`, (2) the child takes it along with `a`, (3) the
    /// parent lets another transaction write `z`.
    func hasLock(across border: Key) -> Bool { all.contains { $0.spans(border: border) } }

    func isClaimed(_ id: LockID, by write: WriteTask.Handle) -> Bool {
        byID[id].flatMap { entries[$0]?.claimant } == write
    }

    func isStored(_ handle: Handle) -> Bool { entries[handle]?.claimant == nil }
    /// See `PartLock.results`.
    func results(of id: LockID) -> Bytes { byID[id].flatMap { entries[$0]?.lock.results } ?? [] }

    func isEnding(_ handle: Handle) -> Bool { entries[handle]?.isEnding == true }

    /// Whether the lock exists, and its transaction may still wait for another one.
    func mayWait(_ id: LockID) -> Bool {
        byID[id].map(isEnding) == false && !uniqueClaims.isProbing(id.start)
    }

    /// The intents that the data has for this lock, if they are in memory.
    func intents(of id: LockID) -> KeptIntents? {
        byID[id].flatMap { isStored($0) ? entries[$0]?.intents : nil }
    }

    /// Whether the lock has no ranges, and so few keys that an event loop may read them.
    func isNarrow(_ id: LockID) -> Bool {
        guard let keys = byID[id].flatMap({ entries[$0]?.keys }) else { return false }
        return keys.ranges.isEmpty && keys.count <= Limits.keysDecidedInline
    }

    /// Whether an async commit may have a timestamp for the key, and no intent that shows it.
    func hasAsyncWrite(of key: Key) -> Bool {
        !isEmpty
            && writers(of: KeySet(Transaction.Footprint(keys: [key]))).contains {
                isStored($0)
                    ? entries[$0]?.hiddenKeys.isEmpty == false : entries[$0]?.isAsync == true
            }
    }

    /// Queues a write until the lock is removed. Withdrawn writes leave the queue now and then.
    mutating func enqueue(_ write: WriteTask.Handle, at handle: Handle, _ writes: Slab<WriteTask>) {
        if entries[handle]?.waiting.count ?? 0 > 2 * writes.count {
            entries[handle]?.waiting.removeAll { !writes.contains($0) }
        }
        entries[handle]?.waiting.append(write)
    }

    // MARK: The life of a lock

    /// Returns false if the region has too many locked keys.
    mutating func claim(
        _ lock: PartLock, of prewrite: Prewrite, for write: WriteTask.Handle,
        by caller: Headroom.Caller
    ) -> Bool {
        var entry = Entry(lock, of: prewrite.work)
        let excess = byKey.count + byName.count + rangeCount - Limits.lockedKeys
        guard
            excess < 0
                || Headroom(beyond: Limits.lockedKeys).admits(
                    entry.keys.count, to: caller, holding: keyCount(of: caller), excess: excess)
        else { return false }
        (entry.claimant, entry.isAsync, entry.caller) = (write, prewrite.isAsync, caller)
        add(entry)
        return true
    }

    private func keyCount(of caller: Headroom.Caller) -> Int {
        entries.handles.reduce(0) {
            $0 + (entries[$1]?.caller == caller ? entries[$1]?.keys.count ?? 0 : 0)
        }
    }

    private mutating func add(_ entry: Entry) {
        let handle = entries.insert(entry)
        byID[entry.lock.id] = handle
        byKey.add(handle, entry.access)
        if let name = entry.lock.name { byName[name] = handle }
        if !entry.keys.ranges.isEmpty { ranged.append(handle) }
        rangeCount += entry.keys.ranges.count
    }

    /// The prewrite is in the next log entry.
    mutating func noteDecided(
        _ id: LockID, by decision: StepDecision, intents: KeptIntents?
    ) {
        guard let handle = byID[id] else { return }
        keptBytes -= entries[handle]?.intents.take()?.byteCount ?? 0
        if let intents,
            intents.byteCount <= Limits.smallPartBytes
                || keptBytes + intents.byteCount <= Limits.keptIntentBytesPerRegion
        {
            entries[handle]?.intents = intents
            keptBytes += intents.byteCount
        }
        entries[handle]?.lock.commitBytes = decision.reservedBytes
        if case .prepared(let part) = decision.outcome {
            entries[handle]?.lock.minCommit = part.minCommit
        }
        entries[handle]?.lock.results = decision.results
        entries[handle]?.hiddenKeys = decision.hiddenKeys
    }

    mutating func noteFinish(of id: LockID, isLogged: Bool) {
        if let handle = byID[id] { entries[handle]?.isFinishLogged = isLogged }
    }

    mutating func noteEnding(_ id: LockID) {
        if let handle = byID[id] { entries[handle]?.isEnding = true }
    }

    /// Takes back `noteEnding` after a heartbeat, and returns the writes that relied on it. History
    /// that this prevents: (1) a resolver's rollback of T1 is refused, (2) T2 waits for that lock,
    /// and holds a higher one, (3) the coordinator of T1 resumes, and waits for T2.
    mutating func noteAlive(_ id: LockID) -> [WriteTask.Handle] {
        guard let handle = byID[id], let entry = entries[handle], entry.isEnding else { return [] }
        entries[handle]?.isEnding = false
        entries[handle]?.waiting = []
        return entry.waiting
    }

    mutating func noteStored(_ id: LockID, at now: Instant) {
        if let handle = byID[id] { entries[handle]?.claimant = nil }
        extend(id, at: now)
    }

    mutating func extend(_ id: LockID, by life: Duration? = nil, at now: Instant) {
        guard let handle = byID[id], entries[handle]?.claimant == nil else { return }
        let end = now + (life ?? timeToLive)
        entries[handle]?.expiresAt = end
        entries[handle]?.checkAt = end
        nextCheck = min(nextCheck, end)
    }

    func isAlive(_ id: LockID, at now: Instant) -> Bool {
        byID[id].flatMap { entries[$0] }.map { now < $0.expiresAt } ?? false
    }

    /// The locks whose primary has to be asked now. They are due again a little later.
    ///
    /// The large parts of a transaction take turns, as at their coordinator. History otherwise: (1)
    /// 64 MiB are committed, (2) all parts are overdue, (3) their finishes stall the event loop.
    mutating func takeDue(at now: Instant) -> [PartLock] {
        var due: [PartLock] = []
        var largeCounts: [Timestamp: Int] = [:]
        (nextCheck, hasDeferred) = (.distantFuture, false)
        for handle in entries.handles {
            if let entry = entries[handle], entry.claimant == nil, entry.isLarge {
                largeCounts[entry.lock.id.start, default: 0] += 1
                if largeCounts[entry.lock.id.start] ?? 0 > Limits.partsInFlight {
                    hasDeferred = true
                    continue
                }
            }
            if let entry = entries[handle], entry.checkAt <= now {
                due.append(entry.lock)
                entries[handle]?.checkAt = now + min(Limits.lockHeartbeat, timeToLive)
            }
            nextCheck = min(nextCheck, entries[handle]?.checkAt ?? nextCheck)
        }
        return due
    }

    /// Removes the claim of this prewrite, or with nil the stored lock.
    /// - Returns: The writes that waited for it.
    mutating func remove(_ id: LockID, claimant: WriteTask.Handle?) -> [WriteTask.Handle] {
        guard let handle = byID[id], entries[handle]?.claimant == claimant else { return [] }
        return remove(handle)
    }

    /// Removes the locks that a split has given away, and returns the writes that waited.
    mutating func removeAll(outside keys: KeyRange) -> [WriteTask.Handle] {
        all.filter { !keys.contains($0.id.anchor) }.compactMap { byID[$0.id] }.flatMap {
            remove($0)
        }
    }

    private mutating func remove(_ handle: Handle) -> [WriteTask.Handle] {
        guard let entry = entries.remove(handle) else { return [] }
        byID[entry.lock.id] = nil
        if !uniqueClaims.isEmpty { uniqueClaims.remove(entry.lock.id.start) }
        byKey.remove(handle, entry.access)
        if let name = entry.lock.name { byName[name] = nil }
        if !entry.keys.ranges.isEmpty { ranged.removeAll { $0 == handle } }
        rangeCount -= entry.keys.ranges.count
        keptBytes -= entry.intents?.byteCount ?? 0
        if hasDeferred, entry.isLarge { nextCheck = .origin }
        if entries.isEmpty { (byKey, nextCheck) = (KeyHolders(), .distantFuture) }
        return entry.waiting
    }
}

extension LockTable {
    /// See `Shard.inconsistency`.
    package var inconsistency: String? {
        var (keys, names, ranges, withRanges, bytes) = (0, 0, 0, 0, 0)
        for handle in entries.handles {
            guard let entry = entries[handle] else { continue }
            guard byID[entry.lock.id] == handle,
                entry.lock.name.map({ byName[$0] == handle }) != false,
                entry.keys.keys.allSatisfy({ byKey.all(of: $0).contains(handle) })
            else { return "an index lacks the lock \(entry.lock.id)" }
            for other in ranged where other != handle {
                guard let rival = entries[other],
                    rival.written.overlaps(entry.keys) || entry.written.overlaps(rival.keys)
                else { continue }
                return "the locks \(entry.lock.id) and \(rival.lock.id) conflict"
            }
            keys += entry.keys.keys.count
            names += entry.lock.name == nil ? 0 : 1
            ranges += entry.keys.ranges.count
            withRanges += entry.keys.ranges.isEmpty ? 0 : 1
            bytes += entry.intents?.byteCount ?? 0
        }
        let counted = (entries.count, keys, names, ranges, withRanges, bytes)
        let noted = (byID.count, byKey.count, byName.count, rangeCount, ranged.count, keptBytes)
        return counted == noted ? nil : "the locks add up to \(counted), their table to \(noted)"
    }
}

extension PartLock {
    /// - Parameter border: a stored key of either space.
    func spans(border: Key) -> Bool {
        guard case (.versioned, let key) = KeySpace.position(of: border) else { return false }
        return spans(key)
    }
}
