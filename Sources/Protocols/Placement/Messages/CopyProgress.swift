/// How far the snapshot has come that a store sends to another one.
///
/// Regions are measured compressed and sent uncompressed, so only this shows how long a copy needs.
package import Replication

package struct CopyProgress: Hashable, Sendable {
    package var region: GroupID
    package var target: StoreID
    /// The bytes that the target has acknowledged.
    package var sentBytes: UInt64

    package init(of region: GroupID, to target: StoreID, sentBytes: UInt64) {
        (self.region, self.target, self.sentBytes) = (region, target, sentBytes)
    }
}
