/// The ranges of a region for which commits wait (`RangeReservation`), each with a lease.
internal import Base
internal import Transactions

struct Reservations: Sendable {
    /// Every new lock is compared with all of them. Further ones get room at a later renewal.
    private static let countMax = 256

    private var entries: [(content: RangeReservation, expiresAt: Instant)] = []

    var isEmpty: Bool { entries.isEmpty }
    var all: [RangeReservation] { entries.map(\.content) }
    var deadline: Instant { entries.map(\.expiresAt).min() ?? .distantFuture }

    func holdsBack(_ id: OpenID, at key: Key) -> Bool {
        entries.contains { $0.content.holdsBack(id, at: key) }
    }

    /// Replaces those of the same owner in the range. Returns false if it only renews one.
    mutating func set(_ new: RangeReservation, until end: Instant) -> Bool {
        let isKnown = entries.contains { $0.content == new }
        remove(of: new.owner, in: new.range)
        if entries.count < Self.countMax { entries.append((new, end)) }
        return !isKnown
    }

    mutating func remove(of id: OpenID, in range: KeyRange) {
        entries.removeAll { $0.content.owner == id && $0.content.range.overlaps(range) }
    }

    mutating func remove(expiredAt now: Instant) { entries.removeAll { $0.expiresAt <= now } }
}
