/// Shows the applied entries and the status of replicas to the observers, and checks the groups
/// after they have converged.
internal import Base
internal import Node
internal import Raft
internal import Replication
internal import Storage

extension World {
    // MARK: The log

    func batch(_ record: Bytes, _ index: LogIndex) -> WriteBatch? {
        do throws(DecodeError) {
            return try CommandRecord.batch(ofEntry: record)
        } catch {
            violate(.atomicity, "entry \(index) cannot be read: \(error)")
            return nil
        }
    }

    /// Checks the items that a node has written to its data.
    func checkApplied(_ items: [SimDisk.DataItem], _ node: SimNode) {
        for item in items {
            switch item {
            case .install(let stage, _, _): noteInstalled(stage, node)
            case .clear(let step): checkDeletion(step, on: node)
            case .apply(_, let apply):
                report(
                    groups.apply(through: apply.through, of: apply.group, on: node, among: nodes))
                while let entry = groups.takeCommitted(of: apply.group, at: events.now) {
                    guard let batch = batch(entry.record, entry.index) else {
                        noteMembership(in: entry.record, of: apply.group)
                        continue
                    }
                    noteCommitted(batch, of: apply.group)
                    noteSections(in: batch, of: apply.group, on: node)
                }
                // Neither the data nor the log of the new region is on disk yet.
                if apply.split != nil { perform(splits.drawFault(on: node.id)) }
            }
        }
    }

    /// Shows every committed entry once, in the order of its group, to each observer of the log.
    private func noteCommitted(_ batch: WriteBatch, of group: GroupID) {
        if splits.hasBegun { noteRegions(in: batch, of: group) }
        effectOrder.note(batch, at: events.now)
        noteVersions(batch, of: group)
        report(time.apply(batch, of: group))
        steady?.noteCommitted(batch)
        if recorder.isRecording { recorder.costs.noteCommitted(batch) }
    }

    /// A write that reports a failure may still have reached the disk. The next start shows it.
    func noteFailedInstalls(in items: [SimDisk.DataItem], _ node: SimNode) {
        for case .install(let stage, _, _) in items {
            let replica = node[stage.arrival.region.route.region]
            replica.doubtfulSnapshot = stage.snapshot.position.index
        }
    }

    /// Forgets the log entries that an installed snapshot replaces.
    private func noteInstalled(_ stage: SnapshotStage, _ node: SimNode) {
        let index = stage.snapshot.position.index
        let replica = node[stage.arrival.region.route.region]
        replica.entries = replica.entries.filter { $0.key > index }
        replica.checkedApplied = index
        tally.snapshots += 1
        let text = "has the snapshot of \(stage.snapshot.position) in place" + replica.group.suffix
        note(node.id, .named("node"), text)
        recordDetail("\(node.id + 1) \(text)")
        recorder.noteStep("snapshot \(node.id + 1)")
        // The log write of the snapshot follows now.
        scheduleTargetedFault(node, TargetedFault.writing, within: 2_000 * shape.syncMicroseconds)
    }

    // MARK: Roles

    /// Runs after each turn of a core.
    func checkReplicas(of core: SimCore, _ node: SimNode, touched: [GroupID]) {
        var hasNewRange = false
        let present = core.samples.map(\.status.group)
        for replica in node.replicas
        where replica.status != nil && node.core(of: replica.group) === core
            && !present.contains(replica.group)
        {
            replica.status = nil
            time.noteEnd(of: replica.group, on: node.id, at: events.now)
        }
        for sample in core.samples {
            let (status, group) = (sample.status, sample.status.group)
            let replica = node[group]
            if replica.status?.region.route != status.region.route { hasNewRange = true }
            checkStatus(status, node)
            // Without a step, the shown time is only a forecast that the next step may revise.
            if noteTime(sample.time, of: replica, node), touched.contains(group) {
                checkTime(sample, of: replica, node)
            }
        }
        if hasNewRange { report(regions.checkRanges(of: node)) }
        checkLeases(of: node)
    }

    private func checkStatus(_ status: GroupStatus, _ node: SimNode) {
        let (violation, isNewLeader) = groups.observe(status, on: node)
        report(violation)
        guard isNewLeader else { return }
        let text = "leads in term \(status.term)" + status.group.suffix
        note(node.id, .named("node"), text)
        recordDetail("\(node.id + 1) \(text)")
        if splits.mayTargetElection(groupCount: groups.count) { scheduleTargetedFault(node) }
        report(groups.elect(status, on: node))
    }

    // MARK: The end

    /// Whether every replica has applied everything, under one leader.
    var hasConverged: Bool {
        guard nodes.count > 1 else { return true }
        guard shape.placement == nil else { return network.underWay == 0 && misplacement == nil }
        return network.underWay == 0 && groups.ids.allSatisfy { hasConverged($0) } && !isRemovalDue
    }

    /// A recorded removal outlives its request: the next sweep of the stores continues it.
    private var isRemovalDue: Bool {
        do throws(StorageError) {
            let record = try nodes[0].disk.engine.get(.raw, RegionRegistry.key, tier: .disk)
            return try RegionRegistry(record).leaving.contains { node(of: $0) != nil }
        } catch {
            violate(.atomicity, "the registry of regions cannot be read: \(error)")
            return false
        }
    }

    private func hasConverged(_ group: GroupID) -> Bool {
        let all = nodes.compactMap { $0[group].status }
        guard all.count == nodes.count,
            let leader = all.first(where: \.isServing),
            // Every node must be a voter again, including removed and wiped ones.
            leader.membership.voters.ids == all.map(\.replica).sorted()
        else { return false }
        return all.allSatisfy {
            $0.membership == leader.membership && $0.last == leader.last
                && $0.applied == leader.last && $0.commit == leader.last
                && $0.term == leader.term && $0.leader == leader.replica
        }
    }

    /// When the cluster is idle, settles all unknown outcomes and compares the replicas.
    func checkConverged() {
        guard nodes.count > 1, isAtRest else { return }
        for call in history.calls
        where call.settledAt == nil && (call.answer == nil || call.answer?.isUnknown == true) {
            history.settle(call.id, at: events.now)
        }
        guard shape.placement == nil else { return checkCopies() }
        do throws(StorageError) {
            if let found = try ReplicasEqual.difference(nodes.map(\.disk.engine)) {
                violate(.replicasEqual, found)
            }
        } catch {
            violate(.replicasEqual, "the data cannot be read: \(error)")
        }
        for node in nodes { checkRestart(node, crashedAt: nil) }
        checkTimesAgree(of: nodes)
    }

}
