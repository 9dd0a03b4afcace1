/// State Machine Safety (Raft, Figure 3): every replica applies the same entry at the same place
/// (docs/dev/bugs-of-other-systems.md rows 3, 17, 23 and 58).
package import Base
package import Raft

/// The entries known to be committed, which are those that any replica has applied.
package struct CommittedLog {
    /// The first entry applied at each index.
    package private(set) var records: [LogIndex: Bytes] = [:]
    /// For each index, an upper bound of the term in which it was committed.
    private var terms: [LogIndex: Term] = [:]
    package private(set) var last: LogIndex = 0

    package init() {}

    /// Records that a replica applies an entry. Returns a violation, or nil.
    /// - Parameter lastTerm: the latest term that has had a leader.
    package mutating func applies(
        _ record: Bytes, at index: LogIndex, by id: ReplicaID, lastTerm: Term
    ) -> String? {
        guard let first = records[index] else {
            records[index] = record
            terms[index] = lastTerm
            last = max(last, index)
            return nil
        }
        return first == record ? nil : "replica \(id) applies another entry \(index) than others"
    }

    /// Whether the entry was committed before `term`, so that this term's leader must have it.
    func isCommitted(_ index: LogIndex, before term: Term) -> Bool {
        terms[index].map { $0 < term } ?? false
    }
}
