/// Which core has the replica of a region.
///
/// The core follows from the region's id, so every thread knows it without a shared table, and a
/// replica never moves while its node runs. Ids are consecutive, so the cores have equal shares. A
/// split that relieves a core requests an id of another one (`RegionAllocation.place`).
package import Replication

extension GroupID {
    /// Region 1 is on core 0.
    package func core(of cores: Int) -> Int {
        Int((number &- 1) % UInt64(cores))
    }

    /// The least id above this one that belongs to that core.
    package func next(on place: RegionAllocation.Place?) -> GroupID {
        let next = GroupID(number + 1)
        guard let place else { return next }
        let distance = (place.core - next.core(of: place.cores) + place.cores) % place.cores
        return GroupID(next.number + UInt64(distance))
    }
}
