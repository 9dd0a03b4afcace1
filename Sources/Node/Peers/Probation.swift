/// Decides whether a store that has started may take part. Until then it only shows its `Lineage`
/// to the stores with which it shares regions, and they remember nothing of it.
///
/// An absent store may be the only one that could object. Waiting for all would keep a cluster with
/// one dead store from restarting, so only a directory whose files were copied or moved does that.
package import Base
package import Replication

package struct Probation: Sendable {
    package enum Answer: Hashable, Sendable {
        case accepted
        case unreachable
        /// Another store knows that the cluster has removed that one. A majority of the remaining
        /// stores has committed the removal, and so has all that the removed store could tell.
        case removed
        /// That store is connected to another process of this one, which may just have ended.
        case occupied
    }

    package enum State: Hashable, Sendable {
        /// Some first answers are missing.
        case asking
        /// A moved directory needs the answers of these stores.
        case waiting(for: [StoreID])
        case occupied
        case passed
        /// Another process of this store keeps running.
        case duplicate
    }

    private let isMoved: Bool
    private var unanswered: Set<StoreID>
    private var unreachable: Set<StoreID> = []
    /// The first and the last time at which each store has said so.
    private var occupied: [StoreID: (first: Instant, last: Instant)] = [:]

    package init(asking stores: Set<StoreID>, isMoved: Bool) {
        (unanswered, self.isMoved) = (stores, isMoved)
    }

    /// Other stores than the asked ones count only if they object.
    package mutating func take(_ answer: Answer, from store: StoreID, at now: Instant) {
        let isAsked = unanswered.remove(store) != nil || unreachable.contains(store)
        switch answer {
        case .accepted, .removed: unreachable.remove(store)
        case .unreachable, .occupied: if isAsked { unreachable.insert(store) }
        }
        occupied[store] = answer == .occupied ? (occupied[store]?.first ?? now, now) : nil
    }

    /// The stores about whose removal a greeting asks.
    package var awaited: [StoreID] {
        isMoved ? Array(unreachable.sorted().prefix(Limits.storesAwaited)) : []
    }

    package var state: State {
        guard occupied.isEmpty else {
            let lasts = occupied.values.contains { $0.first + Limits.duplicateWait <= $0.last }
            return lasts ? .duplicate : .occupied
        }
        guard unanswered.isEmpty else { return .asking }
        return isMoved && !unreachable.isEmpty ? .waiting(for: unreachable.sorted()) : .passed
    }
}
