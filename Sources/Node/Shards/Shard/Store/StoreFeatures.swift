/// Gives a `StoredFeature` to the directory of this store, and to those of the whole cluster.
internal import Base
internal import Commands
internal import Messages
internal import Placement
internal import Raft
internal import Replication
internal import Storage

/// What the shard of core 0 knows of the stores' features. After each start it asks the host and
/// the other stores again.
struct StoreFeatures: Sendable {
    fileprivate enum Stage {
        case raising, raised
    }

    fileprivate var own: [StoredFeature: Stage] = [:]
    /// The other stores that have confirmed each feature.
    var confirmed: [StoredFeature: Set<StoreID>] = [:]
}

extension ShardState {
    /// - Returns: whether the directory has the feature already.
    mutating func raise(_ feature: StoredFeature) -> Bool {
        if let stage = features.own[feature] { return stage == .raised }
        features.own[feature] = .raising
        tellHost(.raise(feature))
        return false
    }

    mutating func note(_ feature: StoredFeature, isRaised: Bool) {
        features.own[feature] = isRaised ? .raised : nil
        if isRaised, feature == .indexes { tellGateways(.indexFormat) }
    }
}

extension Region {
    /// Region 1 refuses the first use of a feature until every store has it. The gateway repeats
    /// the command meanwhile. A store that joins later takes it from `PeerHello.features`.
    func prepareStores(
        for feature: StoredFeature, on shard: inout ShardState
    ) throws(StorageError) -> Refusal? {
        guard let raft = replica?.raft else { return .noLeader }
        var stores = raft.membership.everyone.map(\.store)
        if let cluster = try ClusterState.stored(in: shard.engine.latest), cluster.isActive {
            stores = cluster.stores.filter { !$1.isLost }.keys.sorted()
        }
        let confirmed = shard.features.confirmed[feature] ?? []
        let others = stores.filter { $0 != raft.id.store && !confirmed.contains($0) }
        for store in others {
            guard let level = shard.levels[store] else {
                return .notUnderstood(.unreachable(store))
            }
            guard level >= feature.level else { return .notUnderstood(.outdated(store)) }
        }
        for store in others {
            shard.send(
                .placement(.raise(feature)), to: UnitAddress(core: 0, unit: .shard, store: store))
        }
        return shard.raise(feature) && others.isEmpty ? nil : .noLeader
    }
}
