/// At any instant at most one replica may answer reads of a key from its lease
/// (docs/dev/bugs-of-other-systems.md rows 39 to 41 and 43). This detects overlapping leases even
/// if no client reads during the overlap.
internal import Base
package import Replication

package enum SingleServer {
    /// Returns a violation if two leases of the same instant have a key in common.
    package static func check(_ leases: [(node: Int, region: RegionDescriptor)]) -> String? {
        for (place, one) in leases.enumerated() {
            for other in leases[..<place] where other.region.range.overlaps(one.region.range) {
                return "node \(other.node) serves \(other.region.shown), while node \(one.node) "
                    + "serves \(one.region.shown)"
            }
        }
        return nil
    }
}
