/// Detects a store that joins from the address of an unreachable member. That member has lost its
/// data directory, and the new store replaces it.
///
/// History: a machine lost its directory twice and left an unreachable member each time, until the
/// majority was lost. A voter gets a grace period, because it may return from another address or
/// with a disk that was mounted late.
internal import Base
internal import Raft
internal import Replication

struct VacatedPlaces: Sendable {
    enum Former {
        case noMember
        case mayCome(StoreID)
        case isGone(StoreID)
    }

    /// When a store first tried to join from each unreachable member's address.
    private var absentSince: [StoreID: Instant] = [:]

    mutating func former(
        at address: String, _ view: StoreChanges.View, at now: Instant
    ) -> Former {
        absentSince = absentSince.filter { view.absent.contains($0.key) }
        let absent = view.absent.filter { (view.addresses[$0] ?? view.table[$0]) == address }
        guard let store = absent.min(by: { $0.number < $1.number }) else { return .noMember }
        let since = absentSince[store] ?? now
        absentSince[store] = since
        let isLearner = view.membership.learners.contains { $0.store == store }
        return isLearner || now >= since + Limits.storeGoneAfter ? .isGone(store) : .mayCome(store)
    }
}
