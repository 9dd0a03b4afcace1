/// The committed entries of a core on their way to the data, in their order.
///
/// The entries that all regions commit in one round of events become one write. The core makes it
/// itself if it is small and the data thread has nothing of this core, and otherwise passes them
/// on.
internal import Base
internal import Node
internal import Replication
internal import Storage

struct CoreApplies {
    private var committed: [LogApply] = []
    private var committedBytes = 0
    private var forThread: [StoreWorkers.DataItem] = []
    /// The batches in `forThread` or with the data thread that are not yet reported as done.
    private var underWay = 0

    var isWaitingForThread: Bool { underWay > 0 }

    /// Whether the batches have to be written before this one is added.
    func isFull(for apply: borrowing LogApply) -> Bool {
        !committed.isEmpty && committedBytes + apply.batch.applyWeight > Limits.appliedAtOnceBytes
    }

    mutating func add(_ apply: consuming LogApply) {
        committedBytes += apply.batch.applyWeight
        committed.append(apply)
    }

    /// - Parameters:
    ///   - atOnce: writes the batches, or returns false if that would block.
    ///   - report: receives the events of what `atOnce` has written.
    mutating func write(core: Int, atOnce: ([LogApply]) -> Bool, report: (ShardEvent) -> Void) {
        guard !committed.isEmpty else { return }
        if underWay == 0, atOnce(committed) {
            for apply in committed { report(.applied(apply.group, through: apply.through)) }
        } else {
            underWay += committed.count
            for apply in committed { forThread.append(.apply(core: core, apply)) }
        }
        committed.removeAll(keepingCapacity: true)
        committedBytes = 0
    }

    mutating func submit(to thread: ([StoreWorkers.DataItem]) -> Void) {
        guard !forThread.isEmpty else { return }
        thread(forThread)
        forThread.removeAll(keepingCapacity: true)
    }

    mutating func threadHasApplied() { underWay -= 1 }
}
