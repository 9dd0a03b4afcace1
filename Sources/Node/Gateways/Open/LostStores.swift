/// Since when the stores are unreachable whose connections have broken.
///
/// A call waits for its coordinator until that has been away for `Limits.leaderWait`, and then asks
/// the record. This time counts from the loss, so that not every call waits for it again.
internal import Base
internal import Replication
internal import Transactions

struct LostStores: Sendable {
    private var losses: [StoreID: Now] = [:]

    /// - Parameter now: has the time by which transactions are dated.
    mutating func note(_ store: StoreID, at now: Now) { losses[store] = losses[store] ?? now }

    mutating func forget(connectedIn levels: ClusterLevel) {
        losses = losses.filter { levels[$0.key] == nil }
    }

    /// Returns nil for a transaction that has begun after the loss, because its store has returned.
    func loss(ofCoordinator id: OpenID) -> Instant? {
        losses[StoreID(id.store)].flatMap { id.startedAt <= $0.wall ? $0.instant : nil }
    }
}
