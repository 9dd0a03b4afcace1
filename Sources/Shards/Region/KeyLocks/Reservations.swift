/// The ranges of a region that transactions have reserved (`RangeReservation`), each with a lease.
internal import Base
internal import Transactions

struct Reservations: Sendable {
    /// Every new lock is compared with all of them. Further ones get room at a later renewal.
    private static let countMax = 256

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

    /// Whether the reservation has found room, and no other client has its turn in the range first.
    func isFirst(_ own: RangeReservation) -> Bool {
        let rivals = all.filter {
            $0.stopsWrites && $0.owner != own.owner && $0.range.overlaps(own.range)
        }
        return all.contains(own)
            && rivals.allSatisfy { own.owner < $0.owner && $0.cutoff != RangeReservation.closed }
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
        entries.removeAll(where: isReplaced)
        if entries.count < Self.countMax { entries.append(entry) }
        return !isKnown
    }

    mutating func remove(of id: OpenID, in range: KeyRange) {
        entries.removeAll { $0.content.owner == id && $0.content.range.overlaps(range) }
    }

    mutating func remove(expiredAt now: Instant) { entries.removeAll { $0.expiresAt <= now } }
}
