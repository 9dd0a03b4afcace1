/// An operator who cancels requests. The checkers take `request_cancelled` for "had no effect".
internal import Base
internal import Node
internal import Placement

extension World {
    func cancelRequests(of node: SimNode) {
        // The list is needed only for its ids, which do not depend on the time.
        let now = Now(instant: .origin, wall: WallTime(milliseconds: 0))
        for core in node.cores {
            for request in core.units.gateway.runningRequests(Inquiry(.requests), at: now) {
                arrives(node.place(core.index), .gateway(.interrupted(request.id)))
            }
        }
    }
}
