/// Runs the `Director` while this store leads region 1, and turns its writes into log entries.

internal import Base
internal import Messages
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import Storage

extension Shard {
    var directorDeadline: Instant {
        guard let deadline = placement.seat?.director.nextDeadline else { return .distantFuture }
        let own = min(deadline, placement.seat?.write.deadline ?? .distantFuture)
        return min(own, placement.quotas.deadline)
    }

    /// Begins and ends the director with the leadership, and gives it what is due.
    mutating func followFirstRegion(at now: Now) {
        var conditions = table.regions[RegionTable.firstSlot].conditionsOfDirector()
        conditions?.needsMerges =
            placement.merges.hasNeedlessBorder
            || directory.automaticCount >= Limits.regionsBeforeMerging
        guard let conditions, state.failure == nil else {
            // Hot path: every turn. An assignment of nil writes all bytes of a seat.
            if placement.seat?.term != nil { placement.seat = nil }
            return
        }
        if placement.seat?.term != conditions.term {
            let director = Director(term: conditions.term, options: settings.placement)
            placement.seat = DirectorSeat(director: director, term: conditions.term)
            seatQuotaKeeper(in: conditions.term)
        }
        if placement.seat?.conditions != conditions {
            placement.seat?.conditions = conditions
            stepDirector(.surroundingsChanged, at: now)
        }
        if let isApplied = placement.seat?.write.takeResult(from: &table) {
            stepDirector(.written(isApplied: isApplied), at: now)
        }
        followQuotaKeeper(at: now)
        if placement.deadline <= now.instant, directorDeadline <= now.instant {
            stepDirector(.deadlineReached, at: now)
        }
    }

    /// Takes a report or a request, or tells its sender where to go.
    mutating func direct(_ message: PlacementMessage, from sender: StoreID, at now: Now) {
        followFirstRegion(at: now)
        guard placement.seat == nil else {
            if case .ask(let number, .quotas(let request)) = message {
                return decide(request, number: number, of: sender, at: now)
            }
            return stepDirector(.received(message, from: sender), at: now)
        }
        if case .report(let report) = message, let own = placement.contact.state,
            report.revision < own.revision
        {
            send(.state(own), to: sender)
        }
        send(.notLeader(first.standing.leader?.store), to: sender)
    }

    mutating func stepDirector(_ event: Director.Event, at now: Now) {
        guard let own = ownStore, let system = first.replica?.appliedMembership else { return }
        let isRemoving = state.store.demands.leaving.contains { first.hasMember(on: $0) }
        var surroundings = Director.Surroundings(
            own: own, system: system,
            isChanging: !first.changes.isIdle || rounds.removal != nil || isRemoving,
            levels: state.levels, data: state.engine.latest)
        surroundings.needsMerges = placement.seat?.conditions?.needsMerges == true
        surroundings.zones = state.store.demands.distances.zones
        surroundings.zones[own] = settings.placement.labels["zone"]
        let time = table.regions[RegionTable.firstSlot].groupTime(now)
        var effects: [Director.Effect] = []
        do throws(StorageError) {
            try placement.seat?.director.step(event, in: surroundings, at: time, into: &effects)
        } catch {
            return state.effects.append(.damaged(error))
        }
        for effect in effects { execute(effect, at: now) }
        placement.deadline = min(placement.deadline, directorDeadline)
    }

    private mutating func execute(_ effect: Director.Effect, at now: Now) {
        switch effect {
        case .send(let message, let store): send(message, to: store)
        case .note(let note): state.tellHost(.note(note))
        case .requestRegionID:
            let highest = directory.highestGroup
            withFirst(at: now) { $0.allocate(.ofMerge, of: nil, above: highest, at: $1, on: &$2) }
        case .write(let batch):
            let write = proposeToFirst(batch, at: now)
            placement.seat?.write = write
        }
    }
}

extension Region {
    /// nil unless this replica leads. It is `mutating` only so that it is read in place.
    // Hot path: the end of every turn.
    fileprivate mutating func conditionsOfDirector() -> DirectorSeat.Conditions? {
        guard isServing else { return nil }
        return DirectorSeat.Conditions(
            term: status.term, membershipNumber: status.membershipNumber, isIdle: changes.isIdle)
    }
}
