/// The output of `martlet recover --describe` and `--plan`: what each range has lost, and what to
/// do next.
internal import Base
internal import Placement
internal import RegionPlanning
internal import Replication
internal import RocksStorage
internal import Settings
internal import Terminal

struct RecoveryPlanText {
    /// The member of a description that `--plan` reads. The others are for the operator.
    static let recordName = "description"
    /// The most ranges that a message names. The plan lists all.
    private static let rangesNamed = 10

    private let recovery: RecoveryPlan
    /// The identity in the old cluster or in the new one.
    private let identity: StoreIdentity
    private let path: String
    private let storeOptions: String
    private let json: Bool

    init(_ recovery: RecoveryPlan, _ identity: StoreIdentity, _ command: RecoverCommand) {
        self.recovery = recovery
        self.identity = identity
        (path, storeOptions, json) = (command.dataDir, command.storeOptions, command.json)
    }

    static func object(of survivor: Survivor, _ identity: StoreIdentity) -> JSONObject {
        var object = JSONObject()
        object.add("cluster_id", survivor.cluster)
        object.add("cluster_name", identity.clusterName)
        object.add("store_id", "\(survivor.store)")
        object.add("lost", survivor.lost.map(\.description))
        object.add("regions", survivor.copies.count)
        object.add("described_at", time(survivor.clock))
        object.add(recordName, String(decoding: Base64.encode(survivor.encoded), as: UTF8.self))
        return object
    }

    private static func time(_ time: WallTime) -> String {
        String(decoding: time.rfc3339, as: UTF8.self)
    }

    private static func list(_ stores: [StoreID]) -> String {
        stores.isEmpty ? "-" : stores.map(\.description).joined(separator: " ")
    }

    private static func keys(of region: RecoveryPlan.Region) -> String {
        guard let end = region.descriptor.range.end else { return "the settings of the cluster" }
        let start = RecoveryText.text(of: region.descriptor.range.start)
        return "from \(start) to \(RecoveryText.text(of: end))"
    }

    private var former: String { recovery.survivors[0].cluster }
    private var damaged: [RecoveryPlan.Region] { recovery.regions.filter { $0.loss != .nothing } }

    // MARK: The plan

    func plan(next: String) -> String {
        guard json else { return "\(summary)\n\nNothing was changed. On each survivor:\n  \(next)" }
        var object = JSONObject()
        object.add("result", "nothing was changed")
        object.add("cluster_id", former)
        object.add("cluster_name", identity.clusterName)
        object.add("new_cluster_id", recovery.cluster)
        object.add("store_id", "\(identity.store)")
        object.add("survivors", recovery.survivors.map(\.store.description))
        object.add("lost", recovery.lost.map(\.description))
        object.add("time", Self.time(recovery.present))
        object.add("regions", recovery.regions.count)
        object.add("ranges", damaged.map(Self.object(of:)))
        object.add("try", next)
        return object.text
    }

    private static func object(of region: RecoveryPlan.Region) -> JSONObject {
        var object = JSONObject()
        object.add("region_id", "\(region.group)")
        object.add("loss", region.loss.rawValue)
        object.add("store_ids", region.stores.map(\.description))
        object.add("system", region.descriptor.isSystem)
        let range = region.descriptor.range
        for (name, border) in [("start", range.start), ("end", range.end)] {
            guard let border, border != KeySpace.systemBorder else { continue }
            let (space, key) = KeySpace.position(of: border)
            object.add(name + "_space", space.rawValue)
            if let text = String(validating: key.bytes, as: UTF8.self) {
                object.add(name, text)
            } else {
                let text = String(decoding: Base64.encode(key.bytes), as: UTF8.self)
                object.add(name + "_base64", text)
            }
        }
        return object
    }

    private var summary: String {
        var state = TextTable("name", "value")
        state.add("cluster", "\(former) (\(identity.clusterName))")
        state.add("new cluster", recovery.cluster)
        state.add("survivors", Self.list(recovery.survivors.map(\.store)))
        state.add("lost", Self.list(recovery.lost))
        state.add("time", Self.time(recovery.present))
        let intact = recovery.regions.count - damaged.count
        state.add("regions", "\(recovery.regions.count), of which \(intact) lose nothing")
        var ranges = TextTable("region", "loss", "stores", "keys")
        for region in damaged {
            ranges.addPrintable(
                "\(region.group)", region.loss.rawValue, Self.list(region.stores),
                Self.keys(of: region))
        }
        let meanings = RecoveryPlan.Loss.allCases
            .filter { loss in damaged.contains { $0.loss == loss } }
            .map { "\($0.rawValue): \(Self.meaning(of: $0))" }
        return """
            \(state.text(aligned: true))
            \(ranges.text(aligned: true))
            \(meanings.joined(separator: "\n"))

            All entries of the best logs become committed, and a transaction across regions may
            be kept only in part. The history of /v1/kv ends: only the newest versions stay
            readable. The time of the cluster continues from the time above; check it.
            \(RecoveryText.tokenWarning)

            The lost stores must never start again as they are: together they may go on with
            the old cluster. Move their directories away and let them join as new stores.
            """
    }

    private static func meaning(of loss: RecoveryPlan.Loss) -> String {
        switch loss {
        case .nothing: "a majority of the voters has survived."
        case .lastWrites: "writes that only the lost stores had are gone; their number is unknown."
        case .outdated: "the only copy is from before a split, and lacks all writes since then."
        case .everything: "no survivor has a copy. With --accept-loss the range begins empty."
        }
    }

    var missing: String {
        let ranges = damaged.filter { $0.loss == .everything }.map(Self.keys)
        let more = ranges.count - Self.rangesNamed
        return "no survivor has a copy of: "
            + ranges.prefix(Self.rangesNamed).joined(separator: "; ")
            + (more > 0
                ? "; and \(more) more ranges, which the command lists without --confirm" : "")
    }

    // MARK: Afterwards

    /// The report that is stored beside the copy of the previous state.
    var record: String {
        "\(Self.time(.current)): martlet recover --plan, confirmed.\n\n\(summary)\n"
    }

    /// The descriptions, with which an interrupted recovery continues.
    var files: [String: Bytes] {
        Dictionary(
            uniqueKeysWithValues: recovery.survivors.map {
                ("store\($0.store).json", Bytes((Self.object(of: $0, identity).text + "\n").utf8))
            })
    }

    func done(_ how: String) -> String {
        let next =
            identity.cluster == recovery.cluster ? identity : identity.parted(as: recovery.cluster)
        guard !json else { return RecoveryText.object(next, how, path).text }
        let stores = Self.list(recovery.survivors.map(\.store))
        return """
            \(how): store \(next.store) is in cluster \(next.cluster) from now on
            What was before is in \(RecoveryText.copy(next, path)); remove it when all is well.

            When the survivors (\(stores)) have all printed this id, start each:
              martlet serve \(storeOptions)   # with its other flags as before
            """
    }

    // MARK: Refusals

    static func diagnosis(_ refusal: RecoveryPlan.Refusal, _ command: RecoverCommand) -> Diagnosis {
        let directory = command.storeOptions
        func refused(_ code: String, _ fact: String, _ advice: String) -> Diagnosis {
            Diagnosis(.error, code, fact, advice: advice)
        }
        let again = "martlet recover \(directory) --plan FILES"
        switch refusal {
        case .noSurvivor: return refused("not_described", "--plan names no description", again)
        case .differentClusters:
            return refused(
                "wrong_cluster", "the descriptions are of different clusters",
                again + "   # with the same cluster_id")
        case .describedTwice(let store):
            return refused(
                "described_twice", "two files describe store \(store)",
                again + "   # with one file for each remaining store")
        case .describedAsLost(let stores):
            return refused(
                "not_lost", "--lost has named stores that have a description: \(list(stores))",
                "martlet recover --data-dir DIR --lost IDS --describe > FILE   # without them"
            )
        case .unaccounted(let stores):
            var next = command
            next.lost = StoreNumbers(stores: Set(stores + (command.lost?.stores ?? [])).sorted())
            return refused(
                "stores_unaccounted",
                "these stores are neither described nor named as lost: \(list(stores)). Add the "
                    + "description of each that still has its data",
                next.command(confirming: nil) + "   # only if they are lost for good")
        case .notMember(let store):
            return refused(
                "not_member", "store \(store) has joined, but has received nothing",
                again + " --lost \(store)   # without its description")
        case .notActive:
            return refused(
                "regions_not_spread",
                "every store of this cluster has every region, so one store continues alone",
                "martlet recover \(directory) --lost IDS   # on each; take the greatest last entry")
        case .majorityLeft:
            return refused(
                "majority_left",
                "every region has a majority on the described stores, and loses nothing",
                "martlet serve \(directory)   # with its other flags, and so the others; then "
                    + "martlet stores --remove ID")
        }
    }
}
