/// Where a gateway sends a command: the region of its keys, that region's leader, and the level of
/// the leader's program.
///
/// All of this is a guess. The local replicas report their ranges and leaders, and a store that
/// refuses a stale route reports its regions. A wrong guess costs a refusal without any effect,
/// after which the command is sent again (`Gateway+Retries`).
///
/// A command goes to the leader's store if that is known to be another one. Otherwise it goes to
/// the local replica, which serves it or refuses it. Another store is always addressed at its core
/// 0, which passes the command on.
package import Commands
package import Replication

package struct RoutingTable: Sendable {
    /// Which region has a key.
    package private(set) var regions = RegionMap()
    /// The feature levels of other stores.
    package private(set) var levels = ClusterLevel()
    /// The leader of region 1, apart from the others so that one region needs no hashing.
    private var firstLeader = LeaderPlace.here
    private var leaders: [GroupID: LeaderPlace] = [:]
    private let store: StoreID
    private let core: Int
    /// The number of this node's cores, which determines the core of a region.
    private let cores: Int

    /// The arguments describe the gateway's own place.
    package init(store: StoreID, core: Int, cores: Int) {
        self.store = store
        self.core = core
        self.cores = cores
    }

    // MARK: Learning

    /// Takes the leader of region 1 from the local replica.
    package mutating func follow(_ place: LeaderPlace) { firstLeader = place }

    /// Takes the range and the leader of a region from the local replica.
    package mutating func follow(_ notice: RegionNotice) {
        regions.learn([notice.descriptor])
        leaders[notice.descriptor.route.region] = notice.leader
    }

    /// Corrects the map after a stale route. Until the local replica of a new region reports its
    /// leader, the best guess is the store that led its parent.
    /// - Parameter store: the store that refused the route; nil for this one.
    package mutating func learn(_ known: [RegionDescriptor], from store: StoreID?) {
        regions.learn(known)
        guard let store else { return }
        for region in known where leaders[region.route.region] == nil {
            leaders[region.route.region] = .store(store)
        }
    }

    package mutating func learn(_ levels: ClusterLevel) { self.levels = levels }

    // MARK: Choosing a shard

    package func leader(of region: GroupID) -> LeaderPlace {
        region == .first ? firstLeader : leaders[region] ?? .unknown
    }

    /// The shard of this store that has the replica of a region.
    package func shard(of region: GroupID) -> UnitAddress {
        UnitAddress(core: region.core(of: cores), unit: .shard)
    }

    /// Chooses the shard for a run. Plain reads of region 1 stay on this core, whose shard may be
    /// allowed to read the shared engine. Everything else needs the replica.
    // Hot path: every request that is not answered at once.
    package func target(in region: GroupID, isWrite: Bool, rule: ReadRule? = nil) -> UnitAddress {
        if let rule, rule.replica != .leader { return shard(of: region) }
        if case .store(let leading) = leader(of: region) { return Self.shard(at: leading) }
        let staysHere = region == .first && !isWrite && rule == nil
        return staysHere ? UnitAddress(core: core, unit: .shard) : shard(of: region)
    }

    /// Where a refused read can go instead: to a follower that the leader named, or to the leader
    /// if any replica is allowed and the local one cannot serve it.
    /// - Parameter refusing: the store that refused the read; nil for this one.
    package func detour(
        after refusal: Refusal, from refusing: StoreID?, in region: GroupID, rule: ReadRule
    ) -> UnitAddress? {
        switch (refusal, rule.replica) {
        case (.notFollower(let other?), .follower):
            return other == store ? shard(of: region) : Self.shard(at: other)
        case (.noLeader, .any), (.replicaTooStale, .any):
            guard refusing == nil, case .store(let leading) = leader(of: region) else { return nil }
            return Self.shard(at: leading)
        default: return nil
        }
    }

    /// The store and the level of a target that has announced an earlier program than this one.
    package func outdatedProgram(at target: UnitAddress) -> (store: StoreID, level: ProgramLevel)? {
        guard let store = target.store, let level = levels[store], level < .current else {
            return nil
        }
        return (store, level)
    }

    private static func shard(at store: StoreID) -> UnitAddress {
        UnitAddress(core: 0, unit: .shard, store: store)
    }
}
