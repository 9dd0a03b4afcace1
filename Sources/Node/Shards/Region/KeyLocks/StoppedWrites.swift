/// The writes of one batch that locks have stopped. Later writes of their keys must not pass them.
///
/// History that this prevents: (1) a transaction holds a counter in the mode `exists`, (2) the
/// delete of a batch is returned to its gateway, (3) the increment after it passes the lock, and
/// counts on from the old value.
package import Base

package struct StoppedWrites: Sendable {
    /// The positions of the stopped writes of each key in the request, ascending.
    private var positions: [Key: [Int]] = [:]

    package init() {}

    /// Takes the turn that the locks alone give a write, and returns the one that keeps the order.
    package mutating func order(_ turn: KeyLocks.Turn, at position: Int, of key: Key)
        -> KeyLocks.Turn
    {
        var stopped = positions.removeValue(forKey: key) ?? []
        let turn = turn == .passes && stopped.first ?? position < position ? .held(key) : turn
        let isLast = stopped.last ?? position < position
        let place = isLast ? stopped.count : stopped.prefix { $0 < position }.count
        let isKnown = stopped[place...].first == position
        switch turn {
        case .waits, .held, .dismissed: if !isKnown { stopped.insert(position, at: place) }
        case .passes, .timedOut, .noRoomToLock, .noRoomToWait:
            if isKnown { stopped.remove(at: place) }
        }
        if !stopped.isEmpty { positions[key] = stopped }
        return turn
    }
}

extension PendingRequest {
    mutating func order(_ turn: KeyLocks.Turn, at position: Int, of key: Key) -> KeyLocks.Turn {
        guard commands.count > 1, stopped != nil || turn != .passes else { return turn }
        if stopped == nil { stopped = StoppedWrites() }
        return stopped?.order(turn, at: position, of: key) ?? turn
    }
}
