/// The term, commit index and applied index of a running replica never decrease (Raft §5.1, §5.3;
/// docs/dev/bugs-of-other-systems.md rows 17 and 57). `VoteOnce` checks terms and votes across
/// restarts.
internal import Base
internal import Node
package import Raft

package struct MonotonicProgress {
    package struct Place: Sendable {
        var term: Term
        var commit: LogIndex
        var applied: LogIndex

        package init(term: Term, commit: LogIndex, applied: LogIndex) {
            self.term = term
            self.commit = commit
            self.applied = applied
        }

        init(_ status: GroupStatus) {
            self.init(term: status.term, commit: status.commit, applied: status.applied)
        }
    }

    package init() {}

    /// Returns a violation if the replica has moved backwards.
    /// - Parameter last: its previous status; nil after a start.
    package func goesOn(_ status: Place, from last: Place?) -> String? {
        guard let last else { return nil }
        if status.term < last.term {
            return "goes back from term \(last.term) to \(status.term)"
        }
        if status.commit < last.commit {
            return "goes back from commit \(last.commit) to \(status.commit)"
        }
        if status.applied < last.applied {
            return "goes back from applied \(last.applied) to \(status.applied)"
        }
        return nil
    }
}
