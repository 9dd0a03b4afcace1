/// The identities of replicas and entries.
///
/// An entry is identified by its index and the term of the leader that created it. By the Log
/// Matching Property (Raft §5.3), this pair determines the content too. The core knows no more of
/// an entry than that: the host keeps the bytes.

/// A member of one group. An id is never reused: a replica that has lost its data returns with a
/// new id, because it no longer knows what it has voted for and acknowledged under the old one.
package struct ReplicaID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var number: UInt64
    package init(_ number: UInt64) { self.number = number }
    package static func < (a: ReplicaID, b: ReplicaID) -> Bool { a.number < b.number }
    package var description: String { String(number) }
}

/// The number of an election period (Raft §5.1); 0 before the first election.
package typealias Term = UInt64

/// The position of an entry in the log. The first entry has index 1.
package typealias LogIndex = UInt64

/// An index with the term of its entry. The order is that of votes (Raft §5.4.1): the later term is
/// greater, and for equal terms the greater index.
package struct LogPosition: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var index: LogIndex
    package var term: Term

    package init(index: LogIndex, term: Term) {
        self.index = index
        self.term = term
    }

    /// The position before the first entry.
    package static let start = LogPosition(index: 0, term: 0)

    package static func < (a: LogPosition, b: LogPosition) -> Bool {
        (a.term, a.index) < (b.term, b.index)
    }

    package var description: String { "\(index)@\(term)" }
}

/// The part of an entry that the core knows.
package struct Entry: Hashable, Sendable {
    package enum Content: Hashable, Sendable {
        /// The first entry of a new leader, which commits the entries of earlier terms (Raft
        /// §5.4.2).
        case blank
        /// A command of this size. The host keeps its bytes under the index and the term.
        case command(byteCount: Int)
        /// The complete membership from this entry on.
        case membership(Membership)
    }

    package var term: Term
    package var content: Content

    package init(term: Term, _ content: Content) {
        self.term = term
        self.content = content
    }

    package var byteCount: Int {
        if case .command(let byteCount) = content { byteCount } else { 0 }
    }
}

/// The position and the membership of a snapshot, which replaces all entries up to that position.
package struct SnapshotIdentity: Hashable, Sendable {
    package var position: LogPosition
    /// The membership at the position, joint or not.
    package var membership: Membership

    package init(position: LogPosition, membership: Membership) {
        self.position = position
        self.membership = membership
    }
}
