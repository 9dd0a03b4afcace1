/// The requirements of a read for the replica that serves it: how fresh its data must be, and which
/// role it must have. The two are independent: a follower can serve linearizable reads, by asking
/// the leader for its commit index, and a leader can serve stale ones.
package import Raft
package import Transactions

package struct ReadRule: Hashable, Sendable {
    package enum Replica: UInt8, CaseIterable, Hashable, Sendable {
        case leader, follower
        /// Prefers the store that receives the request.
        case any
    }

    package var replica: Replica
    /// Nil for a linearizable read. Otherwise the read sees everything that was acknowledged this
    /// many milliseconds before it arrived.
    package var ageMillisecondsMax: UInt32?
    /// The read waits until this index is applied.
    package var minVersion: LogIndex
    /// The least version of a read of versioned keys.
    package var minTimestamp = Timestamp.zero
    /// Whether a read of versioned keys has found no leader, so that the replica waits for none.
    package var isLastResort = false

    /// The age bound that all data meets, also data of unknown age.
    package static let anyAge = UInt32.max
    /// The rule of a read that names its version.
    package static let atVersion = ReadRule(replica: .any, ageMillisecondsMax: anyAge)

    package init(
        replica: Replica, ageMillisecondsMax: UInt32? = nil, minVersion: LogIndex = 0
    ) {
        self.replica = replica
        self.ageMillisecondsMax = ageMillisecondsMax
        self.minVersion = minVersion
    }

    /// For a part or a later page of a versioned read, whose version is chosen elsewhere.
    package mutating func dropDemands() {
        (ageMillisecondsMax, minTimestamp) = (Self.anyAge, .zero)
    }
}
