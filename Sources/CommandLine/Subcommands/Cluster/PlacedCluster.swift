/// What `/v1/stores` adds once regions are placed on a subset of the stores.
internal import CommandSupport
internal import Replication
internal import Settings

struct PlacedCluster {
    /// nil for a copy on every store.
    let replicas: Int?
    let regions: Int
    let moves: Int
    let isRepairPaused: Bool

    init?(_ list: AnswerObject) {
        guard let regions = list.count("regions") else { return nil }
        self.regions = regions
        replicas = list.count("replica_count")
        moves = list.count("moves") ?? 0
        isRepairPaused = list.flag("repair_paused") ?? false
    }
}

struct PlacedStore {
    static let columns = ["state", "regions", "leaders", "size", "capacity", "labels"]

    let state: String
    let labels: [String]
    /// These are nil if the leader of region 1 has not answered.
    let regions, leaders, bytes, targetBytes, capacityBytes, replacedInSeconds: Int?

    init?(_ store: AnswerObject) {
        guard let state = store.text("state") else { return nil }
        self.state = state
        labels = store.texts("labels")
        regions = store.count("regions")
        leaders = store.count("leaders")
        bytes = store.count("bytes")
        targetBytes = store.count("target_bytes")
        capacityBytes = store.count("capacity_bytes")
        replacedInSeconds = store.count("replaced_in_seconds")
    }

    /// How much of its share the store has, in percent; nil unless it lacks more than an average
    /// region and more than a tenth.
    var percentFilled: Int? {
        guard state == "up", let bytes, let targetBytes, let regions,
            targetBytes - bytes > max(targetBytes / 10, bytes / max(regions, 1))
        else { return nil }
        return Int(Double(bytes) / Double(targetBytes) * 100)
    }

    /// - Parameters:
    ///   - isForPeople: adds units and the progress, which scripts would have to parse.
    ///   - isMoving: whether the cluster has moves. Without them the store is not filling.
    func cells(isForPeople: Bool, isMoving: Bool) -> [String] {
        func size(_ bytes: Int?) -> String {
            bytes.map { isForPeople ? "\(ByteSize(bytes: $0))" : "\($0)" } ?? "-"
        }
        let progress = percentFilled.flatMap {
            isForPeople && isMoving ? ", \($0) % of its share" : nil
        }
        return [
            state + (progress ?? ""), regions.map(String.init) ?? "-",
            leaders.map(String.init) ?? "-", size(bytes), size(capacityBytes),
            labels.isEmpty ? "-" : labels.joined(separator: ","),
        ]
    }
}

extension ClusterView.Store {
    /// The progress of a store that gives its replicas away.
    var leftovers: String {
        guard let regions = placement?.regions, let bytes = placement?.bytes else {
            return "store \(id): waiting for the leader of region 1"
        }
        return "store \(id) still has \(counted(regions, "region")), \(ByteSize(bytes: bytes))"
    }
}

extension AnswerObject {
    func count(_ name: String) -> Int? { number(name).map { Int(clamping: $0) } }

    func texts(_ name: String) -> [String] {
        guard case .list(let items)? = self[name] else { return [] }
        return items.compactMap {
            if case .text(let bytes) = $0 { String(decoding: bytes, as: UTF8.self) } else { nil }
        }
    }
}

package func counted(_ count: Int, _ noun: String) -> String {
    "\(count) \(noun)\(count == 1 ? "" : "s")"
}
