/// The state of a node for `/v1/status` and `/readyz`.
package import Base
package import Replication

package struct HealthCheck: Hashable, Sendable {
    /// The name of the check in snake_case, such as `store_writable`.
    package var name: String
    package var isPassing: Bool
    /// A text for users: the failure and its start, or the observed state.
    package var detail: String

    package init(name: String, isPassing: Bool, detail: String) {
        self.name = name
        self.isPassing = isPassing
        self.detail = detail
    }
}

package struct NodeReport: Hashable, Sendable {
    /// The semantic version of this build, and its commit.
    package var version: String
    package var revision: String
    /// The identity of the node, which is stored in its data directory.
    package var nodeID: String
    package var store: StoreID
    /// nil if no leader is known.
    package var leader: StoreID?
    package var startedAt: WallTime
    package var uptime: Duration
    /// The name of the storage engine, such as `rocksdb`.
    package var engine: String
    /// Maximum memory of the engine; nil if there is no limit.
    package var memoryBoundBytes: UInt64?
    /// The id of the master key; nil if the store is not encrypted.
    package var encryptionKeyID: UInt64?
    package var diskFreeBytes: UInt64
    package var diskCapacityBytes: UInt64
    /// The node is ready if all checks pass.
    package var checks: [HealthCheck]

    package init(
        version: String, revision: String, nodeID: String, store: StoreID,
        leader: StoreID?, startedAt: WallTime, uptime: Duration, engine: String,
        memoryBoundBytes: UInt64?,
        diskFreeBytes: UInt64,
        diskCapacityBytes: UInt64, checks: [HealthCheck]
    ) {
        self.version = version
        self.revision = revision
        self.nodeID = nodeID
        self.store = store
        self.leader = leader
        self.startedAt = startedAt
        self.uptime = uptime
        self.engine = engine
        self.memoryBoundBytes = memoryBoundBytes
        self.diskFreeBytes = diskFreeBytes
        self.diskCapacityBytes = diskCapacityBytes
        self.checks = checks
    }

    package var isReady: Bool { checks.allSatisfy(\.isPassing) }
}
