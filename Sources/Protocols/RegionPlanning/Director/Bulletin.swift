/// What the director tells stores and the operator's log about the stores, without being asked.

internal import Base
internal import Placement
internal import Replication

struct Bulletin: Sendable {
    private enum Condition: Sendable { case present, down, dead }

    /// The stores that the log has last called absent.
    private var conditions: [StoreID: Condition] = [:]
    private var isRepairPaused = false
    private var nextPush = Instant.origin
    /// Positions in the chart, for what goes to some stores in rotation.
    private var pushCursor = 0
    private var countCursor = 0

    /// Sends a new state to this store, to removed stores and to the newest others. The rest gets
    /// it with the replies to their next reports.
    static func announce(
        _ new: ClusterState, after old: ClusterState, own: StoreID,
        into effects: inout [Director.Effect]
    ) {
        let removed = old.stores.keys.filter { new.stores[$0] == nil }.sorted()
        let added = new.stores.keys.filter { old.isActive && old.stores[$0] == nil }.sorted()
        for store in added {
            let text = "store \(store) has joined at \(new.table[store] ?? "")"
            effects.append(.note(PlacementNote("store_joined", text)))
        }
        for store in removed {
            effects.append(.note(PlacementNote("store_removed", "store \(store) is removed")))
        }
        let others = new.stores.filter { $0.key != own && !$0.value.isLost }.keys.sorted()
        let gone = removed.filter { old.stores[$0]?.isLost == false }
        // A removed store comes first, while this store still has its address.
        for store in gone + [own] + others.suffix(Limits.statePushes) {
            effects.append(.send(.state(new), to: store))
        }
    }

    mutating func tick(
        _ state: ClusterState, _ chart: StoreChart, _ liveness: StoreLiveness, at now: Instant,
        into effects: inout [Director.Effect]
    ) {
        noteChanges(state, chart, into: &effects)
        guard now >= nextPush else { return }
        let pause = chart.options.reportPause
        nextPush = now + pause
        // A store that does not report may not know that the cluster is active, or who leads it.
        let silent = Self.rotate(chart, from: &pushCursor, count: Limits.statePushes) { store in
            state.stores[store.id]?.isLost == false
                && liveness[store.id].map { now.since($0.heardAt) > pause * 2 } ?? true
        }
        for store in silent { effects.append(.send(.state(state), to: store)) }
    }

    mutating func leaderCounts(
        for receiver: StoreID, _ chart: StoreChart, _ liveness: StoreLiveness
    ) -> [StoreID: Int] {
        let stores = Self.rotate(chart, from: &countCursor, count: Limits.leaderCountsPerReply) {
            $0.id != receiver && $0.isServing && $0.isPresent
        }
        var counts = [StoreID: Int](minimumCapacity: stores.count)
        for store in stores { counts[store] = liveness[store]?.leaderCount }
        return counts
    }

    private static func rotate(
        _ chart: StoreChart, from cursor: inout Int, count: Int,
        where isIncluded: (StoreChart.Store) -> Bool
    ) -> [StoreID] {
        var found: [StoreID] = []
        for _ in chart.stores.indices {
            guard found.count < count else { break }
            cursor = (cursor + 1) % chart.stores.count
            if isIncluded(chart.stores[cursor]) { found.append(chart.stores[cursor].id) }
        }
        return found
    }

    private mutating func noteChanges(
        _ state: ClusterState, _ chart: StoreChart, into effects: inout [Director.Effect]
    ) {
        conditions = conditions.filter { state.stores[$0.key] != nil }
        for store in chart.stores where store.hasJoined && store.intent != .leave {
            let condition: Condition = store.isPresent ? .present : store.isDead ? .dead : .down
            guard condition != conditions[store.id] ?? .present else { continue }
            conditions[store.id] = condition == .present ? nil : condition
            let (event, fact) =
                switch condition {
                case .present: ("store_up", "reports again")
                case .down: ("store_down", "does not report")
                case .dead: ("store_dead", "counts as dead, and other stores take its replicas")
                }
            let text = "store \(store.id) \(fact)"
            effects.append(.note(PlacementNote(event, text, isWarning: condition != .present)))
        }
        guard chart.isRepairPaused != isRepairPaused else { return }
        isRepairPaused.toggle()
        effects.append(
            .note(
                isRepairPaused
                    ? PlacementNote("repair_paused", Obstacle.repairPaused.text, isWarning: true)
                    : PlacementNote("repair_resumed", "dead stores are replaced again")))
    }
}
