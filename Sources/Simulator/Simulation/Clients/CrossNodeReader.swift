/// The cross-node reader reads a key on another node just after a client got a response for it.
///
/// A lease bug is visible for only milliseconds, on a deposed leader, and for the key that its
/// successor wrote. Random clients rarely make that read, but two cooperating processes often do.
/// Like every client, this one sends one request at a time. `SimClients` has its connection and its
/// random stream; this part decides what it reads, and where.
package import Base
internal import Node
internal import Raft
internal import Raw
internal import Replication

package struct CrossNodeReader {
    private let nodeCount: Int

    /// nil if the world has no such client.
    package init?(shape: Shape) {
        guard shape.hasCrossNodeReader else { return nil }
        nodeCount = shape.nodeCount
    }

    /// The key of a response that shows a state which all later reads must reflect.
    func key(toReadAfter commands: [RawCommand], _ answers: [Answer]) -> Key? {
        commands.count == 1 && answers[0].isOfEffect ? commands[0].key : nil
    }

    /// The node to ask: always a deposed leader, and otherwise sometimes any other node.
    package func drawNode(
        after responder: Int, deposed: Int?, from generator: inout SeededGenerator
    ) -> Int? {
        let other = responder + 1 + Int(generator.next() % UInt64(nodeCount - 1))
        return deposed ?? (generator.chance(1, in: 4) ? other % nodeCount : nil)
    }

    /// A read, or a condition that is a read when it fails.
    func drawCommand(
        for key: Key, in workload: inout Workload, from generator: inout SeededGenerator
    ) -> RawCommand {
        guard let value = workload.board[key], generator.chance(1, in: 3) else {
            return .get(key)
        }
        let next = workload.value(&generator)
        return .compareAndSwap(
            RawCompareAndSwap(
                key: key, expected: value, replacement: .put(next, timeToLive: nil)))
    }
}

extension RawCommand {
    /// The key of a single-key command.
    var key: Key? {
        if case .get(let key) = self { key } else { writtenKey }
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
