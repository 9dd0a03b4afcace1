/// Membership changes and leadership transfers. A leader runs one at a time.
///
/// A new replica begins as a learner. Any leader promotes it once it has caught up, so an election
/// leaves nothing half done. The id of a removed replica is never reused.
package import Base
internal import Raft
package import Replication
internal import Storage

package enum GroupChange: Hashable, Sendable {
    /// Adds a learner on that store.
    case add(StoreID)
    case remove(StoreID)
    /// Transfers the leadership to that store.
    case transfer(to: StoreID)
    /// Transfers the leadership to the most up-to-date voter, and lowers this replica's election
    /// priority. Completes at once on a follower or a single replica.
    case yield
    /// Makes the keys below this stored key a new region (`KeySpace.border`).
    case split(border: Key)

    package static func split(at key: Key, in space: KeySpace = .raw) -> GroupChange {
        .split(border: space.border(at: key))
    }
}

package struct GroupChangeID: Hashable, Sendable {
    package var number: UInt64
    package init(_ number: UInt64) { self.number = number }
}

/// The result of a change. For a transfer, `done` means that this store no longer leads or was the
/// target.
package enum GroupChangeResult: Hashable, Sendable {
    case done
    /// Ask that store, if it is known. Nothing was done.
    case notLeader(StoreID?)
    /// Another change is in progress. Nothing was done.
    case underWay
    /// The log's queue is full. Nothing was done.
    case overloaded
    /// The resulting membership or the transfer target is invalid. Nothing was done.
    case impossible(String)
    /// The transfer target did not catch up in time.
    case timedOut
    /// This replica lost its leadership meanwhile.
    case unknown
}

/// The change that a leader has in progress.
struct ChangeUnderWay: Sendable {
    /// nil for a change that the leader started by itself.
    var id: GroupChangeID?
    var action: Action
    /// The shards of other cores have to know first that the group will be more than one replica.
    var waitsForReaders: Bool
    /// The table to propose before the change, so that no store id is assigned twice.
    var table: StoreTable?
    /// Whether the replica lowers its election priority after the change.
    var yields = false

    enum Action: Sendable {
        case membership([MembershipChange])
        case transfer(ReplicaID)
        case split(at: Key, child: GroupID)
    }
}

extension Region {
    /// The proposal id of membership changes and splits; no slab handle reaches this value.
    static let proposal = ProposalID(.max)

    mutating func change(
        _ id: GroupChangeID, _ change: GroupChange, keeping table: StoreTable?, at now: Now,
        on shard: inout ShardState
    ) {
        let skipsWait =
            replica?.raft.settings.mutations.has(.changesEarly) == true
            && replica?.raft.role == .leader
        guard let replica, isServing || skipsWait else {
            let isDone = change == .yield && replica?.raft.role != .leader
            if isDone { setDrained(true, at: now, on: &shard) }
            shard.report(id, isDone ? .done : .notLeader(leader?.store))
            return
        }
        guard changeUnderWay == nil else {
            shard.report(id, .underWay)
            return
        }
        let members = replica.raft.membership.everyone
        switch change {
        case .add(let store):
            // Adding a voter as a learner would demote it.
            guard !members.contains(where: { $0.store == store }) else {
                return refuse(id, "store \(store) has a replica already", on: &shard)
            }
            let addition = MembershipChange.addLearner(ReplicaID(on: store))
            begin(id, .membership([addition]), keeping: table, at: now, on: &shard)
        case .remove(let store):
            guard let member = members.first(where: { $0.store == store }) else {
                return refuse(id, "store \(store) has no replica", on: &shard)
            }
            begin(id, .membership([.remove(member)]), keeping: table, at: now, on: &shard)
        case .transfer(let store):
            guard let member = members.first(where: { $0.store == store }) else {
                return refuse(id, "store \(store) has no replica", on: &shard)
            }
            guard member != replica.raft.id else {
                shard.report(id, .done)
                return
            }
            begin(id, .transfer(member), at: now, on: &shard)
        case .split(let key): requestSplit(id, at: key, at: now, on: &shard)
        case .yield:
            let others = members.filter { $0 != replica.raft.id }
            guard others.contains(where: { replica.raft.membership.isVoter($0) }) else {
                // No other replica can lead.
                shard.report(id, .done)
                return
            }
            guard let target = transferTarget(of: replica.raft, at: now) else {
                return refuse(id, "no other store can lead just now", on: &shard)
            }
            begin(id, .transfer(target.id), yields: true, at: now, on: &shard)
        }
    }

    private mutating func refuse(
        _ id: GroupChangeID, _ reason: String, on shard: inout ShardState
    ) {
        if !rules.endsRefusedChanges {
            changeUnderWay = ChangeUnderWay(action: .membership([]), waitsForReaders: false)
        }
        shard.report(id, .impossible(reason))
    }

    /// Chooses the voter that should lead next. Prefers, in this order, voters that responded
    /// recently, that have every committed entry (writes wait until the target has), that have a
    /// high priority, and that have a long log.
    func transferTarget(of raft: borrowing RaftGroup, at now: Now) -> Progress? {
        let voters = raft.followers.filter {
            raft.membership.isVoter($0.id) && $0.state == .replicating
        }
        let heard = voters.filter { isHeard($0, in: raft, at: now) }
        let candidates = heard.isEmpty ? voters : heard
        let ready = candidates.filter { $0.match >= raft.commit }
        return (ready.isEmpty ? candidates : ready).max {
            ($0.priority, $0.match, $1.id) < ($1.priority, $1.match, $0.id)
        }
    }

    func isHeard(_ follower: Progress, in raft: borrowing RaftGroup, at now: Now) -> Bool {
        now.instant < follower.heardAt + raft.settings.heartbeatInterval * 2
    }

    mutating func begin(
        _ id: GroupChangeID?, _ action: ChangeUnderWay.Action, keeping table: StoreTable? = nil,
        yields: Bool = false, at now: Now, on shard: inout ShardState
    ) {
        changeUnderWay = ChangeUnderWay(
            id: id, action: action, waitsForReaders: true, table: table, yields: yields)
        noteLeader(at: now, on: &shard)
        goOnWithChange(at: now, on: &shard)
    }

    /// Proposes the change once the shards of other cores have stopped reading directly.
    mutating func goOnWithChange(at now: Now, on shard: inout ShardState) {
        guard let change = changeUnderWay, change.waitsForReaders, readers.haveSeen else { return }
        changeUnderWay?.waitsForReaders = false
        if let table = change.table, !keeps(table, at: now, on: &shard) {
            return finishChange(.overloaded, at: now, on: &shard)
        }
        switch change.action {
        case .membership(let changes):
            stepReplica(.changeMembership(Self.proposal, changes), at: now, on: &shard)
        case .split(let key, let child): proposeSplit(at: key, child: child, at: now, on: &shard)
        case .transfer(let target):
            stepReplica(.transferLeadership(to: target), at: now, on: &shard)
        }
    }

    /// Completes a membership change; returns false for any other proposal.
    mutating func settleChange(
        _ id: ProposalID, _ fate: ProposalFate, at now: Now, on shard: inout ShardState
    ) -> Bool {
        guard id == Self.proposal else { return false }
        switch fate {
        case .applied: finishChange(.done, at: now, on: &shard)
        case .superseded, .unknown: finishChange(.unknown, at: now, on: &shard)
        case .refused(.notLeader(let leader)):
            finishChange(.notLeader(leader?.store), at: now, on: &shard)
        case .refused(.membership(let error)):
            finishChange(.impossible("\(error)"), at: now, on: &shard)
        case .refused: finishChange(.underWay, at: now, on: &shard)
        }
        return true
    }

    mutating func transferFailed(
        _ refusal: RaftRefusal, at now: Now, on shard: inout ShardState
    ) {
        switch refusal {
        case .timedOut: finishChange(.timedOut, at: now, on: &shard)
        case .notLeader(let leader):
            finishChange(.notLeader(leader?.store), at: now, on: &shard)
        case .noTransferTarget:
            finishChange(.impossible("that replica is not a voter"), at: now, on: &shard)
        default: finishChange(.underWay, at: now, on: &shard)
        }
    }

    /// Ends a transfer, or a change that was not proposed yet. A proposed change ends with its
    /// entry.
    mutating func leadershipEnded(at now: Now, on shard: inout ShardState) {
        if let request = splitRequest.take() { shard.report(request.id, .notLeader(leader?.store)) }
        if sendsSnapshots {
            sendsSnapshots = false
            shard.effects.append(.stopSnapshots(group))
        }
        guard let change = changeUnderWay else { return }
        if case .transfer = change.action {
            finishChange(.done, at: now, on: &shard)
        } else if change.waitsForReaders {
            finishChange(.notLeader(nil), at: now, on: &shard)
        }
    }

    /// Sets whether this store is drained. A drain ends when the store leads again. History: (1) a
    /// store was drained, (2) it was told to lead, (3) it led, its priority stayed below the
    /// others' and `/readyz` kept clients away from it.
    mutating func setDrained(_ isDrained: Bool, at now: Now, on shard: inout ShardState) {
        guard preference.isDrained != isDrained else { return }
        preference.isDrained = isDrained
        if group == .first { shard.tellGateways(.drained(isDrained)) }
        stepReplica(.setPriority(preference.priority), at: now, on: &shard)
    }

    mutating func finishChange(
        _ result: GroupChangeResult, at now: Now, on shard: inout ShardState
    ) {
        guard let change = changeUnderWay else { return }
        changeUnderWay = nil
        keysAfterSplit = nil
        if change.yields, result == .done {
            setDrained(true, at: now, on: &shard)
        }
        shard.report(change.id, result)
    }

    /// Proposes the table of stores, and returns false if that is refused. The commit of the
    /// following change implies that of the table.
    private mutating func keeps(
        _ table: StoreTable, at now: Now, on shard: inout ShardState
    ) -> Bool {
        guard isServing, shard.failure == nil else { return false }
        // Earlier writes of this turn get an entry of their own.
        proposeNext(at: now, on: &shard)
        nextBatch.put(.meta, StoreTable.key, table.encoded)
        guard let proposal = proposeNext(at: now, on: &shard) else { return false }
        return proposals[proposal] != nil
    }

    /// Promotes all learners that have nearly caught up in one change, because two voters are less
    /// available than one or three.
    mutating func promoteLearners(at now: Now, on shard: inout ShardState) {
        guard isServing, changeUnderWay == nil, replica?.status.hasLearners == true, let replica,
            !replica.raft.membership.isJoint
        else { return }
        let enough = replica.raft.trail.lastIndex
        let learners = replica.raft.membership.learners
        let ready = replica.raft.followers.filter {
            learners.contains($0.id) && !shard.store.demands.leaving.contains($0.id.store)
                && $0.state == .replicating
                && $0.match + Limits.entriesLackingOfVoter >= enough
        }
        guard !ready.isEmpty else { return }
        begin(nil, .membership(ready.map { .addVoter($0.id) }), at: now, on: &shard)
    }
}
