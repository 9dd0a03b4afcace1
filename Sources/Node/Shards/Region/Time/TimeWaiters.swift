/// The reads that wait until a leader has recorded the time at which they arrived.
///
/// They have found a value that has expired by the clock alone, or come from a follower whose read
/// has. Each continues with the first applied `TimeRecord` that covers its time.
package import Base
package import Replication

package struct TimeWaiters: Sendable {
    package enum Work: Sendable {
        /// A request whose reads are carried out again.
        case request(PendingRequest.Handle)
        /// A follower's request for a read index: the answer covers the record.
        case readIndex(PeerMessage)
    }

    private var waiters: [(time: WallTime, work: Work)] = []

    package init() {}

    /// Returns false if too many wait.
    package mutating func add(_ work: Work, for time: WallTime) -> Bool {
        guard waiters.count < Limits.readsForIndex else { return false }
        waiters.append((time, work))
        return true
    }

    /// Expired requests leave stale handles here while the log is stalled.
    package mutating func makeRoom(keeping isWanted: (PendingRequest.Handle) -> Bool) {
        guard waiters.count >= Limits.readsForIndex else { return }
        waiters.removeAll {
            if case .request(let handle) = $0.work { !isWanted(handle) } else { false }
        }
    }

    package mutating func take(through recorded: WallTime) -> [Work] {
        guard !waiters.isEmpty else { return [] }
        defer { waiters.removeAll { $0.time <= recorded } }
        return waiters.filter { $0.time <= recorded }.map(\.work)
    }

    package mutating func takeAll() -> [Work] {
        defer { waiters = [] }
        return waiters.map(\.work)
    }
}
