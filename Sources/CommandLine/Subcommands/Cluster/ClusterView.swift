/// Reads `/v1/stores`, and connects to the stores that it lists.
internal import API
package import Base
package import CommandSupport
package import HTTPCore
internal import Placement
package import Replication
internal import Settings

/// The stores of a cluster as one of them reports them.
package struct ClusterView {
    /// A node of version 0.6.0, as during a rolling upgrade, omits the health without them.
    static let headers = [ClientHeader("accept", "application/json")]

    package struct Store {
        package var id: StoreID
        package var address: String
        package var role: String
        /// True if the queried store can reach this store.
        package var isReachable: Bool
        /// True if the queried store knows that the disk has no space for further data.
        var isDiskFull: Bool
        /// Whether it votes in region 1, without which no transaction commits.
        var isSystemVoter: Bool
        /// The regions in which its copy does not count.
        var regionsBehind: Int
        /// The running stores to which it has no link.
        var cutOffFrom: [String]
        var restartProblem: String?
        var areWritesStopped: Bool
        /// nil if the store has not answered.
        var isEncrypted: Bool?
        var links: StoreLinks
        /// nil while every store has every region.
        var placement: PlacedStore?
    }

    package struct Answer {
        var bytes: Bytes
        var origin: Origin

        package init(bytes: Bytes, origin: Origin) { (self.bytes, self.origin) = (bytes, origin) }
    }

    package let cluster: String
    package let clusterName: String
    /// The store that answered, or the new store in the response to a join.
    package let own: StoreID
    package let stores: [Store]
    /// Why the queried store is not a member; nil if it is one.
    private(set) var outsider: String?
    /// Why clients should not use the queried store.
    let serviceProblem: String?
    /// True if this view comes from a member instead of the queried store.
    private(set) var isFromMember = false
    let origin: Origin
    /// Whether regions are placed on a subset of the stores.
    let isActive: Bool
    /// nil unless the cluster is active and the leader of region 1 has answered.
    let placement: PlacedCluster?
    /// nil if the response has no such member.
    let health: ClusterHealth.State?
    let regionsLackingReplicas: Int
    /// nil without a `leader_zone`.
    let leaderZone: (name: String, leadersOutside: Int)?
    /// See `SurvivalView`.
    let survival: AnswerObject?
    private let tolerated: Int?

    static func list(
        _ server: NodeClient, _ output: OutputOptions
    ) async throws(CommandFailure) -> Answer {
        let response = try await server.call(
            "GET", Bytes("/v1/stores".utf8), headers: headers, json: output.isJSON)
        return Answer(bytes: response.body, origin: server.origin)
    }

    package init(_ answer: Answer) throws(CommandFailure) {
        origin = answer.origin
        let list = try AnswerObject(answer.bytes, of: answer.origin)
        cluster = list.text("cluster_id") ?? ""
        clusterName = list.text("cluster_name") ?? ""
        own = Self.store(list)
        outsider = list.text("not_member")
        serviceProblem = list.text("not_serving")
        let isActive = list.flag("placement_active") ?? false
        self.isActive = isActive
        placement = PlacedCluster(list)
        health = list.text("health").flatMap { ClusterHealth.State(rawValue: $0) }
        regionsLackingReplicas = list.count("regions_lacking_replicas") ?? 0
        leaderZone = list.text("leader_zone").map { ($0, list.count("leaders_outside_zone") ?? 0) }
        survival = list.object("survival")
        // A negative number is no count.
        tolerated = list["tolerated_failures"].map { _ in list.count("tolerated_failures") ?? -1 }
        stores = list.objects("stores").map {
            Store(
                id: Self.store($0), address: $0.text("address") ?? "", role: $0.text("role") ?? "",
                isReachable: $0.flag("reachable") ?? false,
                isDiskFull: $0.flag("disk_full") ?? false,
                isSystemVoter: isActive
                    ? $0.flag("system_voter") ?? false : $0.text("role") != "learner",
                regionsBehind: $0.count("regions_behind") ?? 0,
                cutOffFrom: $0.texts("cut_off_from"), restartProblem: $0.text("restart_problem"),
                areWritesStopped: $0.flag("writes_stopped") ?? false,
                isEncrypted: $0.flag("encrypted"),
                links: StoreLinks($0), placement: PlacedStore($0))
        }
    }

    private static func store(_ object: AnswerObject) -> StoreID {
        StoreID(UInt32(object.text("store_id") ?? "") ?? 0)
    }

    package var leader: Store? { stores.first { $0.role == "leader" } }

    func leader(_ options: ConnectionOptions) throws(CommandFailure) -> NodeClient {
        guard let leader else {
            throw CommandFailure(
                Diagnosis(
                    .error, "no_leader", "\(origin) knows no leader at the moment",
                    advice: options.rules.command(
                        "stores", at: options.url,
                        because: "again in a second; if most are lost for good: "
                            + "martlet recover --help")), .tryAgain)
        }
        return try connect(to: leader.id, options)
    }

    func leader(
        ofRegion region: String, _ options: ConnectionOptions, _ output: OutputOptions
    ) async throws(CommandFailure) -> NodeClient {
        guard region != "\(GroupID.first)" else { return try leader(options) }
        let target = Bytes("/v1/regions/\(region)".utf8)
        let body = try await connect(to: own, options).call("GET", target, json: output.isJSON).body
        let store = try AnswerObject(body, of: origin).text("leader_store_id").flatMap {
            UInt32($0)
        }
        // Without a leader, the queried store explains why it refuses the request.
        return try connect(to: store.map { StoreID($0) } ?? own, options)
    }

    /// Sends a change to the leader of a region, and follows a refusal that names another leader.
    /// The map of the cluster learns of a new leader with a delay.
    func post(
        _ action: String, _ body: String, toRegion region: String, changes: NodeClient.Change,
        _ options: ConnectionOptions, _ output: OutputOptions
    ) async throws(CommandFailure) -> (response: ClientResponse, leader: NodeClient) {
        func send(to server: NodeClient) async throws(CommandFailure) -> ClientResponse {
            try await server.exchange(
                "POST", Bytes("/v1/regions/\(region)/\(action)".utf8),
                headers: [ClientHeader("content-type", "application/json")], body: Bytes(body.utf8),
                changes: changes)
        }
        var server = try await leader(ofRegion: region, options, output)
        var response = try await send(to: server)
        if ServerProblem(response).code == ProblemCode.notLeader.rawValue,
            let address = try AnswerObject(response.body, of: server.origin).text("leader"),
            let next = stores.last(where: { $0.address == address })
        {
            server = try connect(to: next.id, options)
            response = try await send(to: server)
        }
        return (response, server)
    }

    func connect(
        to id: StoreID, _ options: ConnectionOptions
    ) throws(CommandFailure) -> NodeClient {
        var connection = try NodeClient(try address(of: id, options), options.rules)
        connection.asked = options.url
        connection.advertiser = id == own ? nil : id
        return connection
    }

    private func address(
        of id: StoreID, _ options: ConnectionOptions
    ) throws(CommandFailure) -> String {
        // The user's address is known to work. The advertised one may only work for other stores.
        if id == own { return "\(origin)" }
        guard let store = stores.first(where: { $0.id == id }) else {
            throw CommandFailure(
                Diagnosis(
                    .error, "store_not_found", "the cluster has no store \(id)",
                    advice: options.rules.command(
                        "stores", at: options.url, because: "lists the store numbers")), .usage)
        }
        guard !store.address.isEmpty else {
            throw CommandFailure(
                Diagnosis(
                    .error, "unreachable", "no store knows the address of store \(id)",
                    advice: "the same with --url of that store"), .unreachable)
        }
        return store.address
    }
}

extension ClusterView {
    /// Returns the view of the queried store, or that of a member if this store was removed.
    /// History: `martlet stores` on a removed store showed the healthy leader as unreachable.
    static func current(
        _ options: ConnectionOptions, _ output: OutputOptions
    ) async throws(CommandFailure) -> (view: ClusterView, answer: Answer) {
        let answer = try await list(try options.connect(), output)
        let view = try ClusterView(answer)
        guard view.outsider != nil else { return (view, answer) }
        for store in view.stores where store.id != view.own && !store.address.isEmpty {
            guard let member = await view.member(store, options, output) else { continue }
            return member
        }
        return (view, answer)
    }

    /// Returns nil if the store does not answer or is not a member either.
    private func member(
        _ store: Store, _ options: ConnectionOptions, _ output: OutputOptions
    ) async -> (view: ClusterView, answer: Answer)? {
        do throws(CommandFailure) {
            let answer = try await Self.list(try connect(to: store.id, options), output)
            var view = try ClusterView(answer)
            guard view.cluster == cluster, view.outsider == nil else { return nil }
            view.outsider = outsider
            view.isFromMember = true
            return (view, answer)
        } catch {
            // The caller tries the next store, and finally uses the view of the removed store.
            return nil
        }
    }

    /// The voters of region 1.
    var voters: [Store] { stores.filter(\.isSystemVoter) }

    /// Whether that store stays needed until an operator adds stores or replicas.
    /// - Parameter count: the number of stores on which the cluster can count.
    func hasTooFewCopies(toSpare name: String, among count: Int) -> Bool {
        guard let store = stores.first(where: { $0.id.number == UInt32(name) }) else {
            return false
        }
        guard isActive else { return count < 3 && store.isSystemVoter }
        guard let placement, placement.moves == 0, store.placement?.state == "up",
            store.placement?.regions != 0
        else { return false }
        return min(placement.replicas ?? .max, count) < 3
    }

    var reachesMajority: Bool { voters.count(where: \.isReachable) > voters.count / 2 }

    /// How many more voters may fail while writes go on; below zero if too few are left already. A
    /// voter with a full disk stores no writes.
    /// - Parameter removed: as if that store were no member any more.
    func toleratedFailures(without removed: StoreID? = nil) -> Int {
        if let tolerated, removed == nil { return tolerated }
        let voters = voters.filter { $0.id != removed }
        return voters.count { $0.isReachable && !$0.isDiskFull } - (voters.count / 2 + 1)
    }
}
