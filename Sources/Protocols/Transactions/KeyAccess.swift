/// The footprint of a transaction, divided into what it shares with other readers and the rest.
///
/// A key is exclusive if either branch may write it, or if its lock has the mode `update` or
/// `exclusive`. So two conflicting holders of `KeyLocks` also conflict here. History otherwise: (1)
/// A has prewritten with an exclusive lock of a key that it does not write, (2) a failure ends that
/// lock, (3) B is told that it has the key, and A commits afterwards.
package import Base

package struct KeyAccess: Sendable {
    package let all: KeySet
    /// nil if everything is exclusive.
    private let subset: KeySet?

    package init(exclusive keys: KeySet) { (all, subset) = (keys, nil) }

    // Hot path: every versioned write. Most write all their keys, and need no second set.
    @inline(__always)
    package init(_ footprint: KeySet, of transaction: Transaction) {
        all = footprint
        subset = transaction.mayShareKeys ? transaction.exclusiveKeys : nil
    }

    package var exclusive: KeySet { subset ?? all }
    package var mayShare: Bool { subset != nil }

    /// Whether other readers may hold this key of the footprint too.
    package func shares(_ key: Key) -> Bool { subset?.contains(key) == false }

    package func conflicts(with other: KeyAccess) -> Bool {
        guard all.overlaps(other.all) else { return false }
        guard let own = subset, let others = other.subset else { return true }
        return own.overlaps(other.all) || others.overlaps(all)
    }
}

extension Transaction {
    /// The number of operations that `mayShareKeys` searches for the write of a key. Beyond it a
    /// sorted set is faster.
    private static let writesSearched = 16

    /// False only if all its keys are exclusive. It allocates nothing.
    var mayShareKeys: Bool {
        if !has(.read), comparisons.isEmpty, readSet == nil, hold == nil { return false }
        guard !has(.lone) else { return false }
        func isExclusive(_ key: Key?) -> Bool {
            guard let key else { return false }
            return then.prefix(Self.writesSearched).contains { $0.isWrite && $0.key == key }
                || hold?.keys.prefix(Self.writesSearched)
                    .contains { $0.mode >= .update && $0.key == key } == true
        }
        if let readSet, !readSet.ranges.isEmpty || !readSet.keys.allSatisfy(isExclusive) {
            return true
        }
        return comparisons.contains { $0.rows != nil || !isExclusive($0.key) }
            || then.contains { !$0.isWrite && !isExclusive($0.key) }
            || otherwise.contains { !$0.isWrite && !isExclusive($0.key) }
            || hold?.keys.contains { $0.mode < .update } == true
    }

    /// The footprint for a stored lock, in which each shared key is a range of its own. Frozen.
    var storedFootprint: Footprint {
        var stored = footprint
        let (keys, exclusive) = (stored.keys.ascending, exclusiveKeys)
        stored.keys = keys.filter(exclusive.contains)
        stored.ranges += keys.filter { !exclusive.contains($0) }.map { KeyRange(only: $0) }
        return stored
    }

    var exclusiveKeys: KeySet {
        var exclusive = writtenFootprint
        for lock in hold?.keys ?? [] where lock.mode >= .update { exclusive.keys.append(lock.key) }
        return KeySet(exclusive)
    }
}
