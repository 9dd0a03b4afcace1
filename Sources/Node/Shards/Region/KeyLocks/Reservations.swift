/// The ranges of a region that transactions have reserved (`RangeReservation`), each with a lease.
internal import Base
internal import Transactions

struct Reservations: Sendable {
    private struct Entry: Sendable {
        let content: RangeReservation
        let expiresAt: Instant
        /// The same with a cutoff that admits all who were waiting when it last moved. History
        /// otherwise: (1) the owner's clock is behind, (2) no cutoff reaches a waiter, (3) a cycle
        /// through the reservation lasts until a timeout.
        var effective: RangeReservation
    }

    private var entries: [Entry] = []

    var isEmpty: Bool { entries.isEmpty }
    var all: [RangeReservation] { entries.map(\.content) }
    var deadline: Instant { entries.map(\.expiresAt).min() ?? .distantFuture }

    func holdsBack(_ id: OpenID?, at key: Key, isTaker: Bool = true) -> Bool {
        entries.contains { $0.effective.holdsBack(id, at: key, isTaker: isTaker) }
    }

    /// The number of other clients that have their turns in the range first; nil if the reservation
    /// has found no room. It may find some at a later renewal.
    func turnsAhead(of own: RangeReservation) -> Int? {
        guard entries.contains(where: { $0.content == own }) else { return nil }
        return entries.lazy.map(\.content).count {
            $0.stopsWrites && $0.owner != own.owner && $0.range.overlaps(own.range)
                && ($0.owner < own.owner || $0.cutoff == RangeReservation.closed)
        }
    }

    /// Replaces those of the same owner and kind in the range. Returns false if it only renews one.
    /// - Parameter youngestWaiter: when the youngest transaction that waits in the range began.
    mutating func set(
        _ new: RangeReservation, until end: Instant, youngestWaiter: () -> WallTime? = { nil }
    ) -> Bool {
        func isReplaced(_ old: Entry) -> Bool {
            old.content.owner == new.owner && old.content.stopsWrites == new.stopsWrites
                && old.content.range.overlaps(new.range)
        }
        let isKnown = entries.contains { $0.content == new }
        var entry = Entry(content: new, expiresAt: end, effective: new)
        if new.cutoff != RangeReservation.closed, let old = entries.first(where: isReplaced) {
            let hasMoved = old.content.cutoff != new.cutoff
            let admitted = hasMoved ? youngestWaiter() : old.effective.cutoff
            entry.effective.cutoff = max(new.cutoff, admitted ?? new.cutoff)
        }
        let hasPlace = entries.contains(where: isReplaced) || hasRoom(for: new.owner.caller)
        entries.removeAll(where: isReplaced)
        if hasPlace { entries.append(entry) }
        return !isKnown
    }

    private func hasRoom(for caller: Headroom.Caller) -> Bool {
        let excess = entries.count - Limits.reservedRangesPerRegion
        return excess < 0
            || Headroom(beyond: Limits.reservedRangesPerRegion).admits(
                1, to: caller, holding: entries.count { $0.content.owner.caller == caller },
                excess: excess)
    }

    mutating func remove(of id: OpenID, in range: KeyRange) {
        entries.removeAll { $0.content.owner == id && $0.content.range.overlaps(range) }
    }

    mutating func remove(expiredAt now: Instant) { entries.removeAll { $0.expiresAt <= now } }
}
