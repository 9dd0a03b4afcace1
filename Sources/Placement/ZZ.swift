package import Base
package import Raft
package import Replication
package import Storage

package struct Director: Sendable {
    package enum Event: Sendable {
        case surroundingsChanged, received(PlacementMessage, from: StoreID), written(
            isApplied: Bool), deadlineReached
    }
    package enum Effect: Sendable {
        case write(WriteBatch), send(PlacementMessage, to: StoreID), note(PlacementNote)
    }
    package struct Surroundings {
        package init(
            own: StoreID, system: Membership, isChanging: Bool, levels: ClusterLevel,
            data: any EngineView
        ) {}
    }
    package init(term: Term, options: PlacementOptions) {}
    package var nextDeadline = Instant.distantFuture
    package var isActive = false
    package func allowsSplit(of: RegionRoute) -> Bool { true }
    package mutating func step(_ event: Event, in: Surroundings, at: Now, into: inout [Effect])
        throws(StorageError)
    {}
}
