/// What the shards of a node start with: the replicas, and what the directory knows of placement.
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import RocksStorage
internal import Storage

struct StoreBeginning: Sendable {
    /// Region 1 is the first.
    let replicas: [RecoveredReplica]
    let lineages: KeptLineages
    private(set) var past: StorePast
    private(set) var placement = PlacementOptions()
    private(set) var logBytesKept = LogBytesKept()

    /// The shares of a small capacity that logs may keep for other stores, as divisors. Beyond
    /// them a store gets a snapshot, which is small too.
    private static let logShares = (leader: 8, follower: 32)

    init(
        _ recovered: RecoveredStore, in directory: DataDirectory, of store: Store,
        _ settings: NodeSettings
    ) throws(StorageError) {
        replicas = recovered.replicas
        past = StorePast(recovered, cluster: try KeptCluster.read(in: directory))
        lineages = try KeptLineages(in: directory, log: store.log)
        past.tokens = try KeptTokens.read(in: directory, data: store.engine.view())
        let capacity = Int(clamping: settings.capacityBytes ?? .max)
        logBytesKept.byLeader = min(logBytesKept.byLeader, capacity / Self.logShares.leader)
        logBytesKept.byFollower = min(logBytesKept.byFollower, capacity / Self.logShares.follower)
        placement.labels = settings.labels
        placement.chosenRegionBytes = settings.regionBytes.map { UInt64($0) }
        placement.founding = try directory.readFounding().map { PlacementSettings(replicas: $0) }
        placement.level = try directory.isFoundedUpgraded() ? .current : .oldest
        placement.holdsUpgrade = settings.holdsUpgrade
    }

    /// Whether the cluster has no other store.
    var isAlone: Bool {
        replicas[0].membership.everyone == [replicas[0].id] && past.cluster?.stores.count ?? 1 <= 1
    }
}
