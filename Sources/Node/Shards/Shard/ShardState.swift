/// The state that the regions of a shard share: requests, latches, per-turn budgets, the disk,
/// counters, and the effects of the current step.
///
/// Sharing it makes limits apply per core, and keeps a key's latch independent of its region.
internal import Base
internal import Commands
internal import DequeModule
internal import Messages
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

struct ShardState {
    let address: UnitAddress
    let engine: any KeyValueEngine
    let settings: ShardSettings

    var requests = Slab<PendingRequest>()
    /// Finds a request by its requester's number, for `expire`.
    var names: [RequestName: PendingRequest.Handle] = [:]
    var work: CoreWork
    var reads = Slab<PendingRead>() { didSet { waitingReads.used = reads.count } }
    private(set) var waitingReads: CoreShare
    var shares = ReadShares()
    /// The time of the current step, and its work that no request has taken yet.
    var now = Instant.origin
    var unbilledWork = 0
    /// The effects of the current step; empty between steps.
    var effects: ShardEffects = []

    /// The replies for local gateways that leave together at the end of the step.
    var replies = SharedEnvelopes()
    var missedReads = MissedReads()
    var sharedView = SharedView()
    /// The first deadline of requests from other stores, or an earlier time.
    var peerDeadline = Instant.distantFuture
    var peerRequestCount = 0
    /// Whether a gateway may have a call for an open transaction that came through this shard.
    var hasPassedCalls = false
    /// Bytes of values that this turn's conditions were compared with.
    var conditionBytes = 0
    @inline(__always) var hasTimeInTurn: Bool { conditionBytes < settings.conditionBytesPerTurn }
    /// Bytes that were read on the loop in this turn.
    var readBytes = 0
    /// Reused by each step of a replica.
    var replicaEffects: [ReplicaEffect] = []

    var disk: DiskGuard?
    var exceeded: ExceededQuotas?
    var outcomeShares: OutcomeShares?
    var catalog = IndexCatalog()
    /// How long the syncs of the store's log take.
    var syncPace = SyncPace()
    var finishPace = FinishPace()
    /// Whether `refusedForSpace` was sent since the last disk check.
    var hasReportedShortage = false
    /// Set permanently when the store has failed.
    var failure: StorageError?
    /// The other stores that are connected.
    var levels = ClusterLevel()
    var counters = ShardCounters()
    var traffic = Traffic()
    var scans = RecentScans()

    /// Whether the store has, or is about to have, more than one region.
    var isSplit = false
    /// The region that takes the current step.
    var currentRegion = RegionTable.firstSlot
    /// The region whose writes `syncPace` times. Tokens of different regions cannot be compared.
    var timedGroup = GroupID.first
    /// The number of broken connections so far.
    var lossCount: UInt64 = 0
    /// For each store, `lossCount` after its connection last broke.
    var losses: [StoreID: UInt64] = [:]
    /// The whole store; on other cores than core 0, as of the last portion of a sweep.
    var store = StoreView()
    var clusterTime = ClusterTime()
    /// The wall clock of this step. Regions get the time of their group in its place.
    var wallClock = WallTime(milliseconds: 0)
    var usage = SharedUsage()
    /// What all regions but the current one use, on all cores, because they share the limits.
    var usageOfOthers = WriteUsage()
    /// Requests to yield all regions: at most one of a client and one of the node's stop.
    var drains: [(id: GroupChangeID, isFirstDone: Bool)] = []

    init(address: UnitAddress, engine: any KeyValueEngine, settings: ShardSettings) {
        self.address = address
        self.engine = engine
        self.settings = settings
        waitingReads = settings.waitingReads
        work = CoreWork(sharing: address.core == 0 ? settings.sharedLatches : nil)
        work.commits = settings.commits
    }

    /// Since when the log's syncs are slow. All cores share the log.
    var slowSince: Instant? { syncPace.slowSince ?? store.demands.slowSince }

    // MARK: Requests in progress

    mutating func insert(
        _ request: RegionRequest, from requester: UnitAddress
    ) -> PendingRequest.Handle {
        let handle = requests.insert(
            PendingRequest(request, from: requester, in: currentRegion, at: now))
        guard request.number != RegionRequest.numberOfNotices else { return handle }
        names[RequestName(requester, request.number)] = handle
        if requester.store != nil {
            peerRequestCount += 1
            peerDeadline = min(peerDeadline, request.deadline)
        }
        return handle
    }

    mutating func remove(_ handle: PendingRequest.Handle) -> PendingRequest? {
        guard let requester = requests[handle]?.requester, let number = requests[handle]?.number
        else { return nil }
        guard number != RegionRequest.numberOfNotices else { return requests.remove(handle) }
        names[RequestName(requester, number)] = nil
        if requester.store != nil { peerRequestCount -= 1 }
        return requests.remove(handle)
    }

    /// Counts a refused command, and gives its outcome.
    mutating func refuse(_ command: Command, _ refusal: Refusal) -> Outcome {
        if case .overloaded(let resource) = refusal {
            counters.overloads[resource, default: 0] += 1
        }
        let outcome = Outcome.refused(refusal)
        counters.count(command, outcome)
        return outcome
    }

    // MARK: The region of waiting work

    // A stale handle goes to region 1, which ignores it like any region would.
    func region(of request: PendingRequest.Handle) -> RegionSlot {
        requests[request]?.region ?? RegionTable.firstSlot
    }

    func region(of write: WriteTask.Handle) -> RegionSlot {
        work.writes[write]?.region ?? RegionTable.firstSlot
    }

    func region(ofRead token: ReadToken) -> RegionSlot {
        switch reads[PendingRead.Handle(number: token)] {
        case .answer(let place, _): region(of: place.request)
        case .decide(let write), .countRange(let write): region(of: write)
        case .collect(let slot), .expire(let slot), .locks(let slot), .build(let slot): slot
        case nil: RegionTable.firstSlot
        }
    }

    // MARK: Small records

    /// Reads a record that is nearly always cached, and waits for the disk if it is not.
    func readRecord(_ family: ColumnFamily, _ key: Key) throws(StorageError) -> Lookup {
        let found = try engine.get(family, key, tier: .cached)
        return found == .notCached ? try engine.get(family, key, tier: .disk) : found
    }

    /// Returns nil, and stops the node, if the record cannot be read.
    mutating func storedRegistry() -> RegionRegistry? {
        do throws(StorageError) {
            return try RegionRegistry(readRecord(.raw, RegionRegistry.key))
        } catch {
            effects.append(.damaged(error))
            return nil
        }
    }

    func storedStores() throws(StorageError) -> StoreTable? {
        guard case .found(let bytes) = try readRecord(.meta, StoreTable.key) else { return nil }
        do throws(DecodeError) {
            return try StoreTable(decoding: bytes)
        } catch {
            throw .corrupt("the table of stores: \(error)")
        }
    }

    // MARK: Other units

    /// Reports the result of a change. A drain that region 1 has completed waits for the others.
    /// - Parameter id: nil for a change that the shard has started by itself.
    mutating func report(_ id: GroupChangeID?, _ result: GroupChangeResult) {
        guard let id else { return }
        // The directory has to know of a split before the client does.
        if address.core != 0 { return tellDirectory(.changed(id, result)) }
        if let index = drains.firstIndex(where: { $0.id == id }) {
            drains[index].isFirstDone = true
            if result == .done { return }
            drains.remove(at: index)
        }
        effects.append(.changed(id, result))
    }

    /// Lets the engine reclaim space, once per disk check.
    mutating func reportShortage(awaitedBytes: Int = 0) {
        if !hasReportedShortage { effects.append(.refusedForSpace(awaitedBytes: awaitedBytes)) }
        hasReportedShortage = true
    }

    mutating func reportCaughtUp() {
        store.hasCaughtUp = true
        tellGateways(.caughtUp)
    }

    /// Tells the other units that this store has no replica of the region any more.
    mutating func announceAbsence(of group: GroupID) {
        let notice = RegionNotice(descriptor: .empty(group), leader: .unknown)
        tellGateways(.region(notice))
        if group == .first { tellOtherShards(.region(notice)) }
    }

    mutating func tellHost(_ effect: PlacementEffect) { effects.append(.placement(effect)) }

    mutating func tellOtherShards(_ notice: ShardNotice) {
        for core in 0..<settings.cores where core != address.core {
            send(.toShard(notice), to: UnitAddress(core: core, unit: .shard))
        }
    }

    mutating func send(_ body: Envelope.Body, to unit: UnitAddress) {
        // A gateway gets replies and notices in their order.
        if unit.unit == .gateway, unit.store == nil { replies.send(into: &effects) }
        effects.append(.send(Envelope(from: address, to: unit, body: body)))
    }

    mutating func tellOwnGateway(_ notice: GatewayNotice) {
        send(.toGateway(notice), to: UnitAddress(core: address.core, unit: .gateway))
    }

    mutating func tellGateways(_ notice: GatewayNotice) {
        for core in 0..<settings.cores {
            send(.toGateway(notice), to: UnitAddress(core: core, unit: .gateway))
        }
    }

    /// Forwards to the shard with the replica, which replies to the requester directly.
    mutating func passOn(
        _ body: Envelope.Body, from requester: UnitAddress, toCore core: Int = 0,
        _ unit: UnitAddress.Unit = .shard
    ) {
        let owner = UnitAddress(core: core, unit: unit)
        effects.append(.send(Envelope(from: requester, to: owner, body: body)))
    }
}
