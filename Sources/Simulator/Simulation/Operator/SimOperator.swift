/// The simulated operator transfers leadership, adds and removes stores, and replaces lost ones.
///
/// It decides from a `View`, in which it knows only the status of the node that it asks. It
/// requests one change of the cluster at a time, and waits for the result, for a crash of that node
/// or for a timeout. Requests to single regions do not wait for each other. A removed or wiped
/// store returns with a new id. The operator has its own random stream.
package import Base
package import Node
package import Raft
package import Replication

package struct SimOperator: Sendable {
    /// The cluster at one instant.
    package struct View: Sendable {
        /// For each node its store, and the membership of region 1 as it knows it.
        var nodes: [(store: StoreID, isUp: Bool, membership: Membership?)]
        /// The node that leads region 1 in the latest term.
        var leader: Int?
        /// That node, if its whole log is committed, so that its membership is current.
        var stableLeader: Int?

        package init(
            nodes: [(store: StoreID, isUp: Bool, membership: Membership?)], leader: Int?,
            stableLeader: Int?
        ) {
            self.nodes = nodes
            self.leader = leader
            self.stableLeader = stableLeader
        }

        /// Whether the disk of this member was wiped.
        fileprivate func isLost(_ member: ReplicaID) -> Bool {
            !nodes.contains { $0.store == member.store }
        }
    }

    struct Asked: Sendable {
        var id: GroupChangeID
        var change: GroupChange
        var node: Int
        var at: Instant
    }

    /// A leader that was removed may never learn the result, so a request times out.
    private static let timeout = Duration.seconds(5)

    private let shape: Shape
    private var generator: SeededGenerator
    /// The change of the cluster whose result is outstanding.
    private(set) var asked: Asked?
    /// The splits and transfers of single regions whose result is outstanding.
    private(set) var askedInRegions: [Asked] = []
    /// Stores whose removal was requested, with any result. Their ids are never added again.
    private var spent: Set<StoreID> = []
    private var lastStore: UInt32
    private var lastID: UInt64 = 0

    package init(shape: Shape, generator: SeededGenerator) {
        self.shape = shape
        self.generator = generator
        lastStore = UInt32(shape.nodeCount)
    }

    func hasAskedToRemove(_ store: StoreID) -> Bool { spent.contains(store) }

    mutating func newStore() -> StoreID {
        lastStore += 1
        return StoreID(lastStore)
    }

    // MARK: Requests and results

    /// Records a request for a change of the cluster, and returns its id.
    package mutating func begin(_ change: GroupChange, of node: Int, at now: Instant)
        -> GroupChangeID
    {
        let id = newID()
        asked = Asked(id: id, change: change, node: node, at: now)
        if case .remove(let store) = change { spent.insert(store) }
        return id
    }

    /// Records a request to a single region, and returns its id.
    mutating func beginInRegion(_ change: GroupChange, of node: Int, at now: Instant)
        -> GroupChangeID
    {
        let id = newID()
        askedInRegions.append(Asked(id: id, change: change, node: node, at: now))
        return id
    }

    private mutating func newID() -> GroupChangeID {
        lastID += 1
        return GroupChangeID(lastID)
    }

    /// Returns the change of the cluster that has got its result; nil for any other id.
    package mutating func finish(_ id: GroupChangeID) -> GroupChange? {
        asked?.id == id ? asked.take()?.change : nil
    }

    /// Returns the change of a single region that has got its result; nil for any other id.
    mutating func finishInRegion(_ id: GroupChangeID) -> GroupChange? {
        guard let place = askedInRegions.firstIndex(where: { $0.id == id }) else { return nil }
        return askedInRegions.remove(at: place).change
    }

    /// The requests to this node will get no reply.
    package mutating func noteCrash(of node: Int) {
        if asked?.node == node { asked = nil }
        askedInRegions.removeAll { $0.node == node }
    }

    // MARK: Decisions

    /// Returns a random transfer of the leadership.
    mutating func drawTransfer(in view: View) -> WorldAction? {
        let node = view.leader ?? draw(below: view.nodes.count)
        guard view.nodes[node].isUp else { return nil }
        if generator.chance(1, in: 4) { return .ask(.yield, node: node) }
        let others = view.nodes.indices.filter { $0 != node }
        let target = others[draw(below: others.count)]
        return .ask(.transfer(to: view.nodes[target].store), node: node)
    }

    /// Sometimes returns a random membership change that leaves at least one voter.
    package mutating func drawChange(in view: View) -> WorldAction? {
        let node = view.stableLeader ?? draw(below: view.nodes.count)
        guard view.nodes[node].isUp, let membership = view.nodes[node].membership else {
            return nil
        }
        let members = membership.everyone
        let least = generator.chance(1, in: 4) || shape.nodes <= 2 ? 1 : 2
        let joining = view.nodes.first {
            !members.contains(ReplicaID(on: $0.store)) && !spent.contains($0.store)
        }
        if let joining, generator.chance(1, in: 2) { return .ask(.add(joining.store), node: node) }
        guard !members.contains(where: view.isLost), membership.voters.ids.count > least else {
            return nil
        }
        return .ask(.remove(members[draw(below: members.count)].store), node: node)
    }

    /// Returns the next steps towards a cluster in which every node is a member: lost stores are
    /// removed, removed ones are wiped, and empty ones are added.
    package mutating func drawRepairs(in view: View, at now: Instant) -> [WorldAction] {
        if let since = asked?.at, since + Self.timeout < now { asked = nil }
        guard asked == nil, let leader = view.stableLeader,
            let members = view.nodes[leader].membership?.everyone
        else { return [] }
        if let lost = members.first(where: view.isLost) {
            return [.ask(.remove(lost.store), node: leader)]
        }
        var wipes: [WorldAction] = []
        for (id, node) in view.nodes.enumerated() where !members.contains(ReplicaID(on: node.store))
        {
            if spent.contains(node.store) {
                // A removed store may keep running for a while as if it were a member.
                if node.isUp, generator.chance(1, in: 4) { wipes.append(.wipe(node: id)) }
            } else if now >= shape.healsAt || generator.chance(1, in: 8) {
                return wipes + [.ask(.add(node.store), node: leader)]
            }
        }
        return wipes
    }

    private mutating func draw(below count: Int) -> Int { Int(generator.next() % UInt64(count)) }
}
