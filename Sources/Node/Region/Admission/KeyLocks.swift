/// The locks of open transactions in one region, and the writes that wait for them.
///
/// Only the leader's memory has them. Each key has one holder, and a queue in the order of arrival.
/// A released lock passes directly to the next transaction in the queue. The ordinary writes before
/// that one are woken first, and go ahead until it begins to read. History otherwise: (1) a write
/// is woken, and waits for the two-phase commit of the last holder, (2) it finds the next holder,
/// and goes to the end of the queue, again and again.
///
/// A transaction has a lease for its locks and also for its place in a queue. History otherwise:
/// (1) a node with 100 waiters dies, (2) each of them gets the key, and keeps it for a whole lease.
internal import Base
internal import Transactions

struct KeyLocks: Sendable {
    private struct Lock: Sendable {
        var holder: OpenID
        /// The writes that were before the holder in the queue.
        var ahead: Set<WriteTask.Handle> = []
        var queue: [WriteTask.Handle] = []
    }

    private struct Holder: Sendable {
        var keys: [Key] = []
        var expiresAt: Instant
        /// The last of its writes that has waited.
        var waiter: WriteTask.Handle?
    }

    /// It lasts from the first wait of a write until that leaves.
    private struct Wait: Sendable {
        /// nil while the write is in no queue.
        var key: Key?
        let taker: OpenID?
        let end: Instant
    }

    /// Bytes of the locks of one region: 30 transactions with the most locks and short keys.
    private static let bytesMax = 64 << 20
    /// Waiting writes of one region. Other stores need room for their renewals beside them.
    private static let waitsMax = Limits.requestsFromPeers / 4

    private let lease: Duration
    private var locks: [Key: Lock] = [:]
    private var holders: [OpenID: Holder] = [:]
    private var waits: [WriteTask.Handle: Wait] = [:]
    private var byteCount = 0
    /// No lease and no wait ends before this time.
    private(set) var deadline = Instant.distantFuture

    init(lease: Duration) { self.lease = lease }

    var isEmpty: Bool { holders.isEmpty }
    var count: Int { locks.count }
    var isFull: Bool { byteCount >= Self.bytesMax || waits.count >= Self.waitsMax }

    // MARK: Taking and waiting

    /// Takes the keys in their order, and returns the first that another transaction has.
    mutating func take(_ hold: KeyHold, for write: WriteTask.Handle, at now: Instant) -> Key? {
        if holders[hold.holder] == nil || waits[write] == nil {
            holders[hold.holder, default: Holder(expiresAt: now)].expiresAt = now + lease
            deadline = min(deadline, now + lease)
        }
        for key in hold.keys.lazy.map(\.key) {
            if let holder = locks[key]?.holder {
                guard holder == hold.holder else { return key }
            } else {
                locks[key] = Lock(holder: hold.holder)
                holders[hold.holder]?.keys.append(key)
                byteCount += key.bytes.count + Limits.bytesPerOpenKey
            }
        }
        return nil
    }

    /// The holder reads the keys now, so no write may pass its locks any more.
    mutating func close(_ hold: KeyHold) {
        for lock in hold.keys { locks[lock.key]?.ahead = [] }
    }

    /// One of these keys that another transaction has.
    func obstacle(to write: WriteTask.Handle, among keys: Transaction.Footprint, of own: OpenID?)
        -> Key?
    {
        func stops(_ lock: Lock?) -> Bool {
            lock.map { $0.holder != own && !$0.ahead.contains(write) } ?? false
        }
        if let key = keys.keys.first(where: { stops(locks[$0]) }) { return key }
        guard !keys.ranges.isEmpty else { return nil }
        let ranges = KeySet(Transaction.Footprint(ranges: keys.ranges))
        return locks.lazy.filter { ranges.contains($0.key) && stops($0.value) }.map(\.key).min()
    }

    func hasWaited(_ write: WriteTask.Handle) -> Bool { waits[write] != nil }
    func isQueued(_ write: WriteTask.Handle) -> Bool { waits[write]?.key != nil }

    /// - Parameter end: counts only at the first wait.
    mutating func enqueue(
        _ write: WriteTask.Handle, of taker: OpenID?, at key: Key, until end: Instant
    ) {
        let wait = Wait(key: key, taker: taker, end: waits[write]?.end ?? end)
        waits[write] = wait
        locks[key]?.queue.append(write)
        if let taker { holders[taker]?.waiter = write }
        deadline = min(deadline, wait.end)
    }

    // Hot path: every versioned write.
    mutating func leave(_ write: WriteTask.Handle) {
        guard !waits.isEmpty, let key = waits.removeValue(forKey: write)?.key else { return }
        locks[key]?.queue.removeAll { $0 == write }
    }

    // MARK: Renewing and releasing

    /// Returns the number of its locks in the range.
    mutating func renew(_ id: OpenID, in range: KeyRange, at now: Instant) -> Int {
        holders[id]?.expiresAt = now + lease
        return holders[id]?.keys.count(where: range.contains) ?? 0
    }

    /// Releases some locks of a transaction, or without keys all.
    /// - Returns: the writes to wake, in their order.
    mutating func release(_ id: OpenID, _ keys: [Key] = []) -> [WriteTask.Handle] {
        let own: [Key]
        if keys.isEmpty {
            own = holders.removeValue(forKey: id)?.keys ?? []
        } else {
            let named = Set(keys)
            own = holders[id]?.keys.filter(named.contains) ?? []
            holders[id]?.keys.removeAll(where: named.contains)
        }
        let woken = own.flatMap { handOver($0) }
        if isEmpty { (locks, deadline) = ([:], .distantFuture) }
        return woken
    }

    private mutating func handOver(_ key: Key) -> [WriteTask.Handle] {
        guard var lock = locks.removeValue(forKey: key) else { return [] }
        let place = lock.queue.firstIndex { waits[$0]?.taker.flatMap { holders[$0] } != nil }
        var woken = lock.queue
        if let place, let next = waits[woken[place]]?.taker {
            lock.queue.removeFirst(place + 1)
            woken.removeLast(lock.queue.count)
            // A command that was sent again must not wait for its own first copy.
            if let copy = holders[next]?.waiter, copy != woken[place], waits[copy]?.key == key {
                lock.queue.removeAll { $0 == copy }
                woken.append(copy)
            }
            (lock.holder, lock.ahead) = (next, Set(woken[..<place]))
            locks[key] = lock
            holders[next]?.keys.append(key)
        } else {
            byteCount -= key.bytes.count + Limits.bytesPerOpenKey
        }
        for write in woken { waits[write]?.key = nil }
        return woken
    }

    /// Drops the locks outside a range, or with nil all, and returns all writes that waited.
    mutating func keep(inside range: KeyRange?) -> [WriteTask.Handle] {
        var woken: [WriteTask.Handle] = []
        for key in Set(waits.values.compactMap(\.key)).sorted() {
            woken += locks[key]?.queue ?? []
            locks[key]?.queue = []
        }
        for write in woken { waits[write]?.key = nil }
        for (id, holder) in holders {
            let outside = holder.keys.filter { range?.contains($0) != true }
            if range == nil || !outside.isEmpty { _ = release(id, range == nil ? [] : outside) }
        }
        return woken
    }

    struct Overdue {
        var write: WriteTask.Handle
        /// The lock for which it has waited long enough; nil if its lease has ended.
        var lock: KeyUse?
    }

    /// The writes that the caller ends, and the transactions that it releases after them.
    mutating func overdue(at now: Instant) -> (writes: [Overdue], holders: [OpenID]) {
        guard deadline <= now else { return ([], []) }
        let ends = holders.values.map(\.expiresAt) + waits.values.map(\.end)
        deadline = ends.filter { $0 > now }.min() ?? .distantFuture
        let writes = waits.compactMap { write, wait -> Overdue? in
            guard let key = wait.key, let holder = locks[key]?.holder else { return nil }
            if wait.end <= now { return Overdue(write: write, lock: KeyUse(holder, key)) }
            let leaseEnd = wait.taker.map { holders[$0]?.expiresAt ?? now } ?? .distantFuture
            return leaseEnd <= now ? Overdue(write: write) : nil
        }
        return (
            writes.sorted { $0.write.number < $1.write.number },
            holders.filter { $0.value.expiresAt <= now }.keys.sorted()
        )
    }

    // MARK: Questions

    /// The key for which a transaction waits, and its holder.
    func blocker(of id: OpenID) -> KeyUse? {
        guard let key = holders[id]?.waiter.flatMap({ waits[$0]?.key }) else { return nil }
        return locks[key].map { KeyUse($0.holder, key) }
    }

    var listing: [InspectionReport.Holder] {
        var waiterCounts: [OpenID: Int] = [:]
        for wait in waits.values {
            if let holder = wait.key.flatMap({ locks[$0]?.holder }) {
                waiterCounts[holder, default: 0] += 1
            }
        }
        return holders.compactMap { id, holder in
            var listed = InspectionReport.Holder(id)
            (listed.keyCount, listed.firstKey) = (holder.keys.count, holder.keys.first)
            (listed.waiterCount, listed.blocker) = (waiterCounts[id] ?? 0, blocker(of: id))
            return listed.keyCount > 0 || listed.blocker != nil ? listed : nil
        }
    }
}
