/// The work that `KeyLocks` leaves to later turns, because a single event can concern all waiters
/// and all locks of a region.
package import Base
internal import DequeModule
internal import Transactions

struct LockBacklog: Sendable {
    /// Number of locks whose leases end in one turn, in about 15 ms. A transaction loses all its
    /// locks at once.
    static let keysLapsedPerTurn = Limits.openLocks
    /// Bytes of the locks that nobody needs any more and that one turn frees, in about 4 ms.
    private static let bytesFreedPerTurn = 512 << 10

    /// The writes to wake: their waits have ended with a result, or have yet to begin.
    var writes: Deque<WriteTask.Handle> = []
    /// The places that a split has given away, and the holders that may have such keys.
    var strays: (places: Deque<LockLines.Number>, holders: [OpenID]) = ([], [])
    /// The keys whose waiters may be able to go on, each once.
    private var keys: Deque<Key> = []
    private var knownKeys: Set<Key> = []
    /// The locks of ended leaderships. Nothing but their memory is left to free.
    private var discarded: [(lines: LockLines, holders: [OpenID])] = []

    var isEmpty: Bool {
        writes.isEmpty && keys.isEmpty && discarded.isEmpty && strays.places.isEmpty
            && strays.holders.isEmpty
    }

    mutating func add(_ key: Key) {
        if knownKeys.insert(key).inserted { keys.append(key) }
    }

    mutating func takeKey() -> Key? {
        guard let key = keys.popFirst() else { return nil }
        if keys.isEmpty { (keys, knownKeys) = ([], []) } else { knownKeys.remove(key) }
        return key
    }

    mutating func freeStrays(in lines: inout LockLines, outside range: KeyRange) {
        lines.free(Self.bytesFreedPerTurn, outside: range, of: &strays.holders)
    }

    mutating func discard(_ lines: consuming LockLines) {
        guard lines.byteCount > Self.bytesFreedPerTurn else { return }
        let holders = Array(lines.heldKeys.keys)
        discarded.append((lines, holders))
    }

    mutating func freeSomeMemory() {
        guard var last = discarded.popLast() else { return }
        last.lines.free(Self.bytesFreedPerTurn, outside: KeyRange(end: .least), of: &last.holders)
        if !last.holders.isEmpty { discarded.append(last) }
    }
}

extension Limits {
    /// Number of waiters that a core wakes in one turn. Deciding their writes takes about 4 ms.
    package static let lockWakesPerTurn = 256
}
