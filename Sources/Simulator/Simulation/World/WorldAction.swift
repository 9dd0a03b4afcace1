/// What a part asks its world to do to the cluster.
///
/// The parts that decide on faults and on the operator's requests change nothing themselves. They
/// return these values, and `World.perform` carries them out in their order. Nodes are named by
/// their index, and all lengths and delays are in nanoseconds.
package import Base
package import Node
package import Replication

package enum WorldAction: Hashable, Sendable {
    /// The node loses power, and restarts after at most this time; nil: the usual time.
    case crash(node: Int, downNanoseconds: UInt64?)
    /// The node loses power after a delay, unless it has restarted meanwhile.
    case crashLater(node: Int, after: UInt64)
    /// The node loses power while it writes its log.
    case crashAtSync(node: Int, AwaitedSync)
    case pause(node: Int, core: Int, nanoseconds: UInt64)
    /// All cores of the node pause.
    case freeze(node: Int, nanoseconds: UInt64)
    case cut([Link], nanoseconds: UInt64)
    /// Links are cut after a delay. A node may restart at the same time.
    case cutLater([Link], nanoseconds: UInt64, restarts: Int?, after: UInt64)
    /// One replica can neither send nor receive, while the other regions of its node can.
    case cutOff(GroupID, node: Int, nanoseconds: UInt64)
    /// One of these targeted faults hits the node after a delay.
    case target(node: Int, among: [TargetedFault], after: UInt64)

    /// The operator asks this node for a change of the cluster.
    case ask(GroupChange, node: Int)
    /// The operator asks the leader of a region to transfer its leadership to this node.
    case moveLeader(of: GroupID, to: Int)
    /// The operator asks the leader of the region with this stored key to split it there.
    case split(border: Key)
    /// The node loses its disk, and comes back as a new store.
    case wipe(node: Int)
    /// The node stops and loses its disk. It stays an empty machine until it joins again.
    case retire(node: Int)
    /// The node restarts with the current program.
    case upgrade(node: Int)
}

/// The write of the log at which a node is going to crash.
package enum AwaitedSync: Hashable, Sendable {
    case any
    case ofRangeDelete
}
