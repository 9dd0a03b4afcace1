/// What a `Transaction` has to do with the locks of an open transaction (`KeyLocks`).
///
/// Locks only order clients. The result is correct because each key that was read under a lock must
/// still have the same version, whatever has become of the lock. History otherwise: (1) A locks `k`
/// and reads 100, (2) the leader changes, and B locks `k` and commits 90, (3) A commits 90.
package import Base

package struct LockedKey: Hashable, Sendable {
    package var key: Key
    /// The version that the holder has read: `zero` for a missing key, `newest` if it has not read.
    package var seen: Timestamp

    package init(_ key: Key, seen: Timestamp = .newest) { (self.key, self.seen) = (key, seen) }

    package var isRead: Bool { seen != .newest }
}

// A class, so that it adds one word to the transactions that have none.
package final class KeyHold: Hashable, Sendable {
    /// Frozen: stores exchange the numbers.
    package enum Purpose: UInt64, Sendable {
        /// Takes the locks in their order, and then reads.
        case take
        /// Commits unless another transaction has one of the locks. Of its other keys, only the
        /// read set is checked.
        case commit
        /// An ordinary transaction, which the locks of this holder do not stop.
        case pass
    }

    package let holder: OpenID
    package let purpose: Purpose
    package let keys: [LockedKey]
    /// How long `take` waits for other holders.
    package let wait: Duration

    package init(_ purpose: Purpose, _ keys: [LockedKey], by holder: OpenID, wait: Duration = .zero)
    {
        (self.purpose, self.keys, self.holder, self.wait) = (purpose, keys, holder, wait)
    }

    package static func == (a: KeyHold, b: KeyHold) -> Bool {
        (a.holder, a.purpose, a.keys, a.wait) == (b.holder, b.purpose, b.keys, b.wait)
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(holder) }
}

/// A transaction and a key: the one that it waits for, or the one that it holds.
package struct KeyUse: Hashable, Sendable {
    package var id: OpenID
    package var key: Key

    package init(_ id: OpenID, _ key: Key) { (self.id, self.key) = (id, key) }
}

extension Evaluation {
    mutating func refuseChanges(of hold: KeyHold) throws(Interruption) {
        let read = hold.keys.filter(\.isRead)
        let comparisons = read.map {
            Transaction.Comparison($0.key, $0.seen == .zero ? .absent : .anyVersion(of: [$0.seen]))
        }
        guard let mismatch = try firstMismatch(of: comparisons) else { return }
        let (lock, actual) = (read[mismatch.index], mismatch.actual)
        let conflict = Conflict(lock.key, actual == nil ? .delete : .put, at: actual ?? lock.seen)
        throw .ruling(.conflicting([conflict]))
    }
}
