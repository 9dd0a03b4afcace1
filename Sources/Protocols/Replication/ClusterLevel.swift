/// What the programs of a cluster's stores understand, as their greetings have announced it.
///
/// A program has one level, which stands for every command, record and message that it can read;
/// each later level includes the earlier ones. A store that receives what its program cannot read
/// closes the connection, and a replica that applies it ends its process. So each thing that a
/// later program has added names the level that introduced it, and a store is sent nothing above
/// the level that it has announced.
///
/// Only greetings of connections that are open now count. History that a remembered level would
/// allow: (1) all members have announced a new level, (2) one of them returns to an earlier
/// program, (3) the leader writes a record of the new level into the log, (4) the returned member
/// cannot apply it, and ends at every start.
package import Base
package import Raft

/// The levels of the other stores, as one store knows them. Its host hands a new value to each
/// gateway and shard whenever a connection opens or breaks.
package struct ClusterLevel: Hashable, Sendable {
    /// Why a level cannot be relied on yet: the first member that has not announced it.
    package enum Obstacle: Hashable, Sendable {
        /// Its program is of an earlier level.
        case outdated(StoreID)
        /// There is no open connection to it, so its program may be of any level.
        case unreachable(StoreID)

        package var store: StoreID {
            switch self {
            case .outdated(let store), .unreachable(let store): store
            }
        }
    }

    private var announced: [StoreID: ProgramLevel] = [:]

    package init() {}

    /// The level that a store has announced; nil while there is no open connection to it.
    package subscript(store: StoreID) -> ProgramLevel? {
        get { announced[store] }
        set { announced[store] = newValue }
    }

    /// Whether a connected store has announced a lower level.
    package func hasStore(below level: ProgramLevel) -> Bool {
        announced.values.contains { $0 < level }
    }

    package func store(below level: ProgramLevel) -> StoreID? {
        announced.filter { $0.value < level }.keys.min()
    }

    /// What keeps a leader from the first use of a record that only programs of this level can
    /// read; nil if every member, learners included, has announced the level.
    /// - Parameter own: the leader's replica, whose program is this one.
    package func obstacle(
        to level: ProgramLevel, among members: Membership, from own: ReplicaID
    ) -> Obstacle? {
        for member in members.everyone where member != own {
            guard let announced = announced[member.store] else {
                return .unreachable(member.store)
            }
            if announced < level { return .outdated(member.store) }
        }
        return nil
    }
}
