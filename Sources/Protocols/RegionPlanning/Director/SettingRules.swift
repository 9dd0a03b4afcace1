/// The settings that depend on the stores of the cluster: when they may change, and how
/// `asyncOutcomes` takes effect.
///
/// That takes two entries. History with one: (1) a gateway applies it, and leaves locks with their
/// results, (2) a store that has not applied it returns to an earlier program, (3) it finishes
/// those locks without an outcome, (4) a repetition of the request takes effect again.

internal import Base
internal import Placement
internal import Raft
internal import Replication

struct SettingRules {
    let state: ClusterState
    let surroundings: Director.Surroundings

    private var stores: [StoreID] {
        let placed = state.stores.filter { !$1.isLost }.keys
        return (state.isActive ? Array(placed) : surroundings.system.everyone.map(\.store)).sorted()
    }

    /// nil unless the store is connected.
    private func level(of store: StoreID) -> ProgramLevel? {
        store == surroundings.own ? .current : surroundings.levels[store]
    }

    /// An absent store is no obstacle, because the zone of the leaders must be able to change while
    /// it is down. The format waits for that store.
    func refusal(of change: PlacementSettings.Change) -> AdminAnswer? {
        guard change.level >= .release6 else { return nil }
        // The preference must be able to end after a store has returned to an earlier program.
        if change.leaderZone == "", change.asyncOutcomes == nil { return nil }
        if let store = stores.first(where: { level(of: $0) ?? .current < change.level }) {
            return .refused(
                .outdated,
                "Store \(store) runs an earlier version of Martlet. Nothing was done. Upgrade all "
                    + "nodes first.")
        }
        if change.asyncOutcomes == false, state.settings.asyncOutcomes {
            return .refused(
                .invalid,
                "async_outcomes cannot be turned off, because it changes the data format. Leave "
                    + "it out.")
        }
        guard let zone = change.leaderZone, !zone.isEmpty, zone != state.settings.leaderZone
        else { return nil }
        let zones = Set(
            stores.compactMap { surroundings.zones[$0] ?? state.stores[$0]?.labels["zone"] })
        guard !zones.contains(zone) else { return nil }
        let advice =
            zones.isEmpty
            ? "Start the nodes with --label zone=NAME first."
            : "Choose one of \(zones.sorted().joined(separator: ", "))."
        return .refused(.invalid, "No store is known to have the label zone=\(zone). \(advice)")
    }

    /// A single region commits in one phase, so it keeps the way back to an earlier release.
    /// - Parameter confirmed: the stores that have raised their format.
    func nextFormat(confirmed: Set<StoreID>) -> OutcomeFormat? {
        switch state.outcomeFormat {
        case .absent where state.settings.asyncOutcomes && surroundings.isSplit:
            stores.allSatisfy { level(of: $0) ?? .release1 >= .release6 } ? .raising : nil
        case .raising: stores.allSatisfy(confirmed.contains) ? .raised : nil
        case .absent, .raised: nil
        }
    }
}
