/// The writes of one core, the latches of their keys, and the work that may continue.
///
/// The regions of a core share it, so that an idle region needs no table of latches.
package import Base
package import DequeModule
internal import Messages
internal import Transactions

package struct CoreWork: Sendable {
    package var writes = Slab<WriteTask>()
    /// The sum of their `heldBytes`.
    var heldBytes = 0
    var latches: Latches
    var groups = WriteGroups()
    var pauses = GroupPauses()
    var buildTurns = BuildTurns()
    var commits = CommitLimits()
    /// The size of the bulk commits that have begun.
    var bulkBytes = 0
    /// The waiters that the `KeyLocks` of all regions have woken in this turn.
    package var lockWakes = 0
    /// Taken in a loop at the end of each step: ten thousand waiters of one key must not become ten
    /// thousand nested calls.
    package var runnable: Deque<Runnable> = []

    package init(sharing shared: SharedLatches? = nil) { latches = Latches(shownIn: shared) }

    mutating func admitAgain(_ waiting: [WriteTask.Handle]) {
        for write in waiting { runnable.append(.admit(write)) }
    }

    /// Gives the latches of a write to their next waiters.
    mutating func release(_ hold: LatchHold, of write: WriteTask.Handle) {
        var admitted: [WriteTask.Handle] = []
        hold.release(of: write, to: &latches, admitted: &admitted)
        noteLatched(admitted)
    }

    @inline(__always)
    mutating func noteLatched(_ admitted: [WriteTask.Handle]) {
        for next in admitted {
            writes[next]?.pass.latches?.noteGranted()
            runnable.append(.latched(next))
        }
    }
}

/// Work that continues at the end of a step.
package enum Runnable: Sendable {
    /// The write holds the latch that it waited for.
    case latched(WriteTask.Handle)
    /// The write waited for a range, a lock or another write, and asks again.
    case admit(WriteTask.Handle)
    /// The next members of a group may be decided.
    case group(WriteGroups.Handle, region: Int)
    /// The request needs the record of the group's time.
    case recordTime(PendingRequest.Handle)
    /// The region may read for one of its sections.
    case build(region: Int)
    /// A message of this shard to itself.
    case message(ShardMessage)
}
