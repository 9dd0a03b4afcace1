/// One simulated node: cores, a disk, clocks; several lives, one after the other.
internal import API
internal import Base
internal import Failpoints
internal import Node
internal import Raft
internal import Regions
internal import Storage

final class SimNode {
    static let group = GroupID(1)

    let id: Int
    private(set) var store: StoreID
    private(set) var replica: ReplicaID
    /// Of the group when it began; empty for a store that is to join it.
    private var membership: Membership
    private let isSolo: Bool
    var clock: SimClock
    var disk: SimDisk
    /// Of all its lives.
    var failpoints: FailpointTable
    private(set) var cores: [SimCore] = []
    private(set) var incarnation = 0
    private(set) var isUp = false
    private(set) var crashedAt: Instant?
    /// Nothing is on its disk.
    private var isNew = true

    /// By index: what was handed to the log there last, or is there after a crash; from before the
    /// log's base too.
    var entries: [LogIndex: Bytes] = [:]
    /// What was compared with what others applied, in this life.
    var checkedApplied: LogIndex = 0
    /// How the replica stood after its last turn in this life.
    var status: GroupStatus?
    /// By which it let keys expire, in all its lives.
    var groupTime = GroupTime()
    /// In this life, since it knows what time it is.
    var timeLook: TimeLook?
    /// Whether it led at that look: its clock follows only from the next event on.
    var ledAtTimeLook = false
    /// At the end of its log, one after the other, in this life.
    var memberships: [Membership] = []
    /// The last entry handed to the log, and the last that the node was told is applied.
    var logged: LogIndex = 0
    var applied: LogIndex = 0
    /// The first entry of this life.
    var firstLogged: LogIndex = .max
    /// What the node was told last is on disk.
    var flushed: LogIndex = 0
    var hasFailed = false
    /// Bytes in entries of this life that are not applied.
    var unappliedBytes = 0
    /// As in production, clients are let in when every core takes requests. At that moment the data
    /// is what was acknowledged in earlier lives, and nothing of this one is in it.
    var isListening = false
    /// Reads handed to reader threads and not yet finished.
    var readsOut = 0
    /// Calls with an unknown outcome that may still take effect, and up to which entry.
    var unsettled: [(call: Int, through: LogIndex)] = []
    /// Calls abandoned by their client: settled when the node has nothing left to do.
    var abandoned: [Int] = []

    /// Set to crash it while it writes its next batch, or its next one that deletes a range.
    var crashesAtSync: AwaitedSync?
    /// Nanoseconds, of a disk that has become slow: for each sync of the log…
    var syncTakes: UInt64?
    /// …and for each write of the data.
    var applyTakes: UInt64?

    enum AwaitedSync {
        case any
        case ofRangeDelete
    }

    /// - Parameters:
    ///   - founders: stores that began the group; one of a later number has to join it.
    ///   - isSolo: there will never be another.
    init(
        id: Int, founders: Int, isSolo: Bool, clock: SimClock, failpoints: FailpointTable,
        bug: HostBug?
    ) {
        self.id = id
        self.failpoints = failpoints
        store = StoreID(UInt32(id + 1))
        replica = ReplicaID(on: store)
        let voters = (1...founders).map { ReplicaID(on: StoreID(UInt32($0))) }
        membership = Membership(voters: id < founders ? voters : [])
        self.isSolo = isSolo
        self.clock = clock
        disk = SimDisk(replica: replica, bug: bug)
    }

    /// So small that batches of a few operations are put off to a next turn.
    private static let turnWeightLimit = 2

    func place(_ core: Int) -> CorePlace {
        CorePlace(node: id, core: core, incarnation: incarnation)
    }

    /// The core that a place names, if that life goes on.
    func core(_ place: CorePlace) -> SimCore? {
        isUp && place.incarnation == incarnation ? cores[place.core] : nil
    }

    func start(
        cores count: Int, settings: ShardSettings, raft: RaftSettings,
        logBytesKept: LogBytesKept, bug: HostBug?, at instant: Instant,
        generator: inout SeededGenerator
    ) throws(StorageError) {
        incarnation += 1
        // A monotonic clock's origin means nothing: each life gets another.
        let origin = Instant(nanoseconds: generator.next() >> 24)
        clock.restart(at: instant, showing: origin)
        let info = NodeInfo(
            version: "0.0.0", revision: "simulated", nodeID: "sim-\(id)",
            store: store, engine: "memory", memoryBoundBytes: nil,
            startedAt: clock.now(at: instant))
        if bug == .expiryStartsAnew, incarnation > 1 {
            try disk.postponeExpiry(byMilliseconds: 500)
        }
        let store = try openStore()
        try readEntries()
        let replica = store.start(
            raft, logBytesKept: logBytesKept, generator: generator.split(),
            at: clock.now(at: instant).instant)
        isUp = true
        let owner = UnitAddress(core: 0, unit: .shard)
        cores = []
        for index in 0..<count {
            let gateway = Gateway(
                address: UnitAddress(core: index, unit: .gateway), shard: owner, info: info,
                turnWeightLimit: Self.turnWeightLimit, generator: &generator)
            let shard = Shard(
                address: UnitAddress(core: index, unit: .shard), engine: disk.engine,
                replica: index == 0 ? replica : nil, settings: settings)
            cores.append(
                SimCore(
                    index: index, incarnation: incarnation,
                    units: Units(gateway: gateway, shard: shard), bug: bug))
        }
    }

    private func openStore() throws(StorageError) -> RecoveredReplica {
        if isNew {
            isNew = false
            try RecoveredReplica.begin(
                Self.group, disk.log, replica: replica, membership: membership)
        }
        let store = try RecoveredReplica(of: Self.group, log: disk.log, data: disk.engine)
        guard disk.bug == .logIsForgotten, incarnation > 1 else { return store }
        let applied = try RecoveredReplica.applied(of: Self.group, in: disk.engine)
        guard let applied else { return store }
        var batch = LogBatch()
        batch.cut(Self.group, from: applied.snapshot.position.index + 1)
        try disk.log.write(batch)
        return try RecoveredReplica(of: Self.group, log: disk.log, data: disk.engine)
    }

    /// History: (1) the entry of a new leader took the place of an old one, (2) a crash took it
    /// back, (3) the checkers still knew the new one, and accused everybody who had the old one.
    private func readEntries() throws(StorageError) {
        guard let found = try disk.log.recover().first else { return }
        let first = found.base.index + 1
        for index in entries.keys.filter({ $0 >= first }) { entries[index] = nil }
        let records = try disk.log.entries(
            of: Self.group, in: first..<found.lastIndex + 1, byteLimit: .max)
        for (index, record) in zip(first..., records) { entries[index] = record }
    }

    func crash(at instant: Instant, _ generator: inout SeededGenerator, tail: SimDisk.Tail) {
        isUp = false
        crashedAt = instant
        crashesAtSync = nil
        status = nil
        timeLook = nil
        ledAtTimeLook = false
        groupTime.stop(at: instant)
        memberships = []
        checkedApplied = 0
        disk.crash(&generator, tail: tail)
        logged = 0
        applied = 0
        firstLogged = .max
        flushed = 0
        hasFailed = false
        unappliedBytes = 0
        isListening = false
        readsOut = 0
        unsettled = []
        abandoned = []
    }

    /// A call whose outcome nobody knows. It is in an entry of the log, or in the next one.
    /// History: it was thought to be over when the log of that moment was applied.
    func mayStillHappen(_ call: Int) {
        unsettled.append((call, cores[0].units.shard.hasUnproposed ? logged + 1 : logged))
    }

    /// Of a node that is down: its disk is lost, and it comes back as another store.
    func wipe(as store: StoreID) {
        invariant(!isUp, "a disk is taken from a node that is down")
        self.store = store
        replica = ReplicaID(on: store)
        membership = Membership()
        disk = SimDisk(replica: replica, bug: disk.bug)
        isNew = true
        entries = [:]
    }

    /// Whether nothing is under way anywhere in the node.
    var isIdle: Bool { work == nil }

    /// What is under way; nil if nothing is.
    var work: String? {
        guard isUp else { return nil }
        for core in cores {
            if !core.inbox.isEmpty { return "core \(core.index) has \(core.inbox.count) events" }
            if !core.units.gateway.isIdle { return "gateway \(core.index) has requests" }
            if !core.units.shard.isIdle { return "shard \(core.index) has requests or proposals" }
        }
        if !disk.isIdle { return "the disk writes" }
        if readsOut != 0 { return "\(readsOut) reads are at the disk" }
        // A node of several begins a life without a word from its log.
        guard isSolo, logged != applied else { return nil }
        return "logged up to entry \(logged), applied up to \(applied)"
    }
}
