/// Keeps the latch of a hot key for a moment after the slow entry of a group, so that the clients
/// of that group can join the next one.
///
/// Without the pause, a client's next write arrives just after the next entry has left. It waits
/// for that entry and then for its own, which doubles its latency. PostgreSQL's `commit_delay` has
/// the same purpose.
internal import Base
private import DequeModule
internal import Messages
internal import Transactions

struct GroupPauses: Sendable {
    /// An entry that takes this long is slow. So a pause in vain adds a quarter to it at most.
    static let slowEntry = Limits.batchingWait * 4

    /// The oldest first. Each holds its latch like one more member of the group.
    private var pauses: Deque<(slot: Int, end: Instant)> = []

    var deadline: Instant { pauses.first?.end ?? .distantFuture }

    fileprivate mutating func begin(_ slot: Int, at now: Instant) {
        pauses.append((slot, now + Limits.batchingWait))
    }

    fileprivate mutating func takeEnded(at now: Instant) -> Int? {
        deadline <= now ? pauses.popFirst()?.slot : nil
    }
}

extension CoreWork {
    /// Called before the writes of a slow entry leave.
    mutating func beginPauses(after applied: [WriteTask.Handle], at now: Instant) {
        var memberCounts: [Int: Int] = [:]
        for write in applied where writes[write]?.pass.group != nil {
            guard let hold = writes[write]?.pass.latches, hold.access == .update else { continue }
            for slot in hold.writtenSlots {
                memberCounts[slot, default: 0] += 1
                // A latch of one member is not hot, and a full group has no room for more.
                guard memberCounts[slot] == 2, latches.waiterCount(at: slot) < Limits.writesPerGroup
                else { continue }
                latches.prolong(slot)
                pauses.begin(slot, at: now)
            }
        }
    }

    mutating func endPauses(at now: Instant) {
        var admitted: [WriteTask.Handle] = []
        while let slot = pauses.takeEnded(at: now) {
            latches.release(slot, .update, admitted: &admitted)
        }
        noteLatched(admitted)
    }
}
