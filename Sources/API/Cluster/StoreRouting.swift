/// `/v1/stores` and `/v1/regions`: converts requests to commands and reports to JSON.
package import Base
package import Replication

/// A command that concerns the stores of a cluster.
package enum StoreCommand: Hashable, Sendable {
    case list
    /// Adds a store with this address. Requests with the same nonce belong to the same store.
    case join(address: String, nonce: String?, shown: ShownCertificate)
    case remove(StoreID)
    /// Moves all leaders off the store until it restarts.
    case drain(StoreID)
    case regions(RegionQuery)
    case region(UInt64)
    /// Gives the keys before the border to a new region.
    case split(region: UInt64, border: Key)
    case transfer(region: UInt64, to: StoreID)

    package var changes: Bool {
        switch self {
        case .list, .regions, .region: false
        case .join, .remove, .drain, .transfer, .split: true
        }
    }
}

/// A region from the view of one of its replicas.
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
    /// `next` is the border at which the next page starts.
    case regions([RegionReport], next: Key?)
    case region(RegionReport)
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

    package init(
        cluster: String, clusterName: String, store: StoreID, stores: [StoreReport]
    ) {
        self.cluster = cluster
        self.clusterName = clusterName
        self.store = store
        self.stores = stores
    }
}

extension Router {
    func stores(
        _ route: Route, _ request: Request, tail: ArraySlice<UInt8>, query: ArraySlice<UInt8>?
    ) throws(Problem) -> Operation {
        guard route != .regions else { return try Self.regions(query) }
        let pretty = try pretty(query)
        switch route {
        case .store: return .stores(.remove(try Self.store(tail)), pretty: pretty)
        case .drain: return .stores(.drain(try Self.store(tail)), pretty: pretty)
        case .region: return .stores(.region(try Self.region(tail)), pretty: pretty)
        case .split:
            let region = try Self.region(tail)
            return .stores(
                .split(region: region, border: try Self.splitBorder(request)), pretty: pretty)
        case .transferLeader:
            let region = try Self.region(tail)
            let store = try Self.readBody(request, allowed: FieldNames(.storeID)) {
                (_, fields) throws(Problem) in
                let text = try fields.text(.storeID) { String(decoding: $0, as: UTF8.self) }
                guard let store = text.flatMap(Self.number(_:)).flatMap(UInt32.init(exactly:))
                else {
                    throw fields.mistake(
                        .invalidArgument, .storeID,
                        "Must be the number of a store as text, such as \"3\".")
                }
                return StoreID(store)
            }
            return .stores(.transfer(region: region, to: store), pretty: pretty)
        default: break
        }
        guard request.method == .post else { return .stores(.list, pretty: pretty) }
        let asked = try Self.readBody(request, allowed: FieldNames(.address, .nonce)) {
            (_, fields) throws(Problem) in
            let text = try fields.text(.address) { String(decoding: $0, as: UTF8.self) }
            guard let text, Self.isBaseURL(text) else {
                throw fields.mistake(
                    .invalidArgument, .address,
                    "Must be http:// or https://, a host and a port, without a path, such as "
                        + "\"http://10.0.0.2:7171\".")
            }
            let nonce = try fields.text(.nonce) { String(decoding: $0, as: UTF8.self) }
            guard nonce.map(Self.isNonce) ?? true else {
                throw fields.mistake(
                    .invalidArgument, .nonce, "1 to 64 letters, digits, - and _, drawn at random.")
            }
            return (text, nonce)
        }
        let join = StoreCommand.join(
            address: asked.0, nonce: asked.1, shown: request.shown)
        return .stores(join, pretty: pretty)
    }

    /// Reads a positive number without sign and leading zeros.
    private static func number(_ text: String) -> UInt64? {
        guard let number = UInt64(text), number > 0, "\(number)" == text else { return nil }
        return number
    }

    private static func store(_ tail: ArraySlice<UInt8>) throws(Problem) -> StoreID {
        let text = Self.text(tail)
        guard let number = number(text).flatMap(UInt32.init(exactly:)) else {
            throw Problem(
                .routeNotFound,
                "\(text.prefix(64)) is not a store number. GET /v1/stores lists the stores.")
        }
        return StoreID(number)
    }

    private static func region(_ tail: ArraySlice<UInt8>) throws(Problem) -> UInt64 {
        let text = Self.text(tail)
        guard let number = number(text) else {
            throw Problem(
                .routeNotFound,
                "\(text.prefix(64)) is not a region number. GET /v1/regions lists the regions.")
        }
        return number
    }

    private static func isNonce(_ text: String) -> Bool {
        1...64 ~= text.utf8.count
            && text.utf8.allSatisfy { byte in
                UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte | 0x20
                    || UInt8(ascii: "0")...UInt8(ascii: "9") ~= byte
                    || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_")
            }
    }

    /// Whether the text consists of a scheme, a host and optionally a port, without a path.
    private static func isBaseURL(_ text: String) -> Bool {
        let scheme = ["http://", "https://"].first { text.hasPrefix($0) }
        guard let scheme, text.utf8.count <= Limits.storeAddressBytes else { return false }
        let place = text.utf8.dropFirst(scheme.utf8.count)
        let others = Set("._:[]-".utf8)
        return !place.isEmpty
            && place.allSatisfy { byte in
                UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte | 0x20
                    || UInt8(ascii: "0")...UInt8(ascii: "9") ~= byte || others.contains(byte)
            }
    }
}

extension Response {
    package static func cluster(
        _ report: ClusterReport, pretty: Bool, requestID: Bytes
    ) -> Response {
        .json(pretty: pretty, requestID: requestID, capacity: 1024) { json in
            switch report {
            case .stores(let report): report.write(to: &json)
            case .region(let report): report.write(to: &json)
            case .regions(let reports, let next):
                json.beginObject()
                json.name("regions")
                json.beginArray()
                for report in reports { report.write(to: &json) }
                json.endArray()
                if let next { json.member("next_cursor", RegionQuery.cursor(at: next)) }
                json.endObject()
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
        if let outsider { json.member("not_member", outsider) }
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
            json.endObject()
        }
        json.endArray()
        json.endObject()
    }
}

extension RegionReport {
    fileprivate func write(to json: inout JSONWriter) {
        json.beginObject()
        json.member("region_id", "\(region.route.region)")
        if region.range.start != .least {
            let (space, key) = KeySpace.position(of: region.range.start)
            json.twin("start", "start_base64", key.bytes)
            json.member("start_space", space.rawValue)
        }
        if let end = region.range.end {
            let (space, key) = KeySpace.position(of: end)
            json.twin("end", "end_base64", key.bytes)
            json.member("end_space", space.rawValue)
        }
        json.member("epoch", region.route.epoch)
        if let leader { json.member("leader_store_id", "\(leader)") }
        json.member("term", term)
        json.member("commit_index", commit)
        json.member("applied_index", applied)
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
