/// Passes the round trips and zones of the other stores to the shard, and to operators.
internal import Base
internal import Node
internal import Placement
internal import Replication
internal import Telemetry

extension PeerHub {
    func note(roundTrip: Duration?, to store: StoreID) {
        if distances.follow(roundTrip, to: store) { publishDistances() }
    }

    func note(labels new: [String: String], of store: StoreID) {
        guard labels[store] ?? [:] != new else { return }
        labels[store] = new.isEmpty ? nil : new
        (distances.zones[store], distances.hasLabelledStore) = (new["zone"], !labels.isEmpty)
        publishDistances()
    }

    private func publishDistances() {
        switchboard.post(0, [.shard(.placement(.distances(distances)))])
    }

    /// The slowest links, because those of all stores grow with the square of their number.
    var shownRoundTrips: [StoreID: Duration] {
        let all = clients.compactMapValues(\.roundTrip).sorted {
            ($0.value, $0.key) > ($1.value, $1.key)
        }
        return Dictionary(uniqueKeysWithValues: all.prefix(Limits.roundTripsShown).map { ($0, $1) })
    }

    func measureLinks(into scrape: inout Scrape) {
        for (store, roundTrip) in clients.compactMapValues(\.roundTrip) {
            scrape.add(.peerRoundTrip, real: roundTrip / .seconds(1), ["\(store)"])
        }
    }
}
