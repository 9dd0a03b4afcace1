/// The finishes of committed parts that wait to join the region's next log entry.
///
/// An entry costs each replica more than the finish in it, and no client waits for these. Their
/// locks remain meanwhile, and protect the keys as before. So a finish waits only
/// - in a busy region, where another entry is likely to follow soon, and
/// - if no request has met a lock of the region lately. The first one that does ends all waits, and
///   regions with watches, contention or clients that read their own writes finish at once.
///
/// A finish also waits if the whole core meets these conditions (`FinishPace`). It then needs its
/// own entry, but the waits of all regions end together, and these entries share one sync.
///
/// A waiting finish has not entered the `Admission`, and holds no latch.
package import Base
package import Transactions

extension Limits {
    /// The longest wait of a finish for the next entry. It is short beside `lockTimeToLive`.
    package static let finishPatience = Duration.milliseconds(100)
    /// Number of waiting finishes that are worth an entry of their own.
    package static let finishesWaiting = 64
}

/// Whether the finishes of a region, or of all regions of a core, are worth a wait.
package struct FinishPace: Sendable {
    /// After a finish, the region or core counts as busy for this multiple of the patience.
    private static let busyFactor = 2
    /// No finish waits for so many times the patience after a request has met a lock.
    private static let eagerFactor = 3

    /// The transaction of the last finish. Its parts do not make each other wait.
    private var last = (start: Timestamp.zero, busyUntil: Instant.origin)
    /// The end of the busy time that the transactions before `last` have caused.
    private var busyUntil = Instant.origin
    private var eagerUntil = Instant.origin

    package init() {}

    /// Returns whether the finish may wait.
    fileprivate mutating func noteFinish(of start: Timestamp, _ patience: Duration, at now: Instant)
        -> Bool
    {
        if start != last.start { busyUntil = last.busyUntil }
        last = (start, now + patience * Self.busyFactor)
        return now < busyUntil && eagerUntil <= now
    }

    fileprivate mutating func noteLockWait(_ patience: Duration, at now: Instant) {
        eagerUntil = now + patience * Self.eagerFactor
    }
}

package struct WaitingFinishes: Sendable {
    /// Waits end at multiples of this fraction of the patience, so that regions share a sync.
    private static let sharedInstants: UInt64 = 2

    private let patience: Duration
    private var waiting: [WriteTask.Handle] = []
    private var pace = FinishPace()
    /// When the finishes get an entry of their own.
    package private(set) var deadline = Instant.distantFuture

    package init(patience: Duration = Limits.finishPatience) { self.patience = patience }

    package var isEmpty: Bool { waiting.isEmpty }

    /// - Returns: false if the finish has to begin now.
    package mutating func add(
        _ write: WriteTask.Handle, of start: Timestamp, on core: inout FinishPace, at now: Instant
    ) -> Bool {
        let sharesEntry = pace.noteFinish(of: start, patience, at: now)
        let sharesSync = core.noteFinish(of: start, patience, at: now)
        guard sharesEntry || sharesSync, waiting.count < Limits.finishesWaiting else {
            return false
        }
        waiting.append(write)
        let step = max(patience.wholeNanoseconds / Self.sharedInstants, 1)
        deadline = min(deadline, Instant(nanoseconds: (now + patience).nanoseconds / step * step))
        return true
    }

    /// A read or a write has begun to wait for a lock. History if only its region took note: (1) a
    /// client reads after each commit, (2) each time in another region, (3) every read waits.
    package mutating func hurry(on core: inout FinishPace, at now: Instant) {
        pace.noteLockWait(patience, at: now)
        core.noteLockWait(patience, at: now)
        if !isEmpty { deadline = min(deadline, now) }
    }

    package mutating func takeAll() -> [WriteTask.Handle] {
        defer { (waiting, deadline) = ([], .distantFuture) }
        return waiting
    }
}
