/// Keeps other writers out of the ranges that a client has named in `reserve`, so that a slow
/// transaction which scans them gets its turn. The commit checks its reads in any case.
///
///     younger writers wait ─▶ older ones have left ─▶ all writers wait ─▶ the transaction begins
///
/// A writer behind the reservation may have a lock for which the owner waits, and no search finds
/// that cycle. So while the owner waits, the cutoff moves as in `CommitLocks`.
package import Base
package import Commands
package import Transactions

package struct ReservedRanges: Sendable {
    package enum Next: Hashable, Sendable {
        case send, pause, begin
        case giveUp(OpenReport.Status)
    }

    /// The pause between two questions to the leaders doubles between these bounds. While the line
    /// moves, it follows from the place in it, so that a free range soon has its next owner.
    private static let polls = Duration.milliseconds(2)...Duration.milliseconds(100)

    package let ranges: [KeyRange]
    private let owner: OpenID
    private let waitEnd: Instant
    private var cutoff: WallTime
    private var isClosed = false
    /// Whether a leader has not reported a clear range in this round.
    private var isBusy = false
    private var lacksRoom = false
    /// The most turns that a leader has seen ahead, in this round and in the last.
    private var turnsAhead: (now: UInt16, before: UInt16) = (0, .max)
    private var poll = Self.polls.lowerBound
    private var pause = CommitLocks.firstPause
    /// When the cutoff moves; nil while the owner does not wait.
    private var pauseEnd: Instant?
    /// When the leaders are asked again.
    package private(set) var deadline = Instant.distantFuture

    /// Returns nil if all ranges are empty.
    package init?(_ wanted: [KeyRange], of owner: OpenID, until waitEnd: Instant) {
        ranges = KeySet(.init(ranges: wanted)).ranges
        if ranges.isEmpty { return nil }
        (self.owner, self.waitEnd, cutoff) = (owner, waitEnd, owner.startedAt)
    }

    /// - Parameter now: has the time by which transactions are dated.
    package mutating func reservations(waitsForLock: Bool, at now: Now) -> [RangeReservation] {
        deadline = .distantFuture
        if isClosed, !waitsForLock {
            (cutoff, pauseEnd) = (RangeReservation.closed, nil)
        } else if let end = pauseEnd, end <= now.instant {
            (cutoff, pauseEnd, pause) = (now.wall, now.instant + pause * 2, pause * 2)
        } else if pauseEnd == nil {
            pauseEnd = now.instant + pause
        }
        return ranges.map { RangeReservation($0, by: owner, cutoff: cutoff, stopsWrites: true) }
    }

    /// Takes the answer of a leader; nil if there is none.
    package mutating func note(_ report: OpenReport?) {
        isBusy = isBusy || report?.status != .open
        lacksRoom = lacksRoom || report?.status == .noRoom
        turnsAhead.now = max(turnsAhead.now, report?.turnsAhead ?? 0)
    }

    /// Called when all leaders have answered, until it returns `begin` or `giveUp`.
    package mutating func endRound(at now: Instant) -> Next {
        let (ahead, before) = turnsAhead
        turnsAhead = (0, ahead)
        let lackedRoom = exchange(&lacksRoom, with: false)
        guard exchange(&isBusy, with: false) else {
            return exchange(&isClosed, with: true) ? .begin : .send
        }
        guard now < waitEnd else { return .giveUp(lackedRoom ? .noRoom : .lockTimeout) }
        if ahead < before {
            poll = min(Self.polls.lowerBound * max(1, ahead), Self.polls.upperBound)
        }
        (deadline, poll) = (min(waitEnd, now + poll), min(poll * 2, Self.polls.upperBound))
        return .pause
    }
}
