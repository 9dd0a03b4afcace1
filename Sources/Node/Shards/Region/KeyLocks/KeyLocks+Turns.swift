/// Whose turn it is at a key, by the modes in its line and by the reservations.
internal import Base
internal import DequeModule
internal import Transactions

extension KeyLocks {
    /// The first key that an ordinary write or a commit may not pass.
    func obstacle(to id: OpenID?, among demand: LockDemand, besides own: Key?) -> Key? {
        func stops(_ key: Key, _ mode: LockMode) -> Bool {
            guard key != own else { return false }
            let claim: LockLines.Claim = lines.all[key]?.mode(of: id) == nil ? .passage : .upgrade
            return isStopped(.init(key: key, id: id, claim: claim, mode: mode, end: .origin))
        }
        if let found = demand.keys.first(where: stops) { return found.key }
        guard !demand.ranges.isEmpty else { return nil }
        let ranges = KeySet(Transaction.Footprint(ranges: demand.ranges))
        return lines.all.keys.filter { ranges.contains($0) && stops($0, .exclusive) }.min()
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
            if ahead == .exclusive, line.overtakerCount == 0 { break }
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
