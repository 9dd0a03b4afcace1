/// Shows the cluster to `PlacementOperator`, passes its requests to the `StoreChanges` of the
/// nodes, and starts and stops the machines that join and leave.
internal import API
internal import Base
internal import ClusterAdmin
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
        let admitting = clusterState == nil ? usable.first { $0 === presentLeader }?.id : nil
        for (number, request, id) in admin.takeAttempts(
            among: usable.map(\.id), admitting: admitting)
        {
            guard let command = request.command else {
                call(request, number: number, wait: Limits.adminReadWait, on: nodes[id])
                continue
            }
            let asker = StoreChanges.Asker(core: 0, token: number)
            step(.asked(command, asker, view(from: nodes[id])), on: nodes[id])
        }
    }

    private func view(from node: SimNode) -> StoreChanges.View {
        let core = node.cores[0]
        // A failure is reported as a violation.
        let table = try? core.units.shard.readStores()
        if table == nil { violate(.durability, "node \(node.id) cannot read the table of stores") }
        return StoreChanges.View(
            own: node.store, status: core.units.shard.groupStatus,
            cluster: core.units.shard.clusterState, table: table ?? StoreTable())
    }

    func step(_ event: StoreChanges.Event, on node: SimNode) {
        for effect in node.changes.step(event, at: node.clock.now(at: events.now).instant) {
            switch effect {
            case .change(let group, let id, let change, let table):
                arrives(node.place(0), .shard(.change(group, id.mirrored, change, table)))
            case .call(let wanted):
                node.plannerCalls[wanted.asker.token] = wanted
                call(wanted.request, number: wanted.asker.token, wait: wanted.wait, on: node)
            case .done(let asker, .joined(let store)): finish(asker.token, .success(.joined(store)))
            case .done(let asker, _): finish(asker.token, .success(.done))
            case .refused(let asker, let problem): finish(asker.token, .failure(problem))
            case .learn, .forget: break
            case .undrain, .refer, .yielded: invariant(false, "the operator has no such request")
            }
        }
    }

    /// A world lasts only seconds. In a scenario the shard gets no time to repeat a move or a
    /// merge, so that `abandon` takes effect at once.
    private func call(_ request: AdminRequest, number: UInt64, wait: Duration, on node: SimNode) {
        let isBrief = recorder.isRecording && request.keepsStores
        let wait = min(wait, isBrief ? Limits.adminPause * 3 : Limits.leaderWait)
        arrives(node.place(0), .shard(.placement(.asked(number: number, request, wait: wait))))
    }

    func answered(_ number: UInt64, _ answer: AdminAnswer, on node: SimNode) {
        if let call = node.plannerCalls.removeValue(forKey: number) {
            return step(.answered(call, answer, view(from: node)), on: node)
        }
        switch answer {
        case .overview, .regions: finish(number, .success(answer))
        default: finish(number, .failure(answer.problem(of: .overview)))
        }
    }

    private func finish(_ number: UInt64, _ result: Result<AdminAnswer, Problem>) {
        guard let (request, isFinal) = admin.finish(number, with: result, at: events.now) else {
            return violate(.answers, "admin request \(number) is answered twice: \(result.shown)")
        }
        if isFinal { record("operator: \(request.content.shown): \(result.shown)") }
        switch (request.content, result) {
        case (.join, .success(.joined(let store))):
            if let node = request.joiner { admit(nodes[node], as: store) }
        case (.remove, .failure(let problem)) where problem.code != .storeNotFound: break
        case (.remove(let store), _):
            tally.countChange("remove done")
            report(members.noteRemoved(store))
            // The node may be in the middle of its turn.
            if let node = node(of: store) { events.schedule(.retires(node: node), after: 0) }
        case (.move, .success): tally.countChange("moved by hand")
        case (.setEmptying(_, true), .success): tally.countChange("emptied")
        default: break
        }
    }

    // MARK: Machines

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

extension GroupChangeID {
    /// Keeps the ids of `StoreChanges` apart from those of `SimOperator`; both count up from 1.
    var mirrored: GroupChangeID { GroupChangeID(~number) }
}
