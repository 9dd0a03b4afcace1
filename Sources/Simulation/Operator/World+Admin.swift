/// Shows the cluster to `PlacementOperator`, sends its requests to the nodes, and starts and stops
/// the machines that join and leave.
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import Replication
internal import Storage

extension World {
    /// The pause before the operator repeats a request.
    private static let lookPause: UInt64 = 20_000_000

    /// The state on the leader of region 1; nil without one, and before the activation.
    var clusterState: ClusterState? { presentLeader?.cores[0].units.shard.clusterState }

    func beginPlacement() {
        guard shape.placement != nil else { return }
        splits.begin()
        var table = StoreTable()
        for node in nodes[..<shape.nodes] { table[node.store] = "founder-\(node.store):1" }
        table.next = UInt32(shape.nodes + 1)
        members.found(Membership(voters: nodes[..<shape.nodes].map(\.replica)))
        for node in nodes[shape.nodes...] { node.wipe(as: SimNode.noStore) }
        do throws(StorageError) {
            for node in nodes[..<shape.nodes] { try node.preload(table) }
        } catch {
            invariant(false, "a new disk takes a write: \(error)")
        }
        events.schedule(.adminLooks, after: Self.lookPause)
    }

    func adminLooks() {
        events.schedule(.adminLooks, after: Self.lookPause)
        if options.script == nil {
            let view = PlacementOperator.View(
                stores: nodes.map { $0.hasStore ? $0.store : nil }, state: clusterState,
                regions: members.regions,
                borders: regions.current.dropFirst().filter { !$0.isSystem }.map(\.range.start))
            perform(admin.decide(in: view, at: events.now))
        }
        // An operator does not ask a store that leaves about its own removal.
        let usable = nodes.filter { node in
            node.isListening && node.cores[0].pausedUntil == nil
                && !admin.requests.contains { $0.content == .remove(node.store) }
        }
        for (number, request, node) in admin.takeAttempts(among: usable.map(\.id)) {
            arrives(nodes[node].place(0), .shard, .placement(.asked(number: number, request)))
        }
    }

    func answered(_ number: UInt64, _ answer: AdminAnswer) {
        guard let (request, isFinal) = admin.finish(number, with: answer, at: events.now) else {
            return violate(.answers, "admin request \(number) is answered twice: \(answer.shown)")
        }
        if isFinal { record("operator: \(request.content.shown): \(answer.shown)") }
        switch (request.content, answer, request.joiner) {
        case (.join, .joined(let store), let node?): admit(nodes[node], as: store)
        case (.join(let address, let nonce?), .notActive, let node?):
            joinFirstRegion(nodes[node], at: address, nonce: nonce)
        case (.remove(let store), .done, _), (.remove(let store), .refused(.storeNotFound, _), _):
            tally.countChange("remove done")
            report(members.noteRemoved(store))
            // The node may be in the middle of its turn.
            if let node = node(of: store) { events.schedule(.retires(node: node), after: 0) }
        case (.move, .done, _): tally.countChange("moved by hand")
        case (.setEmptying(_, true), .done, _): tally.countChange("emptied")
        default: break
        }
    }

    // MARK: Machines

    /// Before the activation, a new store becomes a member of region 1 and so of all regions.
    private func joinFirstRegion(_ node: SimNode, at address: String, nonce: String) {
        guard let leader = stableLeader(of: .first), let status = leader.status,
            status.applied == status.last, operation.askedInRegions.isEmpty
        else { return }
        do {
            let found = try leader.disk.engine.get(.meta, StoreTable.key, tier: .disk)
            guard case .found(let bytes) = found else {
                return violate(.durability, "node \(leader.id) has lost the table of stores")
            }
            var table = try StoreTable(decoding: bytes)
            let store = table.store(withNonce: nonce) ?? StoreID(table.next)
            guard status.membership.member(on: store) == nil else {
                admin.finishJoin(of: node.id)
                return admit(node, as: store)
            }
            table.add(store, at: address, nonce: nonce)
            table.next = max(table.next, store.number + 1)
            ask(.add(store), in: .first, keeping: table)
        } catch {
            violate(.durability, "the table of stores cannot be read: \(error)")
        }
    }

    private func admit(_ node: SimNode, as store: StoreID) {
        guard self.node(of: store) == nil, !members.hasRemoved(store) else {
            return violate(.placement, "the number \(store) is given to a second store")
        }
        tally.countChange("joined")
        note(node.id, .named("node"), "joins as store \(store)")
        node.wipe(as: store)
        events.schedule(.restarts(node: node.id), after: 0)
    }

    func retire(_ node: SimNode) {
        crash(node)
        note(node.id, .named("node"), "loses its disk")
        node.wipe(as: SimNode.noStore)
    }

    /// Sometimes schedules a targeted fault for a node that takes a step of a move or destruction.
    func targetStepOfMove(on node: SimNode) { perform(admin.drawFault(on: node.id)) }
}
