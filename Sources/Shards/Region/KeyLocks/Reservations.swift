/// The ranges of a region that transactions have reserved (`RangeReservation`), each with a lease.
internal import Base
internal import Transactions

struct Reservations: Sendable {
    /// Every new lock is compared with all of them. Further ones get room at a later renewal.
    private static let countMax = 256

    private var entries: [(content: RangeReservation, expiresAt: Instant)] = []

    var isEmpty: Bool { entries.isEmpty }
    var all: [RangeReservation] { entries.map(\.content) }
    var deadline: Instant { entries.map(\.expiresAt).min() ?? .distantFuture }

    func holdsBack(_ id: OpenID?, at key: Key, isTaker: Bool = true) -> Bool {
        entries.contains { $0.content.holdsBack(id, at: key, isTaker: isTaker) }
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
    mutating func set(_ new: RangeReservation, until end: Instant) -> Bool {
        let isKnown = entries.contains { $0.content == new }
        entries.removeAll { old, _ in
            old.owner == new.owner && old.stopsWrites == new.stopsWrites
                && old.range.overlaps(new.range)
        }
        if entries.count < Self.countMax { entries.append((new, end)) }
        return !isKnown
    }

    mutating func remove(of id: OpenID, in range: KeyRange) {
        entries.removeAll { $0.content.owner == id && $0.content.range.overlaps(range) }
    }

    mutating func remove(expiredAt now: Instant) { entries.removeAll { $0.expiresAt <= now } }
}
