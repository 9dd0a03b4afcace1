/// The locks of open transactions in one region, and the writes that wait for them.
///
/// Each key has its holders, and a queue in the order of arrival (`LockLine`). After a release, the
/// ordinary writes at the head of the queue are called together, and the next transaction gets the
/// lock when they have left. History otherwise: (1) a write is woken, and waits for the two-phase
/// commit of the last holder, (2) it finds the next holder, and goes to the end of the queue.
///
/// A transaction has a lease for its locks and also for its place in a queue. History otherwise:
/// (1) a node with 100 waiters dies, (2) each of them gets the key, and keeps it for a whole lease.
///
/// While keys are *sealed* for the next leader (`Region+LockHandover`), none gets a new holder or
/// waiter, and no lease ends. A woken write asks again, and so learns how its wait has ended.
package import Base
internal import DequeModule
internal import Replication
package import Transactions

package struct KeyLocks: Sendable {
    /// It lasts from the first wait of a write until that leaves.
    private struct Wait: Sendable {
        var end: Instant
        var result: Turn?
    }

    /// The least time between two searches for overdue waits, each of which visits all waits.
    private static let searchPause = Duration.milliseconds(10)

    private let lease: Duration
    private let wakesPerTurn: Int
    private(set) var lines = LockLines()
    private(set) var reservations = Reservations()
    private var leases: [OpenID: Instant] = [:]
    private var waits: [WriteTask.Handle: Wait] = [:]
    private var sealed: KeyRange?
    /// The keys of the region. Those that a split has given away may stay in the lines for some
    /// turns, but are not granted.
    private(set) var ownKeys = KeyRange.all
    /// No lease and no wait ends before this time.
    private var expiry = Instant.distantFuture
    private var backlog = LockBacklog()

    package init(lease: Duration, wakesPerTurn: Int = Limits.lockWakesPerTurn) {
        (self.lease, self.wakesPerTurn) = (lease, wakesPerTurn)
    }

    // Hot path: every versioned write.
    package var isEmpty: Bool { lines.all.isEmpty && waits.isEmpty && reservations.isEmpty }
    var count: Int { lines.all.count }
    package var deadline: Instant { backlog.isEmpty ? expiry : .origin }

    func isSealed(_ range: KeyRange) -> Bool { sealed?.overlaps(range) == true }
    private func isSealed(_ key: Key) -> Bool { sealed?.contains(key) == true }

    func hasWaited(_ write: WriteTask.Handle) -> Bool { waits[write] != nil }
    func endOfWait(_ write: WriteTask.Handle) -> Instant? { waits[write]?.end }

    func isQueued(_ write: WriteTask.Handle) -> Bool {
        lines.place(of: write).map { !lines.isCalled($0) } ?? false
    }

    // MARK: Taking and passing

    /// Takes the keys in their order. Even with a wait of zero, the taker waits for called writes.
    /// - Parameter limit: the end of all waits, including that for called writes.
    package mutating func take(
        _ hold: KeyHold, for write: WriteTask.Handle, until limit: Instant, at now: Instant,
        on work: inout CoreWork
    ) -> Turn {
        if let result = waits[write]?.result { return result }
        guard !isQueued(write) else { return .waits }
        guard !hold.keys.contains(where: { isSealed($0.key) }) else { return .dismissed }
        let id = hold.holder
        if leases[id] == nil || waits[write] == nil { extendLease(of: id, at: now) }
        for lock in hold.keys {
            let (key, held) = (lock.key, lines.all[lock.key]?.mode(of: id))
            if let held, held >= lock.mode { continue }
            let end = waits[write]?.end ?? (hold.wait > .zero ? min(limit, now + hold.wait) : limit)
            let claim: LockLines.Claim =
                hold.wait == .zero ? .attempt : held ?? lock.upgradedFrom == nil ? .lock : .upgrade
            let place = LockLines.Place(
                key: key, id: id, claim: claim, mode: lock.mode, write: write, end: end)
            let isStopped = isStopped(place)
            if let number = lines.vacant.first(of: id, at: key) {
                attach(place, to: number)
            } else if !isStopped, lines.all[key]?.hasCalledWrite(against: lock.mode) != true {
                guard lines.hasRoom(toLock: key, for: id) else { return .noRoomToLock }
                grant(key, to: id, as: lock.mode, on: &work)
                continue
            } else if claim == .attempt, isStopped {
                return .held(key)
            } else if !enqueue(place) {
                return .noRoomToWait
            }
            advance(key, on: &work)
            return .waits
        }
        return .passes
    }

    /// Decides on a write that takes no lock. It waits once at most, and for one key.
    /// - Parameter end: nil if it may not wait.
    package mutating func pass(
        _ write: WriteTask.Handle, _ demand: LockDemand, of id: OpenID?,
        until end: Instant?, on work: inout CoreWork
    ) -> Turn {
        if let result = waits[write]?.result { return result }
        func place(at key: Key, until end: Instant) -> LockLines.Place {
            let mode = demand.mode(of: key) ?? .exclusive
            return .init(key: key, id: id, claim: .passage, mode: mode, write: write, end: end)
        }
        if let id, let end, waits[write] == nil,
            let number = lines.vacant.first(of: id, among: demand),
            let key = lines.places[number]?.key
        {
            let (old, new) = (lines.places[number]?.mode, place(at: key, until: end))
            attach(new, to: number)
            if !lines.isCalled(number) {
                // Thousands of writes may return, and each `advance` would walk the whole queue.
                let isHeld = lines.all[key]?.hasHolder(against: new.mode, besides: id) == true
                if !isHeld || new.mode != old { advance(key, on: &work) }
                return .waits
            }
        }
        guard !isQueued(write) else { return .waits }
        let own = lines.place(of: write).flatMap { lines.places[$0]?.key }
        guard let busy = obstacle(to: id, among: demand, besides: own) else { return .passes }
        guard let end, waits[write] == nil else { return .held(busy) }
        guard !isSealed(busy) else { return .dismissed }
        return enqueue(place(at: busy, until: end)) ? .waits : .noRoomToWait
    }

    /// Lets a write ask again in a later turn, after the others that were postponed.
    package mutating func postpone(_ write: WriteTask.Handle) { backlog.writes.append(write) }

    // MARK: Queues

    private mutating func enqueue(_ place: LockLines.Place) -> Bool {
        guard lines.hasRoom(for: place) else { return false }
        lines.append(place)
        beginWait(at: place)
        return true
    }

    /// The `wait_seconds` of a transaction do not begin anew when it returns to its place.
    private mutating func attach(_ new: LockLines.Place, to number: LockLines.Number) {
        var place = new
        if let old = lines.places[number], old.isTaker { place.end = min(old.end, new.end) }
        lines.attach(place, to: number)
        beginWait(at: place)
    }

    private mutating func beginWait(at place: LockLines.Place) {
        guard let write = place.write else { return }
        (waits[write], expiry) = (Wait(end: place.end), min(expiry, place.end))
    }

    private mutating func grant(
        _ key: Key, to id: OpenID, as mode: LockMode, on work: inout CoreWork
    ) {
        lines.add(.init(id, mode), at: key)
        // A command that was sent again must not wait for its own first copy.
        for own in lines.places(of: id) {
            guard let place = lines.places[own], place.key == key, place.mode <= mode else {
                continue
            }
            if let write = lines.remove(own)?.write { work.admitAgain([write]) }
        }
    }

    /// Gives a key to all waiters whose turn has come.
    private mutating func advance(_ key: Key, on work: inout CoreWork) {
        guard !isSealed(key), ownKeys.contains(key) else { return }
        while let (number, hasFailed) = next(at: key), let place = lines.places[number] {
            guard hasTime(work) else { return backlog.add(key) }
            if hasFailed {
                endWait(number, .held(key), on: &work)
                continue
            }
            work.lockWakes += 1
            if place.isTaker, let id = place.id {
                grant(key, to: id, as: place.mode, on: &work)
            } else {
                lines.call(number)
                if let write = place.write { work.admitAgain([write]) }
            }
        }
    }

    private mutating func advanceAll(on work: inout CoreWork) {
        for key in lines.keysOfPlaces { backlog.add(key) }
        catchUp(on: &work)
    }

    private func hasTime(_ work: borrowing CoreWork) -> Bool { work.lockWakes < wakesPerTurn }

    /// The visit of a key counts like a woken write.
    private mutating func catchUp(on work: inout CoreWork) {
        wakeEnded(on: &work)
        while hasTime(work), let key = backlog.takeKey() {
            advance(key, on: &work)
            work.lockWakes += 1
        }
    }

    private mutating func wakeEnded(on work: inout CoreWork) {
        while hasTime(work), let write = backlog.writes.popFirst() {
            work.admitAgain([write])
            work.lockWakes += 1
        }
    }

    private mutating func wake(
        _ write: WriteTask.Handle, with result: Turn, on work: inout CoreWork
    ) {
        waits[write]?.result = result
        backlog.writes.append(write)
        wakeEnded(on: &work)
    }

    /// Removes a place, and wakes its write with this result unless it was called.
    private mutating func endWait(
        _ number: LockLines.Number, _ result: Turn, on work: inout CoreWork
    ) {
        let wasCalled = lines.isCalled(number)
        guard let write = lines.remove(number)?.write, !wasCalled else {
            return work.lockWakes += 1
        }
        wake(write, with: result, on: &work)
    }

    /// Keeps the place of an ordinary write that its gateway will send again, for one lease.
    package mutating func expectReturn(of write: WriteTask.Handle, at now: Instant) {
        guard let number = lines.place(of: write), let place = lines.places[number],
            !place.isTaker, place.id != nil
        else { return }
        lines.detach(number, until: now + lease)
        expiry = min(expiry, now + lease)
    }

    /// The place of a transaction stays until that releases the key, or its wait or lease ends.
    // Hot path: every versioned write.
    package mutating func leave(_ write: WriteTask.Handle, on work: inout CoreWork) {
        guard !waits.isEmpty, waits.removeValue(forKey: write) != nil,
            let number = lines.place(of: write), let place = lines.places[number]
        else { return }
        guard !place.isTaker else { return lines.detach(number, until: place.end) }
        lines.remove(number)
        advance(place.key, on: &work)
    }

    // MARK: Holders

    /// Notes the version at which a transaction is told of its locks.
    /// - Returns: false if the next leader would not know that, so that it must not be told.
    package mutating func confirm(_ hold: KeyHold, at version: Timestamp) -> Bool {
        guard !hold.keys.contains(where: { isSealed($0.key) }) else { return false }
        for lock in hold.keys { lines.confirm(lock.key, of: hold.holder, at: version) }
        return true
    }

    /// Takes back a grant of which the transaction was never told, and which it will not release.
    /// - Returns: false if the next leader would still know the grant.
    package mutating func revoke(_ key: Key, of id: OpenID, on work: inout CoreWork) -> Bool {
        guard !isSealed(key) else { return false }
        let told = lines.all[key]?.grants.last { $0.id == id && $0.since != nil }
        release(id, [key], keeping: told?.mode, on: &work)
        return true
    }

    private mutating func extendLease(of id: OpenID, at now: Instant) {
        (leases[id], expiry) = (now + lease, min(expiry, now + lease))
    }

    /// Returns false if the transaction has lost some of its locks in the range.
    package mutating func renew(_ renewal: LeaseRenewal, at now: Instant) -> Bool {
        leases[renewal.id]? = now + lease
        let held = lines.heldKeys[renewal.id]?[renewal.range].count ?? 0
        return held >= renewal.count
    }

    /// Releases some locks of a transaction and its places in their queues, or with nil all.
    /// - Parameter mode: the mode that the named locks keep at most; nil if they end.
    package mutating func release(
        _ id: OpenID, _ keys: Set<Key>? = nil, keeping mode: LockMode? = nil,
        on work: inout CoreWork
    ) {
        var awaited: [Key] = []
        for number in lines.places(of: id) {
            guard let key = lines.places[number]?.key, keys?.contains(key) != false else {
                continue
            }
            endWait(number, .dismissed, on: &work)
            awaited.append(key)
        }
        if let keys, let mode {
            for key in keys { lines.weaken(key, of: id, to: mode) }
            awaited += keys
        } else {
            awaited += lines.free(keys, of: id)
        }
        if keys == nil { leases[id] = nil }
        for key in awaited.sorted() { advance(key, on: &work) }
        if isEmpty, leases.isEmpty { expiry = .distantFuture }
    }

    package mutating func reserve(_ new: RangeReservation, at now: Instant, on work: inout CoreWork)
    {
        expiry = min(expiry, now + lease)
        let hasChanged = reservations.set(new, until: now + lease) { [places = lines.places] in
            places.values.compactMap { new.range.contains($0.key) ? $0.id?.startedAt : nil }.max()
        }
        if hasChanged { advanceAll(on: &work) }
    }

    package mutating func unreserve(_ range: KeyRange, of id: OpenID, on work: inout CoreWork) {
        reservations.remove(of: id, in: range)
        advanceAll(on: &work)
    }

    /// Continues the backlog, and ends the waits, leases and reservations whose time is over. If
    /// the turn has no time for all of them, `expiry` stays due.
    package mutating func expire(at now: Instant, on work: inout CoreWork) {
        backlog.freeSomeMemory()
        forgetStrays(on: &work)
        catchUp(on: &work)
        guard expiry <= now else { return }
        let lapsed = sealed == nil ? Set(leases.filter { $0.value <= now }.keys) : []
        let overdue = lines.places.compactMap { number, place -> LockLines.Number? in
            if place.id.map(lapsed.contains) == true { return number }
            guard place.end <= now else { return nil }
            return (place.write == nil ? sealed == nil : !lines.isCalled(number)) ? number : nil
        }
        for number in overdue.sorted() {
            guard hasTime(work) else { return }
            guard let place = lines.places[number] else { continue }
            endWait(number, place.end <= now ? .timedOut(place.key) : .dismissed, on: &work)
        }
        var freed = 0
        for id in lapsed.sorted() {
            guard freed < LockBacklog.keysLapsedPerTurn else { return }
            freed += lines.heldKeys[id]?.all.count ?? 0
            release(id, on: &work)
        }
        reservations.remove(expiredAt: now)
        advanceAll(on: &work)
        let ends = Array(leases.values) + lines.places.values.map(\.end) + [reservations.deadline]
        expiry = max(ends.filter { $0 > now }.min() ?? .distantFuture, now + Self.searchPause)
    }

    // MARK: Changes of the leader and of the range

    /// Seals `range` instead of the keys that were sealed before; nil seals none.
    /// - Parameter renews: all leases begin anew, because renewals may not have found the leader.
    package mutating func seal(
        _ range: KeyRange?, renews: Bool = true, at now: Instant, on work: inout CoreWork
    ) {
        guard let old = exchange(&sealed, with: range), old != range, range != .all else { return }
        for id in Array(leases.keys) where renews { extendLease(of: id, at: now) }
        for (number, place) in lines.places where renews && place.write == nil && !place.isTaker {
            lines.detach(number, until: now + lease)
        }
        expiry = now
        advanceAll(on: &work)
    }

    /// Takes over the locks of an earlier leader. They are sealed at first.
    package mutating func inherit(_ found: LockInheritance, at now: Instant) {
        (lines, sealed) = (found.lines, .all)
        for id in lines.holdersAndTakers { extendLease(of: id, at: now) }
        for one in found.reader.reservations { _ = reservations.set(one, until: now + lease) }
    }

    mutating func discard(_ unused: consuming LockLines) { backlog.discard(unused) }

    /// Forgets the keys outside a range, or with nil everything. All queued writes are dismissed,
    /// because their requests may have keys on both sides. Those inside keep their places.
    package mutating func keep(inside range: KeyRange?, on work: inout CoreWork) {
        (ownKeys, backlog.strays) = (range ?? .all, ([], []))
        for number in lines.places.keys.sorted() {
            guard let place = lines.places[number] else { continue }
            if !ownKeys.contains(place.key) {
                backlog.strays.places.append(number)
            } else if let write = place.write, !lines.isCalled(number) {
                wake(write, with: .dismissed, on: &work)
            }
        }
        backlog.strays.holders = range == nil ? [] : Array(lines.heldKeys.keys)
        guard range == nil else { return forgetStrays(on: &work) }
        discard(exchange(&lines, with: LockLines()))
        (leases, reservations, sealed, expiry) = ([:], Reservations(), nil, .distantFuture)
    }

    private mutating func forgetStrays(on work: inout CoreWork) {
        while hasTime(work), let number = backlog.strays.places.popFirst() {
            endWait(number, .dismissed, on: &work)
        }
        backlog.freeStrays(in: &lines, outside: ownKeys)
    }
}
