/// The round trips between stores, as `martlet stores` shows them.
internal import CommandSupport
internal import Replication
internal import Terminal

struct StoreLinks {
    /// The milliseconds to a majority, and to each other store.
    let majority: String
    let others: [(store: String, milliseconds: String)]
    let isSlow: Bool

    init(_ store: AnswerObject) {
        majority = Self.milliseconds(store.real("majority_round_trip_seconds"))
        others = store.objects("round_trips").map {
            ($0.text("store_id") ?? "", Self.milliseconds($0.real("seconds")))
        }
        isSlow = store.flag("slow_links") ?? false
    }

    private static func milliseconds(_ seconds: Double?) -> String {
        seconds.map { "\(($0 * 10_000).rounded() / 10)" } ?? "-"
    }
}

extension ClusterView {
    var tableOfLinks: TextTable {
        var table = TextTable("store", "to", "round_trip_ms")
        for store in stores {
            table.add("\(store.id)", "majority", store.links.majority)
            for other in store.links.others {
                table.add("\(store.id)", other.store, other.milliseconds)
            }
        }
        return table
    }

    /// They are no warnings, because a distant store may be just what the operator wants.
    var notesOnLeaders: [String] {
        let slow = stores.filter(\.links.isSlow).map {
            "store \($0.id) has slow links, so others lead: it needs \($0.links.majority) ms to "
                + "reach a majority"
        }
        guard let (zone, count) = leaderZone else { return slow }
        return slow + ["\(counted(count, "leader")) outside zone \(TextTable.printable(zone))"]
    }
}
