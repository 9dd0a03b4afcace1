/// A region as a member of its Raft group: leadership, peer messages and the group's time.
///
/// Requests from other stores are never forwarded again, so a request makes at most one hop even if
/// stores disagree about the leader.
internal import Base
internal import Commands
internal import Raft
internal import Replication

extension Region {
    // MARK: Leadership

    /// Reports a change of the leader to the gateways and to the shards of other cores.
    ///
    /// Those shards read directly only while the group has one replica, so they need no lease. With
    /// more replicas they forward every read.
    mutating func noteLeader(at now: Now, on shard: inout ShardState) {
        let status = replica?.status ?? .none
        isServing = servesBeforeApplying || status.isServing && knowsTime
        hasFollowers = status.hasFollowers
        leaseEnd = servesBeforeApplying ? .distantFuture : status.leaseEnd ?? .origin
        if isServing { caughtUp(on: &shard) }
        let place: LeaderPlace =
            if isServing {
                .here
            } else if let leader, leader != replica?.raft.id, !isCampaignHeld {
                .store(leader.store)
            } else {
                .unknown
            }
        let hasMoved = place != leaderPlace
        leaderPlace = place
        if isSplit, hasMoved || noticedEpoch != descriptor.route.epoch {
            noticedEpoch = descriptor.route.epoch
            let notice = Envelope.Body.region(RegionNotice(descriptor: descriptor, leader: place))
            shard.tellGateways(notice)
            if group == .first { shard.tellOtherShards(notice) }
        }
        guard group == .first else { return }
        if hasMoved {
            if replica?.isAlone == false { shard.effects.append(.ledBy(place)) }
            shard.tellGateways(.leader(place))
        }
        guard settings.cores > 1, takesRequests else { return }
        // Other cores do not know the intents of range deletes across regions.
        let mayRead = leaseEnd == .distantFuture && changeUnderWay == nil && !isSplit
        guard let number = readers.tell(mayRead) else { return }
        let wall = max(now.wall, time.record.start)
        shard.tellOtherShards(.serving(mayRead, number: number, time: wall))
    }

    var servesBeforeApplying: Bool {
        !rules.appliesBeforeServing && replica?.raft.role == .leader
    }

    // MARK: Other stores

    func send(_ message: PeerMessage, at now: Now, on shard: inout ShardState) {
        var message = message
        if message.message.body.tellsTime, clock.isKnown { message.time = now.wall }
        if case .readIndex = message.message.body, indexReads.needsTime { message.time = now.wall }
        if case .heartbeatReply = message.message.body { message.load = shard.store.loads.own }
        let peer = UnitAddress(core: 0, unit: .shard, store: message.message.to.store)
        shard.send(.raft(message), to: peer)
    }

    /// Returns whether a remote request fits into the queue, and refuses it otherwise.
    mutating func admits(
        _ request: RegionRequest, from requester: UnitAddress, on shard: inout ShardState
    ) -> Bool {
        guard shard.peerRequestCount >= Limits.requestsFromPeers else { return true }
        var outcomes: [Outcome] = []
        for command in request.commands {
            outcomes.append(shard.refuse(command, .overloaded(resource: .peerRequests)))
        }
        reply(request.number, outcomes, to: requester, on: &shard)
        return false
    }

    /// Tells Raft that messages to that store may have been lost.
    mutating func unreachable(_ store: StoreID, at now: Now, on shard: inout ShardState) {
        let members = replica?.raft.membership.everyone ?? []
        for member in members where member.store == store && member != replica?.raft.id {
            stepReplica(.unreachable(member), at: now, on: &shard)
        }
    }

    // MARK: The group's time

    /// `now`, with the group's time in the place of the node's wall clock.
    mutating func groupTime(_ now: Now) -> Now { clock.read(now, as: clockPart) }

    /// Reads the group's time without changing the clock; nil while it is unknown.
    func shownTime(at now: Now) -> WallTime? {
        var clock = clock
        let now = clock.read(now, as: clockPart)
        return clock.isKnown || isServing ? now.wall : nil
    }

    private var clockPart: GroupClock.Part {
        guard hasFollowers || isServing || !hasReplica else { return .follower }
        return rules.continuesGroupTime ? .leader : .wallClock
    }

    /// Adopts the time in a message, unless the message is from an earlier term.
    mutating func hearTime(of message: PeerMessage, at now: Instant) {
        if case .readIndex = message.message.body { return }
        guard let time = message.time, message.message.term >= replica?.raft.term ?? .max,
            rules.adoptsLeaderTime
        else { return }
        let leading = message.message.body.isOfLeader ? message.message.term : nil
        clock.hear(time, leading: leading, at: now)
    }
}

/// Tracks whether the shards of other cores may read directly, and their acknowledgements.
struct ReaderShards: Sendable {
    /// On a core without the replica: whether a `serving` message has arrived.
    var isTold = false
    private let own: Int
    private var mayRead: Bool?
    private var number: UInt64 = 0
    /// The last sequence number that each core has acknowledged.
    private var seen: [UInt64]

    init(cores: Int, own: Int) {
        self.own = own
        seen = Array(repeating: 0, count: cores)
    }

    /// Returns the sequence number for a new `serving` message; nil if nothing has changed.
    mutating func tell(_ mayRead: Bool) -> UInt64? {
        guard mayRead != self.mayRead else { return nil }
        self.mayRead = mayRead
        number += 1
        return number
    }

    mutating func saw(_ number: UInt64, core: Int) { seen[core] = max(seen[core], number) }

    /// Whether every core has acknowledged the last message.
    var haveSeen: Bool {
        seen.indices.allSatisfy { $0 == own || seen[$0] == number }
    }
}
