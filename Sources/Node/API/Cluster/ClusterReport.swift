/// The answers about stores, regions and moves, and their JSON.
package import Base
internal import JSONBytes
package import Placement
package import Replication

/// A region from the view of one of its replicas, or as the map of the cluster has it.
package struct RegionReport: Hashable, Sendable {
    package struct Replica: Hashable, Sendable {
        package var store: StoreID
        package var role: StoreReport.Role
        /// Whether the responding store can reach it.
        package var isReachable: Bool
        /// The last entry that is known to be on its disk; nil if the responding store does not
        /// know it.
        package var matchIndex: UInt64?

        package init(
            store: StoreID, role: StoreReport.Role, isReachable: Bool, matchIndex: UInt64?
        ) {
            self.store = store
            self.role = role
            self.isReachable = isReachable
            self.matchIndex = matchIndex
        }
    }

    package var region: RegionDescriptor
    package var leader: StoreID?
    package var term: UInt64
    package var commit: UInt64
    package var applied: UInt64
    package var replicas: [Replica]
    /// The size in the map or on the local disk; nil if it is unknown.
    package var bytes: UInt64?

    package init(
        region: RegionDescriptor, leader: StoreID?, term: UInt64, commit: UInt64, applied: UInt64,
        replicas: [Replica]
    ) {
        self.region = region
        self.leader = leader
        self.term = term
        self.commit = commit
        self.applied = applied
        self.replicas = replicas
    }
}

package enum ClusterReport: Hashable, Sendable {
    case stores(StoresReport)
    /// `next` is the border at which the next page starts. A partial list has only the regions of
    /// the responding store.
    case regions([RegionReport], next: Key?, isPartial: Bool = false)
    case region(RegionReport)
    /// nil while every store has every region.
    case moves(ClusterOverview?)
    /// `missing` are the stores whose share is lacking.
    case load(LoadReport, keyCount: Int, missing: [StoreID])
    case sizes([UInt64], isPartial: Bool)
    case findings(Inquiry.Topic, [Finding], missing: [StoreID])
    /// In the format of pprof.
    case profile(Bytes)
    case quotas([Quota])
    /// The gateway continues with this request, whose response has all settings.
    case settings(then: CommandRequest)
}

package struct StoreReport: Hashable, Sendable {
    package enum Role: String, Hashable, Sendable {
        case leader, voter, learner
    }

    package var store: StoreID
    /// Empty if the address is unknown.
    package var address: String
    package var role: Role
    /// Whether the responding store can reach it now; always true for itself.
    package var isReachable: Bool
    /// Whether the store transfers its leaderships to others; nil if only that store knows it.
    package var isDraining: Bool?
    /// True if the disk has no space for further data. The leader knows this about all stores, any
    /// other store only about itself.
    package var isDiskFull: Bool
    /// nil while every store has every region.
    package var placement: ClusterOverview.Store?
    /// Whether it is a voter of region 1. It is reported together with `placement`.
    package var isSystemVoter = false

    package init(
        store: StoreID, address: String, role: Role, isReachable: Bool, isDraining: Bool? = nil,
        isDiskFull: Bool = false
    ) {
        self.store = store
        self.address = address
        self.role = role
        self.isReachable = isReachable
        self.isDraining = isDraining
        self.isDiskFull = isDiskFull
    }
}

/// The stores from the view of the responding one.
package struct StoresReport: Hashable, Sendable {
    package var cluster: String
    package var clusterName: String
    /// The responding store; for a join, the new store.
    package var store: StoreID
    package var stores: [StoreReport]
    /// Why the responding store is not a member of a serving cluster, with the next step.
    package var outsider: String?
    /// Why clients should use another node, with the next step.
    package var serviceProblem: String?
    /// Whether regions are placed on a subset of the stores.
    package var isActive = false
    /// nil in an active cluster if the leader of region 1 has not answered. The numbers in
    /// `StoreReport.placement` are then unknown.
    package var overview: ClusterOverview?
    /// nil in the answer to a join.
    package var health: ClusterHealth?
    /// Only for a store that joins a cluster with tokens.
    package var peerSecret: String?

    package init(
        cluster: String, clusterName: String, store: StoreID, stores: [StoreReport]
    ) {
        self.cluster = cluster
        self.clusterName = clusterName
        self.store = store
        self.stores = stores
    }
}

extension Response {
    package static func cluster(
        _ report: ClusterReport, pretty: Bool, requestID: Bytes
    ) -> Response {
        if case .profile(let profile) = report {
            var response = Response(status: 200, contentType: .bytes, body: profile)
            (response.requestID, response.isStorable) = (requestID, false)
            return response
        }
        if case .findings(.cancellation, let found, _) = report, let request = found.first {
            var accepted = Response.json(pretty: pretty, requestID: requestID, capacity: 64) {
                json in
                request.json.withUnsafeBytes { json.embed($0) }
            }
            accepted.status = 202
            return accepted
        }
        return .json(pretty: pretty, requestID: requestID, capacity: 1024) { json in
            switch report {
            case .stores(let report): report.write(to: &json)
            case .region(let report): report.write(to: &json)
            case .regions(let reports, let next, let isPartial):
                json.beginObject()
                json.name("regions")
                json.beginArray()
                for report in reports where !report.region.isSystem { report.write(to: &json) }
                json.endArray()
                // Clients expect the ranges of the list to cover each key once.
                if let system = reports.first(where: \.region.isSystem) {
                    json.name("system_region")
                    system.write(to: &json)
                }
                if isPartial { json.member("partial", true) }
                if let next { json.member("next_cursor", RegionQuery.cursor(at: next)) }
                json.endObject()
            case .moves(let overview): json.write(movesOf: overview)
            case .load(let load, let count, let missing):
                json.write(load, keyCount: count, missing: missing)
            case .sizes(let sizes, let isPartial): json.write(sizes: sizes, isPartial: isPartial)
            case .findings(let topic, let findings, let missing):
                json.write(findings, on: topic, missing: missing)
            case .quotas(let quotas): json.write(quotas: quotas)
            case .profile: invariant(false, "a profile is not JSON")
            case .settings: invariant(false, "the settings are answered by their transaction")
            }
        }
    }
}

extension StoresReport {
    fileprivate func write(to json: inout JSONWriter) {
        json.beginObject()
        json.member("cluster_id", cluster)
        json.member("cluster_name", clusterName)
        json.member("store_id", "\(store)")
        if let peerSecret { json.member("peer_secret", peerSecret) }
        if let outsider { json.member("not_member", outsider) }
        if let serviceProblem { json.member("not_serving", serviceProblem) }
        if isActive { json.write(summaryOf: overview) }
        if let health { json.member("health", health.state.rawValue) }
        if let tolerated = health?.toleratedFailures ?? overview?.toleratedFailures,
            let lacking = health?.regionsLackingReplicas ?? overview?.regionsLackingReplicas
        {
            json.member("tolerated_failures", tolerated)
            json.member("regions_lacking_replicas", lacking)
        }
        if let copies = health?.copies, !copies.leaderZone.isEmpty {
            json.member("leader_zone", copies.leaderZone)
            json.member("leaders_outside_zone", copies.leadersOutsideZone)
        }
        if let health { json.write(survivalOf: health) }
        json.name("stores")
        json.beginArray()
        for store in stores {
            json.beginObject()
            json.member("store_id", "\(store.store)")
            json.member("address", store.address)
            json.member("role", store.role.rawValue)
            json.member("reachable", store.isReachable)
            if let isDraining = store.isDraining { json.member("draining", isDraining) }
            if store.isDiskFull { json.member("disk_full", true) }
            health?.copies.write(about: store.store, to: &json)
            if store.isSystemVoter { json.member("system_voter", true) }
            if let placed = store.placement { json.write(placed, hasNumbers: overview != nil) }
            json.endObject()
        }
        json.endArray()
        json.endObject()
    }
}

extension CopyCount {
    fileprivate func write(about store: StoreID, to json: inout JSONWriter) {
        if let count = behind[store] { json.member("regions_behind", count) }
        if let problem = restartProblems[store] { json.member("restart_problem", problem.text) }
        if stopped.contains(store) { json.member("writes_stopped", true) }
        if let flag = protection.isEncrypted[store] { json.member("encrypted", flag) }
        if let report = links[store] { json.write(report) }
        let others = brokenLinks.compactMap { $0.end(opposite: store) }
        guard !others.isEmpty else { return }
        json.name("cut_off_from")
        json.beginArray()
        for other in others.sorted() { json.string("\(other)") }
        json.endArray()
    }
}

extension RegionReport {
    fileprivate func write(to json: inout JSONWriter) {
        json.beginObject()
        json.member("region_id", "\(region.route.region)")
        if region.isSystem {
            json.member("system", true)
        } else if region.range.start != .least {
            let (space, key) = KeySpace.position(of: region.range.start)
            json.twin("start", "start_base64", key.bytes)
            json.member("start_space", space.rawValue)
        }
        if let end = region.range.end, end != KeySpace.systemBorder {
            let (space, key) = KeySpace.position(of: end)
            json.twin("end", "end_base64", key.bytes)
            json.member("end_space", space.rawValue)
        }
        json.member("epoch", region.route.epoch)
        if let leader { json.member("leader_store_id", "\(leader)") }
        json.member("term", term)
        json.member("commit_index", commit)
        json.member("applied_index", applied)
        if let bytes { json.member("bytes", bytes) }
        json.name("replicas")
        json.beginArray()
        for replica in replicas {
            json.beginObject()
            json.member("store_id", "\(replica.store)")
            json.member("role", replica.role.rawValue)
            json.member("reachable", replica.isReachable)
            if let index = replica.matchIndex { json.member("match_index", index) }
            json.endObject()
        }
        json.endArray()
        json.endObject()
    }
}
