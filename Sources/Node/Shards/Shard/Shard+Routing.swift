/// Delivers envelopes to the regions, on this core or on another one.
///
/// Requests and Raft messages arrive on the core of their region. A message that may create or
/// destroy a replica passes core 0 first, which knows the replicas of all cores.
internal import Base
internal import Commands
internal import DequeModule
internal import Messages
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import Storage
internal import Transactions

extension Shard {
    @inline(__always)
    mutating func receive(_ message: Envelope.ForShard, from sender: UnitAddress, at now: Now) {
        switch message {
        case .request(let request): receive(request, from: sender, at: now)
        case .requests(let requests): receive(requests, from: sender, at: now)
        case .expire(let number): expire(number, from: sender, at: now)
        case .raft(let message, let isDirect):
            let slot =
                isDirect
                ? route(direct: message, from: sender) : route(message, from: sender, at: now)
            if let slot { withRegion(slot, at: now) { $0.receive(message, at: $1, on: &$2) } }
        case .access(let message):
            if let store = sender.store ?? ownStore { receive(message, from: store, at: now) }
        case .placement(let message):
            guard state.failure == nil else { return }
            if let store = sender.store { return receive(message, from: store, at: now) }
            if case .lookUp(let key) = message { lookUp(key, at: now) }
            if case .exceeded(let new) = message { state.adopt(new) }
        case .notice(let notice): receive(notice, from: sender, at: now)
        }
    }

    private mutating func receive(_ notice: ShardNotice, from sender: UnitAddress, at now: Now) {
        switch notice {
        case .region(let notice):
            withFirst(at: now) { region, _, _ in region.adopt(notice.descriptor) }
        case .serving(let mayRead, let number, let wall):
            withFirst(at: now) { region, _, state in
                region.time.raiseClock(to: wall)
                region.standing.hearOfLease(mayRead)
                state.send(.toShard(.servingSeen(number: number)), to: sender)
            }
        case .servingSeen(let number):
            withFirst(at: now) {
                $0.standing.readerSaw(number, core: sender.core)
                $0.goOnWithChange(at: $1, on: &$2)
            }
        case .hungDisk(let isHung): state.syncPace.isProbeHung = isHung
        case .oracle(let call):
            guard let slot = table.slot(of: call.region) else { return }
            withRegion(slot, at: now) { $0.receive(call, at: $1, on: &$2) }
        case .tokensAdopted(let revision): noteTokensAdopted(revision, byCore: sender.core, at: now)
        case .tokenRequest(let ticket, let request):
            begin(request, ticket, core: sender.core, at: now)
        case .shard(let message):
            guard let message = message as? ShardMessage else {
                return invariant(false, "only shards send their messages")
            }
            receive(message.content, at: now)
        }
    }

    // MARK: Requests

    private mutating func receive(_ request: RegionRequest, from sender: UnitAddress, at now: Now) {
        if let call = request.commands[0].call {
            state.hasPassedCalls = true
            let core = call.id.core % state.settings.cores
            return state.passOn(.request(request), from: sender, toCore: core, .gateway)
        }
        guard let slot = route(request, from: sender) else { return }
        withRegion(slot, at: now) { $0.receive(request, from: sender, at: $1, on: &$2) }
    }

    private mutating func receive(_ members: [RegionRequest], from sender: UnitAddress, at now: Now)
    {
        guard let slot = table.slot(of: members[0].route.region),
            members.allSatisfy({ accepts($0, in: slot) })
        else {
            for request in members { receive(request, from: sender, at: now) }
            return
        }
        withRegion(slot, at: now) {
            for request in members { $0.receive(request, from: sender, at: $1, on: &$2) }
        }
    }

    private mutating func accepts(_ request: RegionRequest, in slot: RegionSlot) -> Bool {
        request.commands.allSatisfy { table.accepts($0, by: request.route, in: slot) }
    }

    /// Returns the region that serves the request, or refuses or forwards the request.
    private mutating func route(_ request: RegionRequest, from requester: UnitAddress)
        -> RegionSlot?
    {
        if let slot = table.slot(of: request.route.region),
            accepts(request, in: slot)
        {
            return slot
        }
        let core = request.route.region.core(of: state.settings.cores)
        if core == state.address.core {
            state.tellDirectory(.misrouted(request, from: requester))
        } else {
            state.passOn(.request(request), from: requester, toCore: core)
        }
        return nil
    }

    /// Nothing has happened yet, so the gateway may send the request again by another map.
    /// A local gateway also learns where the keys are, if this store does not have them.
    mutating func refuse(misrouted request: RegionRequest, from requester: UnitAddress, at now: Now)
    {
        if let notice = request.notice { return state.tellOwnGateway(.returned(notice)) }
        var regions: [RegionDescriptor] = []
        for command in request.commands where regions.count < Limits.regionsPerRefusal {
            let room = Limits.regionsPerRefusal - regions.count
            let found = command.storedExtent.map { directory.regions(overlapping: $0, limit: room) }
            for region in found ?? [first.descriptor]
            where region.isInitialized && !regions.contains(region) {
                regions.append(region)
            }
        }
        let outcomes = request.commands.map { state.refuse($0, .staleRoute(regions)) }
        var reply = RegionReply(number: request.number, outcomes: outcomes)
        reply.locations = regions.compactMap(directory.location)
        state.send(.reply(reply), to: requester)
        guard isPlaced, requester.store == nil else { return }
        if request.route.region == .first { announceFirstRegion() }
        let extents = request.commands.compactMap(\.storedExtent)
        let missing = extents.compactMap(directory.firstUnclaimed).first
        if let key = missing ?? extents.first?.start { lookUp(key, at: now) }
    }

    mutating func expire(_ number: RegionRequest.Number, from requester: UnitAddress, at now: Now) {
        if let handle = state.names[RequestName(requester, number)] {
            return withRegion(state.region(of: handle), at: now) { region, _, state in
                region.expire(number, from: requester, on: &state)
            }
        }
        for core in 0..<state.settings.cores where state.hasPassedCalls {
            state.passOn(.expire(number), from: requester, toCore: core, .gateway)
        }
        // The request has been answered, or it was passed on: a local one to core 0, and one of
        // another store from there to any core.
        if requester.store == nil {
            if !isCoordinator { state.passOn(.expire(number), from: requester) }
        } else if isCoordinator, state.isSplit {
            for core in 1..<state.settings.cores {
                state.passOn(.expire(number), from: requester, toCore: core)
            }
        }
    }

    // MARK: Raft messages

    /// Returns the region that processes the message now; nil if none does.
    private mutating func route(_ message: PeerMessage, from sender: UnitAddress, at now: Now)
        -> RegionSlot?
    {
        guard !isCoordinator || passesDirectory(message, at: now) else { return nil }
        let core = message.group.core(of: state.settings.cores)
        guard core == state.address.core else {
            state.passOn(.raft(message), from: sender, toCore: core)
            return nil
        }
        return slot(for: message, at: now)
    }

    /// Returns the region if core 0 would only pass the message on: it is for a replica that has
    /// its data and has not been told to stop. Otherwise core 0 gets it.
    private mutating func route(direct message: PeerMessage, from sender: UnitAddress)
        -> RegionSlot?
    {
        if case .heartbeatReply = message.message.body {
            sweep.findings.loadsOfOthers[message.message.from.store] = message.load
        }
        if let slot = table.slot(of: message.group), table.regions[slot].takesDirectly(message) {
            return slot
        }
        state.passOn(.raft(message), from: sender)
        return nil
    }

    /// Handles the parts of a message that concern the whole store.
    /// - Returns: whether the message goes on to its region as it is.
    private mutating func passesDirectory(_ message: PeerMessage, at now: Now) -> Bool {
        if let allocation = message.allocation {
            handle(allocation, from: message.message.from, at: now)
            return false
        }
        // Hot path: a store with one region has one replica, which checks the address itself.
        if state.isSplit || message.group != .first || message.message.to.generation > 0 {
            guard admit(message, at: now) else {
                guard case .snapshot(let snapshot, _) = message.message.body else { return false }
                state.effects.append(.discardSnapshot(message.group, snapshot.position))
                return false
            }
            directory.highestGroup = max(directory.highestGroup, message.group)
            state.isSplit = true
        }
        switch message.message.body {
        case .heartbeatReply:
            state.store.loads.others[message.message.from.store] = message.load
        case .snapshot(let snapshot, _):
            let isOwn = message.region.route.region == message.group
            switch isOwn ? directory.admit(snapshotOf: message.region) : .refused {
            case .admitted: return true
            case .reserved:
                suspendExpiry()
                state.tell(message.group, .firstSnapshot(message))
            case .refused: state.effects.append(.discardSnapshot(message.group, snapshot.position))
            }
            return false
        case .append where state.isSplit && isEarly(append: message):
            state.tell(message.group, .earlyAppend(message))
            return false
        default: break
        }
        return true
    }

    /// Whether local regions still have the keys, and will split, merge or be destroyed. A refusal
    /// would make the leader send a snapshot that is not needed, or cannot be installed yet.
    private func isEarly(append message: PeerMessage) -> Bool {
        guard !directory.contains(message.group) else {
            return placement.merges.planting[message.group] != nil
        }
        return message.probed.map(directory.blocks) ?? !(isPlaced || directory.hasGap)
    }

    /// History without it: (1) this store compacts at time 5000, (2) it receives a region whose
    /// recorded time is 1000, and drops a value that expires at 2000, (3) as the leader it reports
    /// the key as missing, and the next leader returns it.
    mutating func suspendExpiry() {
        guard isPlaced else { return }
        (rounds.expiredEverywhere, rounds.hasChangedRegions) = (WallTime(milliseconds: 0), true)
        state.tellHost(.suspendExpiry)
    }

    /// Passes a request for a region id to region 1, or a grant to the region that asked.
    /// - Parameter sender: nil for this store.
    mutating func handle(_ allocation: RegionAllocation, from sender: ReplicaID?, at now: Now) {
        guard let child = allocation.granted else {
            followFirstRegion(at: now)
            // This store may have no replica of region 1 that could pass the request on.
            if isPlaced, sender == nil, placement.seat == nil {
                guard let leader = placement.contact.target, leader != ownStore else { return }
                return send(.allocate(allocation), to: leader)
            }
            // The map has to see each split, to know which children have not reported yet.
            guard placement.seat?.director.allowsSplit(of: allocation.parent) != false else {
                return
            }
            let highest = directory.highestGroup
            return withFirst(at: now) {
                $0.allocate(allocation, of: sender, above: highest, at: $1, on: &$2)
            }
        }
        guard allocation.parent != RegionAllocation.ofMerge.parent else {
            return stepDirector(.regionID(child), at: now)
        }
        let parent = allocation.parent.region
        guard parent.core(of: state.settings.cores) == state.address.core else {
            return state.tell(parent, .allocation(allocation))
        }
        guard let slot = table.slot(of: parent) else { return }
        withRegion(slot, at: now) { $0.split(allocation.parent, into: child, at: $1, on: &$2) }
    }
}

extension Region {
    fileprivate func takesDirectly(_ message: PeerMessage) -> Bool {
        if case .snapshot = message.message.body { return false }
        return hasData && !range.isClosed && replica?.raft.id == message.message.to
            && message.allocation == nil
    }
}
