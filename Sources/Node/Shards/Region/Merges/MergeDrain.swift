/// Holds back the new writes of a region for a merge, until its writes and locks end.
///
/// The director drains the regions in the order of their keys, in which transactions wait for locks
/// too. So a transaction with a lock in a drained region needs only regions that are still open.
/// History without a drain: (1) transactions overlap, (2) the region is never without a lock, (3)
/// the merge never begins.
internal import Base
internal import Commands
internal import Placement
internal import Transactions

struct MergeDrain: Sendable {
    /// The order that is carried out once nothing is being written.
    var waiting: MergeStep?
    private var span = Instant.origin..<Instant.origin

    func isOn(at now: Instant) -> Bool { span.contains(now) }

    /// Returns false if the writes have not ended within a report pause. The drain then ends.
    mutating func begin(_ step: MergeStep, pause: Duration, at now: Instant) -> Bool {
        if !isOn(at: now) {
            span = now..<now + pause * Limits.pausesPerMergeStep
        } else if waiting == step, now >= span.lowerBound + pause {
            self = MergeDrain()
            return false
        }
        waiting = step
        return true
    }

    /// The answer to a write that arrives during the drain; nil if it helps to end another one.
    static func outcome(of command: Command, among locks: borrowing LockTable) -> Outcome? {
        switch command {
        case .raw, .transaction: .refused(.rangeChanging)
        case .commitStep(.prewrite(let part)) where !locks.contains(part.id):
            part.canWait || part.revisedAt != nil
                ? .refused(.rangeChanging) : .retry(.afterOtherCommit)
        case .commitStep, .timestamps, .rangeDeletion, .restore, .index, .feed, .open: nil
        }
    }
}
