/// The output of `martlet recover`: what is lost, and what to do next.
internal import Base
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import RocksStorage
internal import Settings
internal import Subcommands
internal import Terminal

struct RecoveryPlanText {
    /// The member of a description that `--plan` reads. The others are for the operator.
    static let recordName = "description"
    /// The end of the names of the descriptions in the copy of a store.
    static let fileSuffix = ".json"
    /// The most ranges that a message names. The plan lists all.
    private static let rangesNamed = 10

    let recovery: RecoveryPlan
    /// The identity in the old cluster.
    private let identity: StoreIdentity
    /// Set if the store has described itself, and continues alone.
    private let alone: QuorumLoss?
    private let json: Bool

    init(_ recovery: RecoveryPlan, _ identity: StoreIdentity, alone: QuorumLoss?, json: Bool) {
        self.recovery = recovery
        self.identity = identity
        self.alone = alone
        self.json = json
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

    static func list(_ stores: [StoreID]) -> String {
        stores.isEmpty ? "-" : stores.map(\.description).joined(separator: " ")
    }

    private static func keys(of region: RecoveryPlan.Region) -> String {
        guard let end = region.descriptor.range.end else { return "the settings of the cluster" }
        return "from \(text(of: region.descriptor.range.start)) to \(text(of: end))"
    }

    private static func text(of border: Key) -> String {
        guard border != KeySpace.systemBorder else { return "the end" }
        let (space, key) = KeySpace.position(of: border)
        return "\(space.rawValue) \"\(TextTable.printable(key.bytes))\""
    }

    private var damaged: [RecoveryPlan.Region] { recovery.regions.filter { $0.loss != .nothing } }
    /// The replicas of a lone survivor, beginning with that of region 1.
    private var copies: [Survivor.Copy] { recovery.survivors[0].copies }

    // MARK: The plan

    func plan(next: String) -> String {
        let place = alone == nil ? "On each survivor" : "To do it"
        guard json else { return "\(summary)\n\nNothing was changed. \(place):\n  \(next)" }
        var object = JSONObject()
        object.add("result", "nothing was changed")
        object.add("cluster_id", identity.cluster)
        object.add("cluster_name", identity.clusterName)
        object.add("store_id", "\(identity.store)")
        object.add("time", Self.time(recovery.present))
        if let alone {
            object.add("voters", alone.voters.map(\.store.description))
            object.add("lost", alone.lost.map(\.store.description))
            object.add("left_behind", alone.leftBehind.map(\.store.description))
            object.add("term", Int(clamping: recovery.survivors[0].highest.term))
            object.add("last_index", Int(clamping: copies[0].last.index))
            object.add("last_term", Int(clamping: copies[0].last.term))
            object.add("applied_index", Int(clamping: copies[0].committed.index))
            object.add("regions", copies.count)
        } else {
            object.add("new_cluster_id", recovery.cluster)
            object.add("survivors", recovery.survivors.map(\.store.description))
            object.add("lost", recovery.lost.map(\.description))
            object.add("regions", recovery.regions.count)
            object.add("ranges", damaged.map(Self.object(of:)))
        }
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
        state.add("cluster", "\(identity.cluster) (\(identity.clusterName))")
        state.add("time", Self.time(recovery.present))
        return """
            \(alone.map { losses(of: $0, below: state) } ?? lossesOfRanges(below: state))

            All entries of the best logs become committed, and a transaction across regions may
            be kept only in part. The history of /v1/kv ends: only the newest versions stay
            readable. The time of the cluster continues from the time above; check it.
            A token whose revocation is lost works again: check martlet token list afterwards.

            The lost stores must never start again as they are: together they may go on with
            the old cluster. Move their directories away and let them join as new stores.
            """
    }

    /// The operator compares the last entries of several survivors. The new id is left out, because
    /// it depends on the time of the confirmation.
    private func losses(of loss: QuorumLoss, below head: TextTable) -> String {
        var state = head
        state.add("store", "\(identity.store)")
        state.add("voters", Self.list(loss.voters.map(\.store)))
        state.add("lost", Self.list(loss.lost.map(\.store)))
        state.add("left behind", Self.list(loss.leftBehind.map(\.store)))
        for copy in copies {
            state.add(
                "region \(copy.region.route.region)",
                "last entry \(copy.last.index), of term \(copy.last.term)")
        }
        let text = """
            \(state.text(aligned: true))
            Store \(identity.store) becomes the only store of a new cluster. What may be lost: every
            acknowledged write that it does not have. Their number is unknown.
            """
        guard !loss.leftBehind.isEmpty else { return text }
        return """
            \(text)

            The stores that are left behind cannot follow, and may have later writes. To keep
            those, recover all remaining stores with --describe and --plan instead; see --help.
            Otherwise they join again, with an empty directory.
            """
    }

    private func lossesOfRanges(below head: TextTable) -> String {
        var state = head
        state.add("new cluster", recovery.cluster)
        state.add("survivors", Self.list(recovery.survivors.map(\.store)))
        state.add("lost", Self.list(recovery.lost))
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
        return ([state.text(aligned: true), ranges.text(aligned: true)] + meanings)
            .joined(separator: "\n")
    }

    private static func meaning(of loss: RecoveryPlan.Loss) -> String {
        switch loss {
        case .nothing: "a majority of the voters has survived."
        case .lastWrites: "writes that only the lost stores had are gone; their number is unknown."
        case .outdated: "the only copy is from before a split, and lacks all writes since then."
        case .everything: "no survivor has a copy. With --accept-loss the range begins empty."
        }
    }

    /// The ranges of which no survivor has a copy.
    var missing: String {
        let ranges = damaged.filter { $0.loss == .everything }.map(Self.keys)
        let more = ranges.count - Self.rangesNamed
        return ranges.prefix(Self.rangesNamed).joined(separator: "; ")
            + (more > 0 ? "; and \(more) more ranges, which --plan lists without --confirm" : "")
    }

    // MARK: Afterwards

    /// The report that is stored beside the copy of the previous state.
    var record: String {
        """
        \(Self.time(.current)): martlet recover, confirmed.
        Cluster \(identity.cluster) was given up for cluster \(recovery.cluster).

        \(summary)

        """
    }

    /// The descriptions, with which an interrupted recovery continues.
    var files: [String: Bytes] {
        Dictionary(
            uniqueKeysWithValues: recovery.survivors.map {
                let text = Self.object(of: $0, identity).text + "\n"
                return ("store\($0.store)" + Self.fileSuffix, Bytes(text.utf8))
            })
    }

    /// - Parameter survivors: those of the plan, if it is known.
    static func done(
        _ how: String, _ directory: DataDirectory, survivors: [StoreID], _ command: RecoverCommand
    ) -> String {
        let identity = directory.identity
        let copy = directory.copies(of: identity)
        guard !command.json else {
            var object = JSONObject()
            object.add("result", how)
            object.add("store_id", "\(identity.store)")
            object.add("cluster_id", identity.cluster)
            object.add("former_cluster_id", identity.former.last ?? "")
            object.add("copy", copy)
            return object.text
        }
        let start =
            survivors.count > 1
            ? "When the survivors (\(list(survivors))) have all printed this id, start each:"
            : "Start the node, and let new ones join it:"
        return """
            \(how): store \(identity.store) is in cluster \(identity.cluster) from now on
            What was before is in \(copy); remove it when all is well.

            \(start)
              martlet serve \(command.storeOptions)   # with its other flags as before
              martlet serve --data-dir NEW\(command.key.words) --join URL   # for each new node

            If the cluster has tokens, joining also needs the --token-file of an admin.
            """
    }
}

extension QuorumLoss {
    fileprivate var voters: [ReplicaID] { before.everyone.filter(before.isVoter) }
}
