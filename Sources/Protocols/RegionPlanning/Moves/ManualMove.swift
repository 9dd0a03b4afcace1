/// Checks a move that an operator requests. The request is repeated until the move is done, also
/// to a new planner.

internal import Base
internal import Placement
internal import Raft
internal import Replication

struct ManualMove {
    let region: GroupID
    let source: StoreID
    let target: StoreID

    /// Returns the answer, and the move if it has to begin.
    func check(
        _ state: ClusterState, _ map: ClusterMap, _ chart: StoreChart, _ moves: Moves
    ) -> (AdminAnswer, Plan?) {
        for store in [source, target] where state.stores[store] == nil {
            return (Admissions.notFound(store, in: state.table), nil)
        }
        guard source != target else { return (conflict("Name two different stores."), nil) }
        guard map.isComplete, let entry = map[region], entry.isMovable else {
            let isMissing = map.isComplete && map[region] == nil && !map.isAnySplitUnreported
            let text = "Region \(region) waits until all regions have reported."
            return (isMissing ? ClusterMap.notFound(region) : .inProgress(text), nil)
        }
        let members = entry.record.membership
        let isThere = members.member(on: target).map(members.isVoter) ?? false
        guard members.member(on: source).map(members.isVoter) == true else {
            let text = "Store \(source) has no voter of region \(region). See martlet region list."
            return (isThere ? .done : conflict(text), nil)
        }
        let progress = AdminAnswer.inProgress("Region \(region) is moving to store \(target).")
        let plan = Plan(
            from: source, to: target, sender: source, cause: .manual,
            reason: "an operator has requested it")
        if let move = moves[region] {
            // After a change of the planner, the same move may have been given another source.
            if move.to == target, move.cancellation == nil {
                if move.cause == .manual, move.from == source { return (progress, nil) }
                if move.cause != .manual { return (progress, plan) }
            }
            return (.refused(.busy, "Region \(region) is being moved already. Try again."), nil)
        }
        guard chart.hasMajority(members.voters.ids) else {
            return (conflict("Most voters of region \(region) are absent. Start them first."), nil)
        }
        if isThere {
            // A sole voter is removed only after the promotion.
            guard members.voters.ids.count > chart.wantedVoters(of: region) else {
                let text = "Store \(target) has region \(region) already. Choose another store."
                return (conflict(text), nil)
            }
        } else if let refusal = refusal(of: entry.record, chart) {
            return (refusal, nil)
        }
        return (progress, plan)
    }

    private func refusal(of record: MapRecord, _ chart: StoreChart) -> AdminAnswer? {
        guard let index = chart.index(of: target), chart.stores[index].intent == .serve else {
            return conflict("Store \(target) is being emptied or removed. Choose another store.")
        }
        let store = chart.stores[index]
        guard store.isPresent else {
            return conflict("Store \(target) does not report. Start it, or choose another store.")
        }
        guard record.membership.member(on: target) == nil else { return nil }
        guard chart.hasRoom(on: index, for: record.bytes, isRepair: false) else {
            return conflict(
                "Store \(target) would be more than \(Limits.fillPercent) % full, or have too many "
                    + "regions. Choose another store.")
        }
        let load = max(store.incoming, chart[source]?.outgoing ?? 0)
        guard load < 2 * Limits.movesPerStore, record.membership.learners.isEmpty else {
            return .refused(.busy, "Other moves have to end first. See martlet moves.")
        }
        return nil
    }

    private func conflict(_ text: String) -> AdminAnswer { .refused(.conflict, text) }
}
