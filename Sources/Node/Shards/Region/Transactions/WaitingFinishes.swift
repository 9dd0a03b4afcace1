/// The finishes of committed parts that wait to join the region's next log entry.
///
/// An entry costs each replica more than the finish in it, and no client waits for these. Their
/// locks remain meanwhile, and protect the keys as before. So a finish waits only
/// - in a busy region, where another entry is likely to follow soon, and
/// - if no request has met a lock of the region lately. The first one that does ends all waits, and
///   regions with watches, contention or clients that read their own writes finish at once.
///
/// A waiting finish has not entered the `Admission`, and holds no latch.
package import Base

extension Limits {
    /// The longest wait of a finish for the next entry. It is short beside `lockTimeToLive`.
    package static let finishPatience = Duration.milliseconds(100)
    /// Number of waiting finishes that are worth an entry of their own.
    package static let finishesWaiting = 64
}

package struct WaitingFinishes: Sendable {
    /// A region is busy for so many times the patience after a finish.
    private static let busyFactor = 2
    /// No finish waits for so many times the patience after a request has met a lock.
    private static let eagerFactor = 3

    private let patience: Duration
    private var waiting: [WriteTask.Handle] = []
    private var busyUntil = Instant.origin
    private var eagerUntil = Instant.origin
    /// When the finishes get an entry of their own.
    package private(set) var deadline = Instant.distantFuture

    package init(patience: Duration = Limits.finishPatience) { self.patience = patience }

    package var isEmpty: Bool { waiting.isEmpty }

    /// - Returns: false if the finish has to begin now.
    package mutating func add(_ write: WriteTask.Handle, at now: Instant) -> Bool {
        defer { busyUntil = now + patience * Self.busyFactor }
        guard now < busyUntil, eagerUntil <= now, waiting.count < Limits.finishesWaiting else {
            return false
        }
        waiting.append(write)
        deadline = min(deadline, now + patience)
        return true
    }

    /// A read or a write has begun to wait for a lock.
    package mutating func hurry(at now: Instant) {
        eagerUntil = now + patience * Self.eagerFactor
        if !isEmpty { deadline = min(deadline, now) }
    }

    package mutating func takeAll() -> [WriteTask.Handle] {
        defer { (waiting, deadline) = ([], .distantFuture) }
        return waiting
    }
}
