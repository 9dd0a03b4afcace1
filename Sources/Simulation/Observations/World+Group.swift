/// Checks the replicas of each group, during the run and after they have converged.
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

    /// A node hands an entry to its log.
    func noteEntry(_ record: Bytes, at index: LogIndex, of group: GroupID, _ node: SimNode) {
        node[group].entries[index] = record
        do throws(DecodeError) {
            let term = try EntryRecord.decode(record).entry.term
            let before = try node[group].entries[index - 1].map { (bytes) throws(DecodeError) in
                try EntryRecord.decode(bytes).entry.term
            }
            let found = self[group].logs.takes(
                record, at: index, term: term, after: before, by: node.replica)
            if let found { violate(.logMatching, found) }
        } catch {
            violate(.atomicity, "entry \(index) cannot be read: \(error)")
        }
    }

    /// Checks applied entries. Only the first application of an entry is added to the effect order.
    func checkApplied(_ items: [SimDisk.DataItem], _ node: SimNode) {
        for item in items {
            guard case .apply(_, let apply) = item else {
                if case .install(let stage, _, _) = item { noteInstalled(stage, node) }
                continue
            }
            let (group, replica) = (self[apply.group], node[apply.group])
            let first = replica.checkedApplied + 1
            for index in first..<max(first, apply.through + 1) {
                guard let record = replica.entries[index] else { continue }
                if group.committed.records[index] == nil {
                    checkCommitment(record, index, of: group.id, node)
                }
                let found = group.committed.applies(
                    record, at: index, by: node.replica, lastTerm: group.elections.lastTerm)
                if let found { violate(.stateMachineSafety, found) }
            }
            replica.checkedApplied = apply.through
            noteEffects(of: group)
            // Neither the data nor the log of the new region is on disk yet.
            if apply.split != nil { scheduleSplitFault(node) }
        }
    }

    private func noteEffects(of group: GroupWatch) {
        while let record = group.committed.records[group.ordered + 1] {
            group.ordered += 1
            group.orderedAt = events.now
            guard let batch = batch(record, group.ordered) else { continue }
            noteRegions(in: batch, of: group)
            effectOrder.note(batch, at: events.now)
            noteVersions(batch, of: group.id)
            noteRecordedTime(in: batch, of: group)
            steady?.noteCommitted(batch)
        }
    }

    /// Checks that a majority has the entry. The deciding membership is unknown, so the last two of
    /// each leader and of this node are tried. A membership entry needs a majority of its own new
    /// membership.
    private func checkCommitment(
        _ record: Bytes, _ index: LogIndex, of group: GroupID, _ node: SimNode
    ) {
        let knowing = nodes.filter { $0.id == node.id || $0[group].status?.role == .leader }
        var possible = knowing.flatMap { $0[group].memberships.suffix(2) }
        if let own = membership(in: record) { possible = [own] }
        let found = possible.map { membership in
            commitment.commits(index, as: membership) { replica in
                // The content of a wiped disk is unknown.
                guard let holder = nodes.first(where: { $0.replica == replica }) else {
                    return true
                }
                return holder.disk.log.wouldKeep(record, at: index, of: group)
            }
        }
        if let wrong = found.last, !found.contains(nil) { violate(.commitment, wrong ?? "") }
    }

    private func membership(in record: Bytes) -> Membership? {
        do throws(DecodeError) {
            guard case .membership(let membership) = try EntryRecord.decode(record).entry.content
            else { return nil }
            return membership
        } catch {
            violate(.atomicity, "an entry cannot be read: \(error)")
            return nil
        }
    }

    /// Forgets the log entries that an installed snapshot replaces.
    private func noteInstalled(_ stage: SnapshotStage, _ node: SimNode) {
        let index = stage.snapshot.position.index
        let replica = node[stage.arrival.region.route.region]
        replica.entries = replica.entries.filter { $0.key > index }
        replica.checkedApplied = index
        snapshotCount += 1
        let text = "has the snapshot of \(stage.snapshot.position) in place" + replica.group.suffix
        note(node.id, .named("node"), text)
        record("\(node.id + 1) \(text)")
        // The log write of the snapshot follows now.
        scheduleTargetedFault(node, TargetedFault.writing, within: 2 * shape.syncMicroseconds)
    }

    // MARK: Roles

    /// Runs after each turn of a core.
    func checkReplicas(of core: SimCore, _ node: SimNode, touched: [GroupID]) {
        var hasNewRange = false
        for group in core.units.shard.groups {
            guard let status = core.units.shard.status(of: group) else { continue }
            let replica = node[group]
            if replica.status?.region.route != status.region.route { hasNewRange = true }
            checkStatus(status, replica, node)
            // Without a step, the shown time is only a forecast that the next step may revise.
            if touched.contains(group) {
                checkTime(of: replica, node)
            } else {
                noteTime(of: replica, node)
            }
        }
        if hasNewRange { checkRanges(of: node) }
        checkLeases(of: node)
    }

    private func checkStatus(_ status: GroupStatus, _ replica: ReplicaWatch, _ node: SimNode) {
        if status.region.isInitialized, replica.memberships.last != status.membership {
            replica.memberships.append(status.membership)
        }
        defer { replica.status = status }
        if let found = progress.goesOn(
            MonotonicProgress.Place(status),
            from: replica.status.map { MonotonicProgress.Place($0) })
        {
            violate(.monotonicProgress, "node \(node.id) \(found)" + status.group.suffix)
        }
        guard status.role == .leader else { return }
        if replica.status?.role == .leader, replica.status?.term == status.term { return }
        let group = self[status.group]
        let text = "leads in term \(status.term)" + group.id.suffix
        note(node.id, .named("node"), text)
        record("\(node.id + 1) \(text)")
        // Each fault causes an election in every group, so the faults would multiply.
        if groups.count == 1 || splits.generator.chance(1, in: UInt64(groups.count)) {
            scheduleTargetedFault(node)
        }
        if let found = group.elections.leads(status.replica, in: status.term) {
            violate(.electionSafety, found + group.id.suffix)
        }
        let missing = group.committed.missing(
            from: replica.entries, base: status.base, end: status.last, in: status.term)
        if let missing {
            violate(
                .leaderCompleteness,
                "replica \(status.replica) \(text), and \(missing)")
        }
    }

    // MARK: The end

    /// Whether every replica has applied everything, under one leader.
    var hasConverged: Bool {
        guard nodes.count > 1 else { return true }
        return network.underWay == 0 && groups.allSatisfy { hasConverged($0.id) }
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

    /// Sends an append message whose entries must be read from the log.
    func shipFromLog(_ message: RaftMessage, of group: GroupID, _ node: SimNode) {
        guard case .append(let append) = message.body else { return }
        do throws(StorageError) {
            // The message is dropped if its entries were compacted or overwritten meanwhile.
            guard let records = try node.disk.log.records(of: group, for: append)
            else { return }
            let peer = PeerMessage(group: group, message: message, entries: records)
            let shard = UnitAddress(core: 0, unit: .shard)
            var to = shard
            to.store = message.to.store
            ship(Envelope(from: shard, to: to, body: .raft(peer)), from: node)
        } catch {
            violate(.durability, "node \(node.id) cannot read its log: \(error)")
        }
    }
}
