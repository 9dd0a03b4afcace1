/// The cross-node reader reads a key on another node just after a client got a response for it.
///
/// A lease bug is visible for only milliseconds, on a deposed leader, and for the key that its
/// successor wrote. Random clients rarely make that read, but two cooperating processes often do.
/// Like every client, this one sends one request at a time.
internal import Base
internal import Commands
internal import Node
internal import Raft
internal import Raw
internal import Replication

extension World {
    func readOnOtherNode(_ client: Int, _ waiting: SimClients.Waiting, _ answers: [Answer]) {
        guard shape.hasCrossNodeReader, client < clients.count, events.now < endsAt,
            clients.isFree(clients.crossNodeReader), waiting.commands.count == 1,
            let key = waiting.commands[0].key, answers[0].isOfEffect
        else { return }
        let owner = group(with: key)
        // The leader of a parent that has not applied the split is deposed too.
        let deposed = nodes.first { node in
            node.replicas.compactMap(\.status).contains {
                $0.role == .leader && $0.region.range.contains(RawSpace.key(key))
                    && ($0.group != owner.id || $0.term < owner.elections.lastTerm)
            }
        }
        let other = (waiting.node + 1 + Int(clients.asks.next() % UInt64(nodes.count - 1)))
        guard let node = deposed?.id ?? (clients.asks.chance(1, in: 4) ? other : nil) else {
            return
        }
        clients.submit(clients.crossNodeReader, [question(key)], at: node % nodes.count)
        events.schedule(.clientActs(clients.crossNodeReader), after: 0)
    }

    /// A read, or a condition that is a read when it fails.
    private func question(_ key: Key) -> Command {
        guard let value = clients.workload.board[key], clients.asks.chance(1, in: 3) else {
            return .raw(.get(key))
        }
        let next = clients.newValue()
        return .raw(
            .compareAndSwap(
                RawCompareAndSwap(
                    key: key, expected: value, replacement: .put(next, timeToLive: nil))))
    }
}

extension Command {
    /// The key of a single-key command.
    fileprivate var key: Key? {
        if case .raw(.get(let key)) = self { key } else { writtenKey }
    }
}

extension Answer {
    /// Whether the response shows a state that all later reads must reflect.
    fileprivate var isOfEffect: Bool {
        switch self {
        case .read, .written, .deleted, .swapped, .notSwapped, .touched, .incremented: true
        case .conditionFailed, .page, .counted, .rangeDeleted, .refused, .unknown: false
        }
    }
}
