/// What a gateway knows of its node's condition, and what follows from it for clients.
///
/// The host and the shard report each change. From them follow the checks of `/readyz`, the report
/// of `/v1/status`, and whether requests for keys are refused. A node that is not ready still
/// serves the requests that reach it, unless its store is not a member of the cluster.
package import API
package import Base
package import Messages
internal import Replication
package import Storage

package struct NodeHealth: Sendable {
    package enum Change: Sendable {
        case disk(DiskSpace)
        case slowDisk(Bool)
        case hungDisk(Bool)
        case writesStopped(Bool)
        case storeFailed(StorageError)
        case removed(reason: String)
        case claimed(OutsideClaim?)
        case outOfService(String?)
        case drained(Bool)
        case caughtUp
        case tokensConfirmed(Bool)
        case stopping
    }

    private var disk: DiskSpace?
    private var hasSlowDisk = false
    private var hasHungDisk = false
    private var areWritesStopped = false
    /// Set permanently when the store has failed.
    private var storeFailure: StorageError?
    /// Why this store is no longer a member; nil unless it was removed.
    private var removal: String?
    /// Set while another cluster claims this store or its address.
    private var claim: OutsideClaim?
    /// Set from a drain until this store leads again.
    private var isDrained = false
    /// Whether this store has what was committed when it started.
    private var hasCaughtUp = false
    /// False while the store has a copy of the tokens that region 1 has not confirmed.
    private var areTokensConfirmed = true
    /// Why requests fail here although the store itself works.
    private(set) var serviceProblem: String?
    package private(set) var isStopping = false

    package init() {}

    package mutating func note(_ change: Change) {
        switch change {
        case .disk(let space): disk = space
        case .slowDisk(let isSlow): hasSlowDisk = isSlow
        case .hungDisk(let isHung): hasHungDisk = isHung
        case .writesStopped(let areStopped): areWritesStopped = areStopped
        case .storeFailed(let error): storeFailure = error
        case .removed(let reason): removal = reason
        case .claimed(let claim): self.claim = claim
        case .drained(let isDrained): self.isDrained = isDrained
        case .outOfService(let reason): serviceProblem = reason
        case .caughtUp: hasCaughtUp = true
        case .tokensConfirmed(let areConfirmed): areTokensConfirmed = areConfirmed
        case .stopping: isStopping = true
        }
    }

    private var failure: String? {
        let hang = hasHungDisk ? "a sync of the log does not end; check the disk" : nil
        return storeFailure.map { "a write failed, the node ends: \($0)" } ?? hang
    }

    var isDiskFull: Bool { disk?.isFull == true }

    /// Why this store is not a member, for an operator; nil for a member of its cluster.
    package var outsiderReason: String? { removal ?? claim?.reason }

    /// Why this store takes no requests for keys; nil for a member of its cluster.
    ///
    /// A removed store never hears again who leads, so no later try succeeds there. A store that
    /// began an empty cluster at the address of another cluster's store has none of the keys that
    /// clients look for, and what they wrote there would be thrown away with it.
    package var problemOfOutsider: Problem? {
        if removal != nil {
            var problem = Problem(
                .notReady, "This store was removed from its cluster. Ask another one.")
            problem.isFinal = true
            return problem
        }
        guard let claim, claim.refusesKeys else { return nil }
        return Problem(.notReady, claim.reason)
    }

    /// A ready node accepts requests and can store their data. An election does not affect
    /// readiness; otherwise one dead node would take all others out of service for a second.
    /// - Parameter leader: where the leader of region 1 is.
    package func checks(leader: LeaderPlace) -> [HealthCheck] {
        let space = disk.map { disk in
            disk.lacksFiles
                ? "\(disk.freeFiles ?? 0) inodes are free"
                : "\(disk.freeBytes) of \(disk.capacityBytes) bytes are free"
        }
        let need = disk.flatMap { disk in
            disk.isFull
                ? "; writes need \(disk.lacksFiles ? disk.neededFiles : disk.neededBytes)" : nil
        }
        let pace = hasSlowDisk ? "; its syncs are slow, so other stores lead if they can" : ""
        let stop = "writes wait for flushes and compactions; reduce the load, or check the disk"
        let obstacle = failure ?? (areWritesStopped ? stop : nil)
        let progress =
            switch (hasCaughtUp, leader) {
            case (true, _): areTokensConfirmed ? "yes" : "region 1 has not confirmed the tokens yet"
            case (false, .unknown): "no store is known to lead since this one started"
            case (false, _): "entries committed before this store started are still missing"
            }
        return [
            HealthCheck(
                name: "accepting_requests", isPassing: !isStopping,
                detail: isStopping ? "the node is draining and will stop" : "yes"),
            HealthCheck(
                name: "not_drained", isPassing: !isDrained,
                detail: isDrained
                    ? "this store was drained; it is ready again when it leads or restarts"
                    : "yes"),
            HealthCheck(
                name: "caught_up", isPassing: hasCaughtUp && areTokensConfirmed, detail: progress),
            HealthCheck(
                name: "member", isPassing: outsiderReason == nil,
                detail: outsiderReason ?? "yes"),
            HealthCheck(
                name: "store_writable",
                isPassing: obstacle == nil && disk?.isFull != true,
                detail: obstacle ?? (space ?? "free space is not known yet") + (need ?? "") + pace),
        ]
    }

    /// The checks for a load balancer. A store with a full disk serves reads and deletes, and sends
    /// writes to their leaders. It may have no room to catch up after a restart.
    package func servingChecks(leader: LeaderPlace) -> [HealthCheck] {
        let forwards = isDiskFull && areTokensConfirmed && leader != .unknown
        let waived = ["store_writable"] + (forwards ? ["caught_up"] : [])
        let problem = failure ?? serviceProblem
        return checks(leader: leader).filter { !waived.contains($0.name) }
            + [HealthCheck(name: "serving", isPassing: problem == nil, detail: problem ?? "yes")]
    }

    package func report(on info: NodeInfo, leader: LeaderPlace, at now: Now) -> NodeReport {
        let leading: StoreID? =
            switch leader {
            case .here: info.store
            case .store(let store): store
            case .unknown: nil
            }
        var report = NodeReport(
            version: info.version, revision: info.revision, nodeID: info.nodeID,
            store: info.store, leader: leading,
            startedAt: info.startedAt.wall,
            uptime: now.instant.since(info.startedAt.instant), engine: info.engine,
            memoryBoundBytes: info.memoryBoundBytes,
            diskFreeBytes: disk?.freeBytes ?? 0,
            diskCapacityBytes: disk?.capacityBytes ?? 0, checks: checks(leader: leader))
        report.encryptionKeyID = info.encryptionKeyID
        return report
    }
}
