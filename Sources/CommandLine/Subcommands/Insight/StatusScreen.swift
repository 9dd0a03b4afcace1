/// What `martlet status` prints on a terminal: the node, the load, what the cluster would survive,
/// and the stores on one screen.
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Replication
internal import Settings
internal import Terminal

struct StatusScreen {
    /// The answer of `/v1/status`.
    let status: AnswerObject
    let origin: Origin
    let view: ClusterView?
    let load: ClusterLoad?

    /// With more stores, the screen would scroll.
    private static let storesMax = 9

    var text: String {
        let survival = view.flatMap { SurvivalView($0) }.map { Self.paragraph($0.facts) }
        return Self.paragraph(facts) + (survival ?? "") + stores
    }

    private static func paragraph(_ facts: [(name: String, value: String)]) -> String {
        let width = facts.map(\.name.count).max() ?? 0
        let lines = facts.map { name, value in
            name + String(repeating: " ", count: width - name.count + 2) + value + "\n"
        }
        return "\n" + lines.joined()
    }

    private var facts: [(name: String, value: String)] {
        func text(_ name: String) -> String { TextTable.printable(status.text(name) ?? "-") }
        func size(_ name: String) -> ByteSize? {
            status.object("store")?.count(name).map { ByteSize(bytes: $0) }
        }
        let isReady = status.objects("checks").allSatisfy { $0.flag("ok") == true }
        let cluster = view.map { " of cluster \(TextTable.printable($0.clusterName))" } ?? ""
        var facts = [
            ("node", "store \(text("store_id"))\(cluster), \(isReady ? "ready" : "not ready")"),
            ("program", "Martlet \(text("version")), revision \(text("revision"))"),
            (
                "running",
                "\(Duration.seconds(status.count("uptime_seconds") ?? 0).roughText), "
                    + "since \(text("started_at"))"
            ),
        ]
        if let free = size("disk_free_bytes"), let capacity = size("disk_capacity_bytes") {
            facts.append(("disk", "\(free) free of \(capacity)"))
        }
        if let bound = size("memory_bound_bytes") {
            facts.append(("memory", "at most \(bound) for the store"))
        }
        if let load { facts.append(("load", "\(load.summary) in the cluster")) }
        return facts + [("page", "\(origin)/ui/")]
    }

    /// The stores that need attention come first.
    private var stores: String {
        guard let view, !view.stores.isEmpty else { return "" }
        var table = TextTable("store", "address", "role", "state")
        let states = view.stores.map { (store: $0, state: Self.state(of: $0)) }
        let ordered = states.filter { $0.state != "up" } + states.filter { $0.state == "up" }
        for (store, state) in ordered.prefix(Self.storesMax) {
            table.add("\(store.id)", store.address.isEmpty ? "-" : store.address, store.role, state)
        }
        let omitted = ordered.count - Self.storesMax
        return "\n" + table.text(aligned: true)
            + (omitted > 0 ? "and \(omitted) more, which martlet stores lists\n" : "")
    }

    private static func state(of store: ClusterView.Store) -> String {
        if !store.isReachable { return "unreachable" }
        if store.isDiskFull { return "disk full" }
        return store.placement?.state ?? (store.role == "learner" ? "joining" : "up")
    }
}
