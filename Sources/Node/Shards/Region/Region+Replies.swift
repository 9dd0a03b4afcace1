/// Answers of a region: one outcome for each command of a request, once all of them are there or
/// the request's deadline has passed.
internal import Base
internal import Commands
internal import Messages
internal import Raft
internal import Replication
internal import Storage

extension Region {
    mutating func reply(
        _ number: RegionRequest.Number, _ outcomes: [Outcome], to requester: UnitAddress,
        version: LogIndex = 0, ageMilliseconds: UInt32? = nil, role: ServingRole? = nil,
        cost: CallCost = CallCost(), on shard: inout ShardState
    ) {
        let isRefused = outcomes.allSatisfy { if case .refused = $0 { true } else { false } }
        var reply = RegionReply(
            number: number, outcomes: outcomes,
            stamp: isRefused
                ? nil
                : ReplicaStamp(
                    role: role ?? servingRole, version: version,
                    ageMilliseconds: ageMilliseconds))
        reply.cost = cost
        shard.complete(&reply.cost, in: group)
        if case .refused(let refusal)? = outcomes.last, let location {
            reply.locations = [location]
            // This replica may have been removed without learning it.
            if refusal == .noLeader, location.leader == nil, requester.store == nil {
                shard.tellDirectory(.lookUp(descriptor.range.start))
            }
        }
        // The writes of one entry, which have its index as their version, are answered together.
        guard version > 0, requester.store == nil else {
            return shard.send(.reply(reply), to: requester)
        }
        shard.replies.add(reply, from: shard.address, to: requester)
        if shard.replies.isFull { shard.replies.send(into: &shard.effects) }
    }

    /// Without a replica a region is read only while the group's leader is alone, and on its store.
    var servingRole: ServingRole {
        status.isLeader || !hasReplica ? .leader : .follower
    }

    mutating func complete(
        _ place: CommandPlace, byRead result: ReadResult, on shard: inout ShardState
    ) {
        if case .outcome(let outcome) = result { return complete(place, outcome, on: &shard) }
        invariant(result.isUnrecorded, "a read of a client gets no ruling")
        shard.requests[place.request]?.hasUnrecordedExpiry = true
        // Its sender sees this only if the time runs out before the reads begin again.
        complete(place, .refused(.deadlineExceeded), on: &shard)
    }

    /// Notes one command's outcome and replies once the request has all of them.
    mutating func complete(
        _ place: CommandPlace, _ outcome: Outcome, on shard: inout ShardState
    ) {
        guard shard.requests.contains(place.request) else { return }
        if case .done = shard.requests[found: place.request].commands[place.index] {
            return invariant(false, "a command has one outcome")
        }
        if shard.unbilledWork > 0 { shard.billWork(to: place.request) }
        var outcome = outcome
        if !admission.keyLocks.isEmpty || !hasLeadership {
            outcome = listingKeyLocks(
                in: outcome, of: shard.requests[found: place.request].reads?.commands[place.index])
        }
        shard.requests[found: place.request].commands[place.index] = .done(outcome)
        shard.requests[found: place.request].missing -= 1
        guard shard.requests[found: place.request].missing == 0 else { return }
        let refused = range.outcomes(ofReads: shard.requests[found: place.request].reads?.commands)
        if refused == nil, shard.requests[found: place.request].hasUnrecordedExpiry {
            shard.requests[found: place.request].beginAgain()
            shard.work.runnable.append(.recordTime(place.request))
            return
        }
        guard let request = shard.remove(place.request) else { return }
        if let notice = request.notice {
            if case .refused = outcome { shard.tellOwnGateway(.returned(notice)) }
            return
        }
        let cost = request.watch.cost(at: shard.now)
        if let refused {
            return reply(request.number, refused, to: request.requester, cost: cost, on: &shard)
        }
        guard request.requester != shard.address else {
            if request.number != requestOfOwnOrder { expired(outcome, on: &shard) }
            return
        }
        let outcomes = request.commands.map { command -> Outcome in
            guard case .done(let outcome) = command else {
                invariant(false, "a request is answered when each command has its outcome")
                return .refused(.stillAtDisk)
            }
            // The command had no effect and the requester's store is healthy, so it can retry at
            // the next leader.
            if shard.failure != nil, request.requester.store != nil,
                case .refused(.storageFailed) = outcome
            {
                return .refused(.noLeader)
            }
            return outcome
        }
        reply(
            request.number, outcomes, to: request.requester, version: request.version,
            ageMilliseconds: request.ageMilliseconds, role: request.role, cost: cost, on: &shard)
    }

    /// Refuses a request that has not begun.
    mutating func refuse(
        _ request: RegionRequest, from requester: UnitAddress, _ refusal: Refusal,
        on shard: inout ShardState
    ) {
        let refused = request.commands.map { shard.refuse($0, refusal) }
        reply(request.number, refused, to: requester, on: &shard)
    }

    /// Refuses all commands of a request in progress.
    mutating func refuse(
        _ commands: [Command], of request: PendingRequest.Handle, _ refusal: Refusal,
        on shard: inout ShardState
    ) {
        for (index, command) in commands.enumerated() {
            let place = CommandPlace(request: request, index: index)
            complete(place, shard.refuse(command, refusal), on: &shard)
        }
    }

    mutating func refuseReads(
        _ handle: PendingRequest.Handle, _ refusal: Refusal, on shard: inout ShardState
    ) {
        refuse(shard.requests[handle]?.reads?.commands ?? [], of: handle, refusal, on: &shard)
    }

    /// Replies at once with what is known of a request whose deadline has passed.
    mutating func expire(
        _ number: RegionRequest.Number, from requester: UnitAddress, on shard: inout ShardState
    ) {
        guard let handle = shard.names[RequestName(requester, number)],
            let request = shard.remove(handle)
        else { return }
        let cost = cost(ofExpired: request, on: shard)
        var outcomes: [Outcome] = []
        outcomes.reserveCapacity(request.commands.count)
        for command in request.commands {
            switch command {
            case .done(let outcome): outcomes.append(outcome)
            case .reading(let read):
                shard.effects.append(.stopRead(read.number))
                outcomes.append(.refused(.deadlineExceeded))
            case .writing(let write): outcomes.append(giveUp(write, on: &shard))
            case .begun: outcomes.append(.refused(reasonToWait(request)))
            }
        }
        let refused = range.outcomes(ofReads: request.reads?.commands)
        reply(number, refused ?? outcomes, to: requester, cost: cost, on: &shard)
    }
}

extension Refusal {
    static var stillAtDisk: Refusal {
        .outcomeUnknown("the deadline passed while the write was being replicated")
    }

    init(_ error: StorageError) { self = .storageFailed(error.reason) }

    init(_ refusal: RaftRefusal) {
        switch refusal {
        case .tooMuchUncommitted: self = .overloaded(resource: .unsyncedWrites)
        case .tooManyReads: self = .overloaded(resource: .readerQueue)
        default: self = .noLeader
        }
    }
}
