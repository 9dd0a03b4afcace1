/// The stores of an active cluster for `/v1/stores`: from the planner's overview, or else from the
/// store's own copy of the cluster state.
package import API
package import Node
package import Placement
internal import Raft
package import Replication

package struct StoreListing: Sendable {
    private let own: StoreID
    private let state: ClusterState
    private let overview: ClusterOverview?
    private let leader: StoreID?
    private let system: Membership

    /// - Parameter status: that of the local replica of region 1, if there is one.
    package init(
        own: StoreID, state: ClusterState, overview: ClusterOverview?, status: GroupStatus?
    ) {
        self.own = own
        self.state = state
        self.overview = overview
        leader = overview?.leader ?? status?.leader?.store
        let local = status?.membership ?? Membership()
        system = local.number > state.system.number ? local : state.system
    }

    /// - Parameters:
    ///   - reaches: whether this store has a connection to another; nil if it needs none.
    ///   - address: what a store has stated last, which is newer than the table.
    package func stores(
        reaches: (StoreID) -> Bool?, address: (StoreID) -> String?
    ) -> [StoreReport] {
        let placed = overview?.stores ?? state.stores.keys.map { known($0, reaches($0) ?? false) }
        return placed.sorted { $0.id < $1.id }.map { store in
            var report = StoreReport(
                store: store.id, address: address(store.id) ?? store.address,
                role: store.id == leader ? .leader : store.hasReported ? .voter : .learner,
                isReachable: store.id == own || reaches(store.id) ?? store.isPresent)
            report.placement = store
            report.isSystemVoter = system.member(on: store.id).map(system.isVoter) ?? false
            return report
        }
    }

    private func known(_ id: StoreID, _ isConnected: Bool) -> ClusterOverview.Store {
        let record = state.stores[id] ?? StoreRecord()
        var store = ClusterOverview.Store(id)
        store.address = state.table[id] ?? ""
        store.isPresent = id == own || isConnected
        store.hasReported = record.hasReported
        store.labels = record.labels
        store.state =
            switch record.intent {
            case .serve: store.isPresent ? .up : .down
            case .empty: .emptying
            case .leave: .leaving
            }
        return store
    }
}
