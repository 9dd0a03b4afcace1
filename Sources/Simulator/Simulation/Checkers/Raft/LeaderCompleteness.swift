/// Leader Completeness (Raft, Figure 3): every committed entry is in the log of every leader of a
/// later term (docs/dev/bugs-of-other-systems.md rows 3, 28, 29 and 57).
package import Base
package import Raft

extension CommittedLog {
    /// Returns a violation if a new leader lacks a committed entry.
    ///
    /// A replica may learn of its election after a later term has begun. It does not need the
    /// entries of later terms.
    /// - Parameter entries: the leader's log by index, from its base on.
    package func missing(
        from entries: [LogIndex: Bytes], base: LogIndex, end: LogIndex, in term: Term
    ) -> String? {
        for index in base + 1..<max(base, last) + 1
        where records[index] != nil && isCommitted(index, before: term) {
            if index > end {
                return "its log ends at entry \(end), and entry \(index) is committed"
            }
            if entries[index] != records[index] { return "its entry \(index) is not the committed" }
        }
        return nil
    }
}
