/// The simulated operator transfers leadership, adds and removes stores, and replaces lost ones.
///
/// It requests one change at a time and knows only the leader's status. A removed or wiped store
/// returns with a new id. A disk is wiped only while the other stores have every committed entry
/// and form a quorum.
internal import Base
internal import Node
internal import Raft
internal import Replication

package struct SimOperator: Sendable {
    struct Asked: Sendable {
        var id: GroupChangeID
        var change: GroupChange
        var node: Int
        var at: Instant
    }

    var asked: Asked?
    /// Stores whose removal was requested, with any result. Their ids are never added again.
    var spent: Set<StoreID> = []
    private var lastStore: UInt32
    private var lastID: UInt64 = 0
    var generator: SeededGenerator
    /// How often each kind of change was requested and completed.
    package internal(set) var counts: [String: Int] = [:]

    init(stores: Int, generator: SeededGenerator) {
        lastStore = UInt32(stores)
        self.generator = generator
    }

    mutating func newStore() -> StoreID {
        lastStore += 1
        return StoreID(lastStore)
    }

    mutating func newID() -> GroupChangeID {
        lastID += 1
        return GroupChangeID(lastID)
    }

    mutating func count(_ name: String) { counts[name, default: 0] += 1 }
}

extension World {
    // MARK: Requests

    /// The leader of the latest term, if its whole log is committed, so that its membership is
    /// current.
    private var stableLeader: SimNode? { stableLeader(of: groups[0]) }

    private func stableLeader(of group: GroupWatch) -> SimNode? {
        nodes.first { node in
            guard let status = node[group.id].status, status.isServing else { return false }
            return status.term == group.elections.lastTerm && status.commit == status.last
                && !status.membership.isJoint
        }
    }

    func ask(_ change: GroupChange, of node: SimNode) {
        guard !isAsking || isRecording else { return }
        let id = operation.newID()
        operation.asked = SimOperator.Asked(id: id, change: change, node: node.id, at: events.now)
        if case .remove(let store) = change { operation.spent.insert(store) }
        operation.count("\(change.kind) asked")
        note(-1, .named("operator"), "asks node \(node.id): \(change)")
        let event = Event.change(.first, id, change, nil)
        guard mayHappen(.arrives(node.place(0), .shard, event)) else { return }
        arrives(node.place(0), .shard, event)
        scheduleTargetedFault(node)
    }

    private var isAsking: Bool { operation.asked != nil }

    func changed(_ id: GroupChangeID, _ result: GroupChangeResult) {
        note(-1, .named("operator"), "hears of change \(id.number): \(result)")
        guard let asked = operation.asked, asked.id == id else { return regionChanged(id, result) }
        operation.asked = nil
        record("operator: \(asked.change): \(result)")
        if result == .done { operation.count("\(asked.change.kind) done") }
    }

    func askForTransfer() {
        let node = presentLeader ?? nodes[Int(operation.generator.next() % UInt64(nodes.count))]
        guard node.isUp else { return }
        if operation.generator.chance(1, in: 4) { return ask(.yield, of: node) }
        let others = nodes.filter { $0.id != node.id }
        let target = others[Int(operation.generator.next() % UInt64(others.count))]
        ask(.transfer(to: target.store), of: node)
    }

    /// Requests a random membership change that leaves at least one voter.
    func askForChange() {
        let node = stableLeader ?? nodes[Int(operation.generator.next() % UInt64(nodes.count))]
        guard node.isUp, let membership = node.status?.membership else { return }
        let members = membership.everyone
        let lost = members.contains { self.node(of: $0.store) == nil }
        let least = operation.generator.chance(1, in: 4) || shape.nodes <= 2 ? 1 : 2
        let joining = nodes.first {
            !members.contains($0.replica) && !operation.spent.contains($0.store)
        }
        if let joining, operation.generator.chance(1, in: 2) {
            ask(.add(joining.store), of: node)
        } else if !lost, membership.voters.ids.count > least {
            let member = members[Int(operation.generator.next() % UInt64(members.count))]
            ask(.remove(member.store), of: node)
        }
    }

    // MARK: Repairs

    func operatorLooks() {
        events.schedule(.operatorLooks, after: 200_000_000)
        // A leader that was removed may never learn the result, so the request times out.
        if let asked = operation.asked, asked.at + .seconds(5) < events.now {
            operation.asked = nil
        }
        guard !isAsking, let stableLeader, let members = stableLeader.status?.membership.everyone
        else { return }
        if let lost = members.first(where: { node(of: $0.store) == nil }) {
            return ask(.remove(lost.store), of: stableLeader)
        }
        for node in nodes where !members.contains(node.replica) {
            if operation.spent.contains(node.store) {
                // A removed store may keep running for a while as if it were a member.
                if node.isUp, operation.generator.chance(1, in: 4) { wipe(node) }
            } else if events.now >= healsAt || operation.generator.chance(1, in: 8) {
                return ask(.add(node.store), of: stableLeader)
            }
        }
    }

    /// Whether every group can tolerate the loss of this node's disk.
    func mayLose(_ node: SimNode) -> Bool {
        guard !isAsking, let stableLeader, let membership = stableLeader.status?.membership else {
            return false
        }
        // With several regions, a removal continues after its request has ended.
        let isStable = groups.dropFirst().allSatisfy { group in
            self.stableLeader(of: group)?[group.id].status?.membership == membership
                && !membership.everyone.contains { operation.spent.contains($0.store) }
        }
        return isStable && membership.voters.ids.count >= 3
            && membership.everyone.allSatisfy { self.node(of: $0.store) != nil }
    }

    func wipe(_ node: SimNode) {
        operation.count("wiped")
        crash(node)
        let store = rules.storeAfterWipe(of: node.store, unused: operation.newStore())
        note(node.id, .named("node"), "loses its disk, and comes back as store \(store)")
        node.wipe(as: store)
    }
}

extension GroupChange {
    fileprivate var kind: String {
        switch self {
        case .add: "add"
        case .remove: "remove"
        case .transfer: "transfer"
        case .yield: "yield"
        case .split: "split"
        }
    }
}
