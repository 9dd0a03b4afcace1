/// The replica that served a request and the state of its data, for the response fields of a
/// client.
package import Raft

package enum ServingRole: UInt8, CaseIterable, Hashable, Sendable {
    case leader, follower

    package var name: String {
        switch self {
        case .leader: "leader"
        case .follower: "follower"
        }
    }
}

package struct ReplicaStamp: Hashable, Sendable {
    package var role: ServingRole
    /// The index of the last log entry that the outcomes include: for writes their own entry, for
    /// reads the newest applied one. 0 if the request did not ask for it.
    package var version: LogIndex = 0
    /// For a stale read, its maximum age: it includes everything that was acknowledged earlier.
    package var ageMilliseconds: UInt32?

    package init(role: ServingRole, version: LogIndex = 0, ageMilliseconds: UInt32? = nil) {
        self.role = role
        self.version = version
        self.ageMilliseconds = ageMilliseconds
    }
}
