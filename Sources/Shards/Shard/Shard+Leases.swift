/// Shows the leases of a shard to the simulator, which checks that no two of them overlap.
package import Base
package import Replication

extension Shard {
    /// The region, if this shard would answer a read of it now without asking another replica.
    package func leasedRegion(_ group: GroupID, at now: Instant) -> RegionDescriptor? {
        guard let slot = table.slot(of: group), table.regions[slot].hasLease(at: now),
            !table.regions[slot].descriptor.isFrozen
        else { return nil }
        return table.regions[slot].descriptor
    }
}
