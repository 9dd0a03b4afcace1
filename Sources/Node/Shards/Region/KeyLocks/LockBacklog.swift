/// The work that `KeyLocks` leaves to later turns, because a single event can concern all waiters
/// and all locks of a region.
package import Base
internal import DequeModule
internal import Transactions

struct LockBacklog: Sendable {
    /// The locks that one turn frees, in about 10 ms. It stops only at the end of a transaction.
    static let keysFreedPerTurn = Limits.openLocks

    /// Their waits have ended with a result, but they have not been woken.
    var endedWaits: Deque<WriteTask.Handle> = []
    /// The keys whose waiters may be able to go on, each once.
    private var keys: Deque<Key> = []
    private var knownKeys: Set<Key> = []
    /// The locks of ended leaderships. Nothing but their memory is left to free.
    private var discarded: [LockLines] = []

    var isEmpty: Bool { endedWaits.isEmpty && keys.isEmpty && discarded.isEmpty }

    mutating func add(_ key: Key) {
        if knownKeys.insert(key).inserted { keys.append(key) }
    }

    mutating func takeKey() -> Key? {
        guard let key = keys.popFirst() else { return nil }
        if keys.isEmpty { (keys, knownKeys) = ([], []) } else { knownKeys.remove(key) }
        return key
    }

    mutating func discard(_ lines: consuming LockLines) {
        if lines.all.count > Self.keysFreedPerTurn { discarded.append(lines) }
    }

    mutating func freeSomeMemory() {
        guard var lines = discarded.popLast() else { return }
        var freed = 0
        while freed < Self.keysFreedPerTurn, let id = lines.heldKeys.keys.first {
            freed += lines.heldKeys[id]?.all.count ?? 0
            _ = lines.free(nil, of: id)
        }
        if freed > 0 { discarded.append(lines) }
    }
}

extension Limits {
    /// Number of waiters that a core wakes in one turn. Deciding their writes takes about 5 ms.
    package static let lockWakesPerTurn = 512
}
