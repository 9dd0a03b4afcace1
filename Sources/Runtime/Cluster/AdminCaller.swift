/// Puts questions to the leader of region 1 through the shard of core 0, and runs the timer of
/// `OperatorCalls`.
internal import Base
internal import NIOCore
internal import Node
internal import Placement
internal import Raft
internal import Replication

/// `@unchecked Sendable`: all variables are used only on the event loop of `peers`.
final class AdminCaller: @unchecked Sendable {
    private let peers: PeerHub
    private var calls = OperatorCalls()
    private var callers: [UInt64: @Sendable (AdminAnswer) -> Void] = [:]
    private var lastID: UInt64 = 0
    private var timer: Scheduled<Void>?

    init(_ peers: PeerHub) { self.peers = peers }

    /// Calls `done` once, on the event loop, unless the node stops first.
    func ask(
        _ request: AdminRequest, wait: Duration, done: @escaping @Sendable (AdminAnswer) -> Void
    ) {
        if let leader = outdatedLeader { return done(.outdated(leader: leader)) }
        lastID += 1
        callers[lastID] = done
        step(.began(id: lastID, request, wait: wait))
    }

    func answered(_ number: UInt64, _ answer: AdminAnswer) {
        step(.answered(number: number, answer))
    }

    /// The leader of region 1 if it runs an earlier program, which would never answer.
    private var outdatedLeader: StoreID? {
        guard let status = peers.switchboard.all.first?.groupStatus, let leader = status.leader,
            leader != status.replica, let client = peers.client(for: leader.store), client.isOpen,
            client.level < .placement
        else { return nil }
        return leader.store
    }

    private func step(_ event: OperatorCalls.Event) {
        var effects: [OperatorCalls.Effect] = []
        calls.step(event, at: Clocks.monotonic(), into: &effects)
        timer?.cancel()
        timer = calls.nextDeadline.map {
            peers.loop.schedule(at: $0) { self.step(.deadlineReached) }
        }
        for effect in effects {
            switch effect {
            case .ask(let number, let request):
                let event = Event.placement(.asked(number: number, request))
                peers.switchboard.post(0, [Delivery(to: .shard, event)])
            case .ended(let id, let answer): callers.removeValue(forKey: id)?(answer)
            }
        }
    }
}
