/// The locks of two-phase commit as the leader of a region knows them, and the writes that wait.
///
/// A new leader loads the stored locks before it serves. A prewrite claims its lock here when it is
/// admitted, before the lock is stored. So a write needs no read to learn that its keys are free.
///
/// The time to live is only kept here, on the monotonic clock: a heartbeat costs no log entry, and
/// a new leader gives every coordinator the full time to find it.
internal import Base
internal import Transactions

struct LockTable: Sendable {
    struct Entry: Sendable {
        var lock: PartLock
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
    }

    typealias Handle = Slab<Entry>.Handle

    var timeToLive = Limits.lockTimeToLive
    private var entries = Slab<Entry>()
    private var byID: [LockID: Handle] = [:]
    private var byKey: [Key: Handle] = [:]
    private var byName: [Key: Handle] = [:]
    private var ranges: [(range: KeyRange, owner: Handle)] = []
    /// Changes with the leadership. A write that was admitted earlier may have missed locks.
    private(set) var generation: UInt64 = 0
    /// No lock has to be checked before this time.
    private(set) var nextCheck = Instant.distantFuture

    var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }
    var all: [PartLock] { entries.handles.compactMap { entries[$0]?.lock } }
    var isFull: Bool { byKey.count + byName.count + ranges.count >= Limits.lockedKeys }
    /// The space that the commits of all locks will need.
    var reservedBytes: Int {
        entries.handles.reduce(0) { $0 + (entries[$1]?.lock.commitBytes ?? 0) }
    }
    var oldestStart: Timestamp? { byID.keys.lazy.map(\.start).min() }

    func contains(_ id: LockID) -> Bool { byID[id] != nil }
    func contains(_ handle: Handle) -> Bool { entries.contains(handle) }

    /// Replaces all locks, and returns the writes that waited.
    mutating func reset(to stored: [PartLock], at now: Instant) -> [WriteTask.Handle] {
        let waiting = entries.handles.flatMap { remove($0) }
        generation += 1
        for lock in stored {
            claim(lock, for: nil)
            noteStored(lock.id, at: now)
        }
        return waiting
    }

    // MARK: Conflicts

    /// The locks on any of these keys or ranges, or on the name of a request.
    func holders(of footprint: Transaction.Footprint, name: Key? = nil) -> [Handle] {
        var found = Set(footprint.keys.compactMap { byKey[$0] })
        if let name, let holder = byName[name] { found.insert(holder) }
        for (range, owner) in ranges where !found.contains(owner) {
            if footprint.keys.contains(where: range.contains)
                || footprint.ranges.contains(where: range.overlaps)
            {
                found.insert(owner)
            }
        }
        if !footprint.ranges.isEmpty {
            for handle in entries.handles {
                guard let keys = entries[handle]?.lock.footprint.keys else { continue }
                if footprint.ranges.contains(where: keys.hasKey) { found.insert(handle) }
            }
        }
        return found.sorted { $0.index < $1.index }
    }

    /// Whether the lock's transaction may commit at or below a version that is issued already. Its
    /// commit timestamp is issued after all its locks are stored, or is at least `minCommit`.
    func mayCommit(_ handle: Handle, upTo version: Timestamp) -> Bool {
        guard let entry = entries[handle] else { return false }
        if let minCommit = entry.lock.minCommit { return minCommit <= version }
        return isStored(handle) && entry.lock.id.start < version
    }

    func isStored(_ handle: Handle) -> Bool { entries[handle]?.claimant == nil }
    func isEnding(_ handle: Handle) -> Bool { entries[handle]?.isEnding == true }

    /// Whether an async commit may have a timestamp for the key, but no stored intent yet.
    func hasAsyncClaim(on key: Key) -> Bool {
        !isEmpty
            && holders(of: Transaction.Footprint(keys: [key])).contains {
                entries[$0]?.isAsync == true && !isStored($0)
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

    mutating func claim(_ lock: PartLock, for write: WriteTask.Handle?, isAsync: Bool = false) {
        var lock = lock
        lock.written = []
        lock.footprint.keys.sort()
        let handle = entries.insert(Entry(lock: lock, claimant: write, isAsync: isAsync))
        byID[lock.id] = handle
        for key in lock.footprint.keys { byKey[key] = handle }
        if let name = lock.name { byName[name] = handle }
        ranges += lock.footprint.ranges.map { ($0, handle) }
    }

    /// The prewrite is in the next log entry.
    mutating func noteDecided(_ id: LockID, commitBytes: Int, minCommit: Timestamp?) {
        guard let handle = byID[id] else { return }
        entries[handle]?.lock.commitBytes = commitBytes
        entries[handle]?.lock.minCommit = minCommit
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

    mutating func extend(_ id: LockID, at now: Instant) {
        guard let handle = byID[id], entries[handle]?.claimant == nil else { return }
        let end = now + timeToLive
        entries[handle]?.expiresAt = end
        entries[handle]?.checkAt = end
        nextCheck = min(nextCheck, end)
    }

    func isAlive(_ id: LockID, at now: Instant) -> Bool {
        byID[id].flatMap { entries[$0] }.map { now < $0.expiresAt } ?? false
    }

    /// The locks whose primary has to be asked now. They are due again a little later.
    mutating func takeDue(at now: Instant) -> [PartLock] {
        var due: [PartLock] = []
        nextCheck = .distantFuture
        for handle in entries.handles {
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
        for key in entry.lock.footprint.keys { byKey[key] = nil }
        if let name = entry.lock.name { byName[name] = nil }
        ranges.removeAll { $0.owner == handle }
        if entries.isEmpty { (byKey, nextCheck) = ([:], .distantFuture) }
        return entry.waiting
    }
}

extension [Key] {
    /// A binary search; the keys are sorted.
    fileprivate func hasKey(in range: KeyRange) -> Bool {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if self[middle] < range.start { low = middle + 1 } else { high = middle }
        }
        return low < count && range.contains(self[low])
    }
}
