/// Log Matching (Raft, Figure 3): two logs that agree on the term of an entry agree on it and on
/// all before it (docs/dev/bugs-of-other-systems.md rows 22 and 56).
package import Base
package import Raft

/// Log Matching: an index and a term name one entry, and one predecessor.
package struct LogMatching {
    private struct Place: Hashable {
        var index: LogIndex
        var term: Term
    }

    private struct Seen {
        var record: Bytes
        /// The term of the previous entry; nil if no replica with this entry has reported it.
        var before: Term?
    }

    private var entries: [Place: Seen] = [:]

    package init() {}

    /// Records an entry that a replica appends to its log. Returns a violation, or nil.
    package mutating func takes(
        _ record: Bytes, at index: LogIndex, term: Term, after before: Term?, by id: ReplicaID
    ) -> String? {
        let place = Place(index: index, term: term)
        guard let seen = entries[place] else {
            entries[place] = Seen(record: record, before: before)
            return nil
        }
        if seen.record != record {
            return "replica \(id) has another entry \(index) of term \(term) than others"
        }
        if let known = seen.before, let before, known != before {
            return "entry \(index) of term \(term) follows term \(known), but follows "
                + "term \(before) at replica \(id)"
        }
        if seen.before == nil { entries[place]?.before = before }
        return nil
    }
}
