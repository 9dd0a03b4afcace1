/// Answers of a region: one outcome for each command of a request, once all of them are there or
/// the request's deadline has passed.
internal import Base
internal import Commands
internal import Raft
internal import Replication

extension Region {
    func reply(
        _ number: RegionRequest.Number, _ outcomes: [Outcome], to requester: UnitAddress,
        version: LogIndex = 0, ageMilliseconds: UInt32? = nil, role: ServingRole? = nil,
        on shard: inout ShardState
    ) {
        let isRefused = outcomes.allSatisfy { if case .refused = $0 { true } else { false } }
        let reply = RegionReply(
            number: number, outcomes: outcomes,
            stamp: isRefused
                ? nil
                : ReplicaStamp(
                    role: role ?? servingRole, version: version,
                    ageMilliseconds: ageMilliseconds))
        shard.effects.append(
            .send(Envelope(from: shard.address, to: requester, body: .reply(reply))))
    }

    /// Without a replica a region is read only while the group's leader is alone, and on its store.
    var servingRole: ServingRole {
        replica?.status.isLeader ?? true ? .leader : .follower
    }

    /// Notes one command's outcome and replies once the request has all of them.
    mutating func complete(
        _ place: CommandPlace, _ outcome: Outcome, on shard: inout ShardState
    ) {
        guard shard.requests.contains(place.request) else { return }
        if case .done? = shard.requests[place.request]?.commands[place.index] {
            invariant(!rules.completesCommandsOnce, "a command has one outcome")
            return
        }
        shard.requests[place.request]?.commands[place.index] = .done(outcome)
        shard.requests[place.request]?.missing -= 1
        guard let request = shard.requests[place.request], request.missing == 0 else { return }
        if let refused = outcomesAfterSplit(of: request) {
            shard.remove(place.request, request)
            return reply(request.number, refused, to: request.requester, on: &shard)
        }
        guard !request.hasUnrecordedExpiry else {
            shard.requests[place.request]?.beginAgain()
            shard.runnable.append(.recordTime(place.request))
            return
        }
        shard.remove(place.request, request)
        guard request.requester != shard.address else { return expired(outcome, on: &shard) }
        let outcomes = request.commands.map { command -> Outcome in
            guard case .done(let outcome) = command else {
                invariant(false, "a request is answered when each command has its outcome")
                return .refused(.outcomeUnknown(Self.stillAtDisk))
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
            ageMilliseconds: request.ageMilliseconds, role: request.role, on: &shard)
    }

    /// Replies at once with what is known of a request whose deadline has passed.
    mutating func expire(
        _ number: RegionRequest.Number, from requester: UnitAddress, on shard: inout ShardState
    ) {
        guard let handle = shard.names[RequestName(requester, number)],
            let request = shard.requests[handle]
        else { return }
        shard.remove(handle, request)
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
        reply(number, outcomesAfterSplit(of: request) ?? outcomes, to: requester, on: &shard)
    }

    /// The client has gone: its writes that are not in a batch yet are withdrawn.
    private mutating func giveUp(
        _ write: WriteTask.Handle, on shard: inout ShardState
    ) -> Outcome {
        guard let task = shard.writes[write] else { return .refused(.deadlineExceeded) }
        guard !task.isAtDisk else {
            guard rules.reportsUnknownOutcomes else { return .refused(.deadlineExceeded) }
            return .refused(.outcomeUnknown(Self.stillAtDisk))
        }
        if task.isEndingLock, rules.completesBegunSteps {
            return .refused(.outcomeUnknown("the deadline passed while the step was being decided"))
        }
        if task.state == .reading, let read = task.read {
            shard.effects.append(.stopRead(read.number))
        }
        withdraw(write, on: &shard)
        return .refused(.deadlineExceeded)
    }

    private static let stillAtDisk =
        "the deadline passed while the write was being replicated"
}
