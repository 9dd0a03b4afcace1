/// One region in the map of the cluster, as its leader has reported it.

package import Raft
package import Replication

package struct MapRecord: Hashable, Sendable {
    package var region: RegionDescriptor
    /// Applied, numbered and not joint. A learner in it is a move in progress.
    package var membership: Membership
    /// An estimate of the stored keys and values.
    package var bytes: UInt64
    /// Whether these are keys that the region has given to a child which has not reported yet.
    package var isRemainder = false

    package init(_ region: RegionDescriptor, membership: Membership, bytes: UInt64 = 0) {
        self.region = region
        self.membership = membership
        self.bytes = bytes
    }
}
