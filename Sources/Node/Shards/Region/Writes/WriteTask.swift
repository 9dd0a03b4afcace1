/// One write from its arrival at a region until it is answered.
package import Base
package import Commands
internal import Messages
internal import Raft
internal import Transactions

package struct WriteTask: Sendable {
    package typealias Handle = Slab<WriteTask>.Handle

    enum State: Hashable, Sendable {
        /// Waits in the `Admission`, and may be withdrawn.
        case waiting
        /// Has begun, and waits for a read, a timestamp or a leadership confirmation.
        case reading
        /// In a batch: the next one, or one at the disk.
        case atDisk
    }

    let region: RegionSlot
    let place: CommandPlace
    let command: Command
    /// The deadline of its request.
    let deadline: Instant
    var payer = Payer.cluster
    var state = State.waiting
    /// Whether the request of this write has a `WriteGrant`.
    var hasGrant = false
    /// Whether the write has left its first wait for a lock to a later turn.
    var wasPostponed = false
    var pass = Admission.Pass()
    /// Used only by versioned writes.
    var attempt = TransactionAttempt()
    /// The read of the current value, if the write needed a reader thread.
    var read: PendingRead.Handle?
    /// The term in which that read, or the leadership confirmation, began.
    var term: Term = 0
    /// Set if a lock has stopped a request with an `Idempotency-Key`. It then only looks for its
    /// record, so that a repetition gets the outcome of the original without a wait.
    var heldKey: Key?
    /// The answer, once decided.
    var outcome: Outcome?
    /// The memory of its operations and results.
    var heldBytes = 0

    package init(_ command: Command, at place: CommandPlace, in region: Int, until end: Instant) {
        self.region = region
        self.place = place
        self.command = command
        deadline = end
    }

    /// Whether it is a step that may end a lock and has begun to read. Such a step continues
    /// without its sender. History that this prevents: (1) the commit of a part takes longer than
    /// the timeout of a step, (2) its decision is discarded, (3) so is that of every resolver, and
    /// a committed transaction keeps its lock.
    var isEndingLock: Bool {
        guard state == .reading, case .commitStep(let step) = command else { return false }
        return step.lock != nil && step.isRepeatable
    }
}
