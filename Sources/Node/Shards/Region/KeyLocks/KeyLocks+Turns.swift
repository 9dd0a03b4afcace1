/// Whose turn it is at a key, by the modes in its line and by the reservations.
package import Base
internal import DequeModule
package import Transactions

extension KeyLocks {
    package enum Turn: Hashable, Sendable {
        case passes, waits
        /// The key is not free, and the write may not wait for it here.
        case held(Key)
        case timedOut(Key)
        /// The gateway has to send the write again.
        case dismissed
        case noRoomToLock, noRoomToWait
    }

    /// The locks that the transaction has not held without a break since it was told of them.
    package func interrupted(of hold: KeyHold) -> [LockedKey] {
        hold.keys.filter { lock in
            guard let told = lock.since else { return false }
            let mode = lock.upgradedFrom ?? lock.mode
            return lines.all[lock.key]?.isHeld(by: hold.holder, as: mode, since: told) != true
        }
    }

    /// The first key that an ordinary write or a commit may not pass.
    func obstacle(to id: OpenID?, among demand: LockDemand, besides own: Key? = nil) -> Key? {
        func stops(_ key: Key, _ mode: LockMode) -> Bool {
            guard key != own else { return false }
            let claim: LockLines.Claim = lines.all[key]?.mode(of: id) == nil ? .passage : .upgrade
            return isStopped(.init(key: key, id: id, claim: claim, mode: mode, end: .origin))
        }
        if let found = demand.keys.first(where: stops) { return found.key }
        guard !demand.ranges.isEmpty else { return nil }
        let ranges = KeySet(Transaction.Footprint(ranges: demand.ranges))
        var first: Key?
        func consider(_ key: Key) {
            if first.map({ key < $0 }) != false, stops(key, .exclusive) { first = key }
        }
        // Each key of another holder except `own` stops the write, so two per range are enough.
        for (holder, held) in lines.heldKeys where holder != id {
            for range in ranges.ranges { for key in held[range].prefix(2) { consider(key) } }
        }
        for place in lines.places.values where ranges.contains(place.key) { consider(place.key) }
        return first
    }

    /// Whether a newcomer meets a holder, a reservation, or a waiter that it must not overtake.
    func isStopped(_ new: LockLines.Place) -> Bool {
        guard !isHeldBack(new) else { return true }
        guard let line = lines.all[new.key] else { return false }
        guard !line.hasHolder(against: new.mode, besides: new.id) else { return true }
        // Without any holder, the first waiter is about to become one.
        if new.claim == .upgrade || new.claim == .attempt && !line.grants.isEmpty { return false }
        return line.queue.contains { new.mode.conflicts(with: $0.mode) && !isHeldBack($0) }
    }

    /// The first waiter whose wait is over: it may go on, or it is an attempt that has failed.
    func next(at key: Key) -> (number: LockLines.Number, hasFailed: Bool)? {
        guard let line = lines.all[key] else { return nil }
        var ahead: LockMode?
        for waiter in line.queue where !isHeldBack(waiter) {
            if let ahead, line.endsQueue(ahead) { break }
            defer { ahead = waiter.mode.joined(with: ahead) }
            guard waiter.overtakes || !waiter.mode.conflicts(with: ahead),
                let place = lines.places[waiter.number]
            else { continue }
            if line.hasHolder(against: place.mode, besides: place.id) {
                if place.claim == .attempt { return (waiter.number, true) }
            } else if place.isTaker ? !line.hasCalledWrite(against: place.mode) : place.write != nil
            {
                return (waiter.number, false)
            }
        }
        return nil
    }

    private func isHeldBack(_ waiter: LockLine.Waiter) -> Bool {
        !reservations.isEmpty && lines.places[waiter.number].map(isHeldBack) == true
    }

    /// A holder passes, because the owner of the reservation waits for it.
    private func isHeldBack(_ place: LockLines.Place) -> Bool {
        reservations.holdsBack(place.id, at: place.key, isTaker: place.isTaker)
            && lines.all[place.key]?.mode(of: place.id) == nil
    }
}
