/// What a shard does when another store cannot be reached, or its requests are overdue.
internal import Base
internal import Messages
internal import Replication

extension Shard {
    mutating func noteUnreachable(_ store: StoreID, at now: Now) {
        withFirst(at: now) { $0.unreachable(store, at: $1, on: &$2) }
        if isPlaced, isCoordinator { doubt(store, at: now) }
        placement.calls.lose(store, at: now.instant)
        state.lossCount += 1
        state.losses[store] = state.lossCount
        rounds.hurry(at: now.instant)
    }

    /// Expires the requests of a store whose connection broke, because replies would be lost.
    mutating func losePeer(_ store: StoreID, at now: Now) {
        for handle in state.requests.handles {
            guard let request = state.requests[handle], request.requester.store == store else {
                continue
            }
            expire(request.number, from: request.requester, at: now)
        }
        noteUnreachable(store, at: now)
    }

    /// Expires overdue remote requests, because a partitioned store cannot send `expire`.
    mutating func expirePeers(at now: Now) {
        guard state.peerDeadline <= now.instant else { return }
        state.peerDeadline = .distantFuture
        for handle in state.requests.handles {
            guard let request = state.requests[handle], request.requester.store != nil else {
                continue
            }
            if request.deadline <= now.instant {
                expire(request.number, from: request.requester, at: now)
            } else {
                state.peerDeadline = min(state.peerDeadline, request.deadline)
            }
        }
    }
}
