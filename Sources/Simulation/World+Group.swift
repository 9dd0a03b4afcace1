/// Checks the replicas of the group, during the run and after they have converged.
internal import Base
internal import Node
internal import Raft
internal import Regions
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
    func noteEntry(_ record: Bytes, at index: LogIndex, _ node: SimNode) {
        node.entries[index] = record
        do throws(DecodeError) {
            let term = try EntryRecord.decode(record).entry.term
            let before = try node.entries[index - 1].map { (bytes) throws(DecodeError) in
                try EntryRecord.decode(bytes).entry.term
            }
            let found = logs.takes(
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
            let first = max(node.checkedApplied + 1, 1)
            for index in first..<max(first, apply.through + 1) {
                guard let record = node.entries[index] else { continue }
                if committed.records[index] == nil { checkCommitment(record, index, node) }
                let found = committed.applies(
                    record, at: index, by: node.replica, lastTerm: elections.lastTerm)
                if let found { violate(.stateMachineSafety, found) }
            }
            node.checkedApplied = apply.through
        }
        while let record = committed.records[ordered + 1] {
            ordered += 1
            guard let batch = batch(record, ordered) else { continue }
            effectOrder.note(batch, at: events.now)
            noteVersions(batch)
            noteRecordedTime(in: batch)
        }
    }

    /// Checks that a majority has the entry. The deciding membership is unknown, so the last two of
    /// each leader and of this node are tried. A membership entry needs a majority of its own new
    /// membership.
    private func checkCommitment(_ record: Bytes, _ index: LogIndex, _ node: SimNode) {
        let knowing = nodes.filter { $0.id == node.id || $0.status?.role == .leader }
        var possible = knowing.flatMap { $0.memberships.suffix(2) }
        if let own = membership(in: record) { possible = [own] }
        let found = possible.map { membership in
            commitment.commits(index, as: membership) { replica in
                // The content of a wiped disk is unknown.
                guard let holder = nodes.first(where: { $0.replica == replica }) else {
                    return true
                }
                return holder.disk.log.wouldKeep(record, at: index, of: SimNode.group)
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
        for old in node.entries.keys.filter({ $0 <= index }) { node.entries[old] = nil }
        node.checkedApplied = index
        snapshotCount += 1
        note(node.id, .named("node"), "has the snapshot of \(stage.snapshot.position) in place")
        record("\(node.id + 1) has the snapshot of \(stage.snapshot.position) in place")
        // The log write of the snapshot follows now.
        scheduleTargetedFault(node, TargetedFault.writing, within: 2 * shape.syncMicroseconds)
    }

    // MARK: Roles

    func checkStatus(_ node: SimNode, _ status: GroupStatus?) {
        guard let status else { return }
        if node.memberships.last != status.membership {
            node.memberships.append(status.membership)
        }
        defer { node.status = status }
        if let found = progress.goesOn(
            MonotonicProgress.Place(status), from: node.status.map { MonotonicProgress.Place($0) })
        {
            violate(.monotonicProgress, "node \(node.id) \(found)")
        }
        guard status.role == .leader else { return }
        if node.status?.role == .leader, node.status?.term == status.term { return }
        note(node.id, .named("node"), "leads in term \(status.term)")
        record("\(node.id + 1) leads in term \(status.term)")
        scheduleTargetedFault(node)
        if let found = elections.leads(status.replica, in: status.term) {
            violate(.electionSafety, found)
        }
        let missing = committed.missing(
            from: node.entries, base: status.base, end: status.last, in: status.term)
        if let missing {
            violate(
                .leaderCompleteness,
                "replica \(status.replica) leads in term \(status.term), and \(missing)")
        }
    }

    // MARK: The end

    /// Whether every replica has applied everything, under one leader.
    var hasConverged: Bool {
        guard nodes.count > 1 else { return true }
        let all = nodes.compactMap(\.status)
        guard all.count == nodes.count, network.underWay == 0,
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
    func shipFromLog(_ message: RaftMessage, _ node: SimNode) {
        guard case .append(let append) = message.body else { return }
        do throws(StorageError) {
            // The message is dropped if its entries were compacted or overwritten meanwhile.
            guard let records = try node.disk.log.records(of: SimNode.group, for: append)
            else { return }
            let peer = PeerMessage(group: SimNode.group, message: message, entries: records)
            let shard = UnitAddress(core: 0, unit: .shard)
            var to = shard
            to.store = message.to.store
            ship(Envelope(from: shard, to: to, body: .raft(peer)), from: node)
        } catch {
            violate(.durability, "node \(node.id) cannot read its log: \(error)")
        }
    }
}
