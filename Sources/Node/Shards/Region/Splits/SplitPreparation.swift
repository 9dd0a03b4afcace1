/// What a leader remembers of a split that waits for its sections, apart from their record.
///
/// The split outlasts its request, because a build may take longer than any timeout. A store also
/// runs one command of an operator at a time, so a request that waited on would prevent a drain.
package import Base
package import Messages
package import Replication

package struct SplitPreparation: Sendable {
    /// The versioned key of a requested border that is not recorded yet.
    package private(set) var unrecorded: (border: Key, isAutomatic: Bool)?
    /// The core for the child. The next leader does not know it, and takes any.
    private(set) var place: RegionAllocation.Place?
    private var waiter: GroupChangeID?
    private var waitEnd = Instant.distantFuture
    private var attemptAt = Instant.distantFuture
    private let pause: Duration

    /// - Parameter pause: the time between two attempts.
    package init(pause: Duration) { self.pause = pause }

    package var deadline: Instant { min(attemptAt, waitEnd) }

    package mutating func begin(
        at border: Key, isAutomatic: Bool, place: RegionAllocation.Place?, at now: Instant
    ) {
        (unrecorded, self.place, attemptAt) = ((border, isAutomatic), place, now)
    }

    package mutating func noteRecorded() { unrecorded = nil }

    // MARK: Attempts

    package mutating func hurry(at now: Instant) { attemptAt = now }

    /// Whether to try now to record the border, or to make the change of sections that is due.
    package mutating func beginAttempt(isDue: Bool, at now: Instant) -> Bool {
        guard attemptAt <= now else { return false }
        let hasWork = isDue || unrecorded != nil
        attemptAt = hasWork ? now + pause : .distantFuture
        return hasWork
    }

    // MARK: The request of an operator

    /// Only the request that begins the preparation waits, and none of its repetitions.
    package mutating func wait(_ id: GroupChangeID, at now: Instant) {
        (waiter, waitEnd) = (id, now + Limits.splitPreparationWait)
    }

    package mutating func takeWaiter(dueBy time: Instant = .distantFuture) -> GroupChangeID? {
        guard waitEnd <= time else { return nil }
        waitEnd = .distantFuture
        return waiter.take()
    }
}

extension Limits {
    /// How long the request for a split waits for the build. It is less than the default timeout
    /// of the commands, so that the response can give the reason.
    package static let splitPreparationWait = Duration.seconds(5)
    /// How long a split waits at the gate. Later writes of its keys wait behind it.
    static let splitGateWait = Duration.seconds(2)
}
