/// At most one leader in a term, at most one vote of a replica in a term, and terms that never
/// decrease, even across crashes (Raft §5.2, §5.4; docs/dev/bugs-of-other-systems.md rows 1, 2 and
/// 4).
internal import Base
package import Raft

/// The leader of each term, as reported by the replicas themselves.
package struct ElectionSafety {
    private var leaders: [Term: ReplicaID] = [:]

    package init() {}

    /// Records that `id` leads in `term`. Returns a violation if the term has another leader.
    package mutating func leads(_ id: ReplicaID, in term: Term) -> String? {
        guard let other = leaders[term] else {
            leaders[term] = id
            lastTerm = max(lastTerm, term)
            return nil
        }
        return other == id ? nil : "replicas \(other) and \(id) both lead in term \(term)"
    }

    package var leaderCount: Int { leaders.count }
    package private(set) var lastTerm: Term = 0
}

/// Checks the terms and votes in the messages that replicas send.
package struct VoteOnce {
    private struct Voter: Hashable {
        var id: ReplicaID
        var term: Term
    }

    private var votes: [Voter: ReplicaID] = [:]
    private var terms: [ReplicaID: Term] = [:]

    package init() {}

    /// Records an outgoing message. Returns a violation, or nil.
    package mutating func sends(_ message: RaftMessage) -> String? {
        let last = terms[message.from] ?? 0
        guard message.term >= last else {
            return "replica \(message.from) sends term \(message.term) after term \(last)"
        }
        terms[message.from] = message.term
        let candidate: ReplicaID? =
            switch message.body {
            case .voteReply(isGranted: true): message.to
            // A candidate has voted for itself.
            case .vote: message.from
            default: nil
            }
        guard let candidate else { return nil }
        let voter = Voter(id: message.from, term: message.term)
        guard let other = votes[voter], other != candidate else {
            votes[voter] = candidate
            return nil
        }
        return "replica \(voter.id) votes for \(other) and for \(candidate) in term \(voter.term)"
    }
}
