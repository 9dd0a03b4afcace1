/// Decides which stores join an active cluster, and which may be emptied or leave.

internal import Base
internal import Placement
internal import Replication

struct Admissions: Sendable {
    /// When a join has first and last named the address of each store.
    private var claims: [StoreID: (first: Instant, last: Instant)] = [:]

    mutating func join(
        at address: String, nonce: String?, _ ledger: inout StateLedger, _ liveness: StoreLiveness,
        at now: Instant
    ) -> AdminAnswer {
        let state = ledger.draft
        if let store = nonce.flatMap(state.table.store(withNonce:)),
            let record = state.stores[store], !record.hasReported, record.intent != .leave
        {
            return .joined(store)
        }
        let patience = liveness.options.pauses(Limits.pausesUntilLost)
        claims = claims.filter { state.stores[$0.key] != nil && now < $0.value.last + patience }
        var lost: [StoreID] = []
        for (store, record) in state.stores.filter({ state.table[$0.key] == address })
            .sorted(by: { $0.key < $1.key }) where !record.isLost
        {
            let first = claims[store]?.first ?? now
            claims[store] = (first, now)
            guard !record.hasReported || now >= first + patience else {
                return .refused(
                    .busy,
                    "Store \(store) was at \(address). Ask again: if it stays away for "
                        + "\(patience.text), it is removed.")
            }
            // A store that still reports has moved to another address.
            if !record.hasReported || !liveness.isPresent(store, at: now) { lost.append(store) }
        }
        if let refusal = Self.limit(of: state, without: lost) { return refusal }
        let store = StoreID(state.table.next)
        ledger.change { state in
            for former in lost {
                state.stores[former]?.intent = .leave
                state.stores[former]?.isLost = true
            }
            state.table.next += 1
            state.table.add(store, at: address, nonce: nonce)
            state.stores[store] = StoreRecord()
        }
        return .joined(store)
    }

    private static func limit(of state: ClusterState, without lost: [StoreID]) -> AdminAnswer? {
        guard state.stores.count < Limits.storesMax else {
            return .refused(
                .conflict, "A cluster has at most \(Limits.storesMax) stores. Remove one first.")
        }
        let joining = state.stores.filter {
            !$0.value.hasReported && $0.value.intent != .leave && !lost.contains($0.key)
        }
        guard joining.count >= Limits.storesJoiningActive, let first = joining.keys.min() else {
            return nil
        }
        return .refused(
            .tooManyJoining,
            "\(joining.count) stores have joined and not started yet. Start them, or remove "
                + "those that never will (DELETE /v1/stores/\(first)).")
    }

    static func notFound(_ store: StoreID, in table: StoreTable) -> AdminAnswer {
        let fact = table.hasRemoved(store) ? "has been removed" : "is not one of the cluster's"
        return .refused(.storeNotFound, "Store \(store) \(fact). List the stores: martlet stores.")
    }

    /// Refuses an emptying that would leave the replicas of the store no place.
    /// - Parameter others: the further stores that keep replicas.
    static func refusal(emptying store: StoreID, others: Int, replicas: Int) -> AdminAnswer? {
        guard others < replicas else { return nil }
        let lower = others > 0 ? ", or lower replicas (martlet settings --replicas \(others))" : ""
        return .refused(
            .conflict,
            "Without store \(store), \(others) stores would have to keep \(replicas) replicas of "
                + "each region. Add a store first\(lower).")
    }

    /// Refuses a removal after which the remaining stores, which then have every region, would have
    /// no majority.
    static func refusal(
        removing store: StoreID, from state: ClusterState, _ chart: StoreChart
    ) -> AdminAnswer? {
        let rest = chart.stores.filter {
            $0.id != store && $0.hasJoined && (state.stores[$0.id]?.intent ?? .leave) != .leave
        }
        guard rest.contains(where: { state.stores[$0.id]?.intent == .serve }) else {
            return .refused(
                .conflict, "Store \(store) is the last one that keeps replicas. Add a store first.")
        }
        let absent = rest.filter { !$0.isPresent }
        guard chart[store]?.isPresent == true, rest.count < chart.mostVoters(of: .first),
            2 * absent.count >= rest.count, let first = absent.first?.id
        else { return nil }
        return .refused(
            .conflict,
            "Without store \(store) too few would be left that can be reached, and nothing could "
                + "be written. Start store \(first), or remove that first "
                + "(martlet stores --remove \(first)).")
    }
}
