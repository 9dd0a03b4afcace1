/// How many voters a region can have without depending on one zone.
///
/// History with as many as `replicas` allows: (1) a fourth store joins three zones, (2) its zone
/// has two of four voters, (3) that zone fails, and no majority is left.
package import Placement

package enum ZoneSpread {
    /// The greatest number of voters, up to `limit`, that can be placed so that each zone has less
    /// than half; nil if there is no such number, as with fewer than three zones.
    /// - Parameter zones: the zone of each store.
    static func survivingVoters(among zones: [some Hashable], upTo limit: Int) -> Int? {
        let sizes = Dictionary(zones.map { ($0, 1) }, uniquingKeysWith: +).values
        return stride(from: limit, to: 0, by: -1).first { voters in
            let minority = (voters - 1) / 2
            return sizes.reduce(0) { $0 + min($1, minority) } >= voters
        }
    }

    /// The voters that a region should have. It is the limit while a store has no zone, so that
    /// labelling the nodes one by one drops no replica.
    package static func voters(
        among zones: [String?], upTo limit: Int, by settings: PlacementSettings
    ) -> Int {
        guard settings.spreadBy.first == "zone", !zones.contains(nil) else { return limit }
        return survivingVoters(among: zones, upTo: limit) ?? limit
    }
}
