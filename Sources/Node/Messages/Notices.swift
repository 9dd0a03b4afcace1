/// Small values that one unit tells another, or that a host tells a unit.
package import Base
package import Commands
package import Replication
package import Transactions

/// A request for timestamps from a leader to the gateway of its core, and the gateway's reply.
package struct OracleCall: Hashable, Sendable {
    package var region: GroupID
    package var number: UInt64
    package var request: TimestampRequest
    /// nil in the request, and if region 1 has not answered.
    package var grant: TimestampGrant?

    package init(region: GroupID, number: UInt64, request: TimestampRequest) {
        (self.region, self.number, self.request) = (region, number, request)
    }
}

/// The time of region 1 as the gateways know it, for the date in a `txn_id`.
///
/// History with a wall clock: (1) a node that is a day ahead dates a payment, (2) the payment's
/// record is deleted a day later, (3) its id still looks young, so it is called "not committed".
package struct ToldTime: Hashable, Sendable {
    /// In nanoseconds, and far less than `Limits.outcomeClockSeconds`.
    private static let errorMax: Int64 = 60_000_000_000
    /// See `GroupClock.offset`.
    private var offset: Int64?

    package init() {}

    package var isKnown: Bool { offset != nil }

    /// - Returns: whether the gateways have to be told.
    package mutating func follow(offset known: Int64?) -> Bool {
        guard let known, offset.map({ abs($0 - known) > Self.errorMax }) ?? true else {
            return false
        }
        offset = known
        return true
    }

    /// A date that is too early is safe: it only ends the life of an id sooner.
    package func earliest(at now: Now) -> WallTime {
        let nanoseconds = offset.map { Int64(clamping: now.instant.nanoseconds) + $0 } ?? 0
        return min(now.wall, WallTime(milliseconds: UInt64(clamping: nanoseconds) / 1_000_000))
    }
}

/// Another cluster's claim on this store or its address.
package struct OutsideClaim: Hashable, Sendable {
    /// The fact and the next step, for an operator.
    package var reason: String
    /// Whether requests for keys are refused, and not only readiness withdrawn. A store that has
    /// the keys keeps answering, since the other cluster may be the one that is wrong.
    package var refusesKeys: Bool

    package init(reason: String, refusesKeys: Bool) {
        self.reason = reason
        self.refusesKeys = refusesKeys
    }
}

/// The outcome of an inline read, and the role of the replica that served it.
package struct ShardRead: Sendable {
    package var outcome: Outcome
    package var role: ServingRole
    package var work: Int

    package init(outcome: Outcome, role: ServingRole, work: Int = 0) {
        (self.outcome, self.role, self.work) = (outcome, role, work)
    }
}
