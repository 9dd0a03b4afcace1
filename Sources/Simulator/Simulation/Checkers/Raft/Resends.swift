/// A leader sends each entry to a follower only a few times.
///
/// An open connection delivers every entry eventually. So a leader may resend an entry only after a
/// possible loss, and each possible loss resets the count. A missing reply is no reason to resend,
/// because the link may be slow.
internal import Base
package import Raft

package struct Resends {
    private struct Way: Hashable {
        var from: ReplicaID
        var to: ReplicaID
    }

    private struct Flow {
        var term: Term
        /// How often each entry was sent.
        var counts: [LogIndex: Int] = [:]
    }

    /// One original, one probe for the matching index, and one copy after a late reply.
    package static let copiesMax = 3

    private var flows: [Way: Flow] = [:]

    package init() {}

    /// Records an outgoing message. Returns a violation, or nil.
    package mutating func sends(_ message: RaftMessage) -> String? {
        guard case .append(let append) = message.body, !append.entries.isEmpty else { return nil }
        let way = Way(from: message.from, to: message.to)
        if flows[way]?.term != message.term { flows[way] = Flow(term: message.term) }
        for offset in 1...append.entries.count {
            let index = append.previous.index + LogIndex(offset)
            flows[way]?.counts[index, default: 0] += 1
            guard flows[way]?.counts[index] ?? 0 <= Self.copiesMax else {
                return "replica \(way.from) sends entry \(index) to \(way.to) for the "
                    + "\(Self.copiesMax + 1)th time, and nothing was lost"
            }
        }
        return nil
    }

    /// Resets the counts, because a message between the two replicas may have been lost.
    package mutating func loses(between one: ReplicaID, and other: ReplicaID) {
        flows[Way(from: one, to: other)] = nil
        flows[Way(from: other, to: one)] = nil
    }
}
