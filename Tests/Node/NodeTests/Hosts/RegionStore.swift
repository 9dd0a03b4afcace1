// One store with any number of regions: its shards, and a log and data in memory that can crash.
import Base
import Commands
import DequeModule
import Node
import Raft
import Replication
import Storage
import Testing

final class RegionStore {
    static let address = UnitAddress(core: 0, unit: .shard)

    let id: StoreID
    let log = MemoryLog()
    let engine = MemoryEngine()
    private(set) var shards: [Shard] = []
    private let settings: ShardSettings

    /// The events for core 0, which receives everything from the host and from other stores.
    var inbox: [Event] = []
    /// The events that concern one core only, by core.
    private var coreInboxes: [[Event]] = []
    /// The cores that take no turns.
    var pausedCores: Set<Int> = []
    var sent: [PeerMessage] = []
    /// The snapshots that the shard wants to send, each as its `snapshot` message and contents.
    var outgoing: [(message: PeerMessage, batch: WriteBatch)] = []
    var staged: [GroupID: [LogPosition: WriteBatch]] = [:]
    var holdsApplies = false
    var holdsReads = false
    /// The groups whose log writes do not finish.
    var heldLogs: Set<GroupID> = []
    private var appends: [LogAppend] = []
    private var applies: [LogApply] = []
    private var reads: [(core: Int, effect: ShardEffect)] = []
    private var lastNumber: UInt64 = 0

    private(set) var results: [GroupChangeID: GroupChangeResult] = [:]
    private(set) var replies: [UInt64: RegionReply] = [:]
    private(set) var installed: [GroupID] = []
    private(set) var discarded: [GroupID] = []
    private(set) var notices: [GroupID: RegionNotice] = [:]
    private(set) var hasCaughtUp = false
    var toGateway: [Envelope] = []

    init(_ id: StoreID, voters: [ReplicaID], settings: ShardSettings, at now: Now) throws {
        self.id = id
        self.settings = settings
        try RecoveredReplica.begin(
            .first, log, replica: ReplicaID(on: id), membership: Membership(voters: voters))
        try restart(at: now)
    }

    /// Loses everything that is not flushed, and starts again.
    func restart(at now: Now) throws {
        engine.crash()
        (inbox, sent, outgoing, appends, applies, reads) = ([], [], [], [], [], [])
        (holdsApplies, heldLogs, notices, hasCaughtUp) = (false, [], [:], false)
        var generator = SeededGenerator(seed: now.instant.nanoseconds + UInt64(id.number))
        let replicas = try RecoveredReplica.all(log: log, data: engine).map {
            $0.start(
                RaftSettings(), logBytesKept: LogBytesKept(byLeader: 0, byFollower: 0),
                generator: generator.split(), at: now.instant)
        }
        shards = (0..<settings.cores).map {
            Shard(
                address: UnitAddress(core: $0, unit: .shard), engine: engine, replica: replicas[0],
                others: Array(replicas.dropFirst()), settings: settings)
        }
        coreInboxes = shards.map { _ in [] }
        var levels = ClusterLevel()
        for number in UInt32(1)...5 { levels[StoreID(number)] = .current }
        inbox.append(.shard(.levels(levels)))
    }

    var shard: Shard { shards[0] }

    /// The regions with data of all cores, in key order.
    var statuses: [GroupStatus] {
        shard.regions().map(\.route.region).compactMap { shards[core(of: $0)].status(of: $0) }
    }

    var nextDeadline: Instant? {
        shards.indices.filter { !pausedCores.contains($0) }.compactMap { shards[$0].nextDeadline }
            .min()
    }

    func core(of group: GroupID) -> Int { group.core(of: settings.cores) }

    /// Makes the data durable, which lets the replicas compact their logs.
    func flush() {
        engine.flush()
        inbox += statuses.map { .shard(.flushed($0.group, through: $0.applied)) }
    }

    /// The first raw key of each region.
    var starts: [String] {
        statuses.map { String(decoding: $0.region.rawRange.start.bytes, as: UTF8.self) }
    }

    var leaderCount: Int { statuses.count { $0.role == .leader } }

    func status(at key: String) -> GroupStatus? {
        statuses.first { $0.region.rawRange.contains(Key(utf8: key)) }
    }

    @discardableResult
    func ask(_ change: GroupChange, of group: GroupID = .first) -> GroupChangeID {
        lastNumber += 1
        inbox.append(.shard(.change(group, GroupChangeID(lastNumber), change, nil)))
        return GroupChangeID(lastNumber)
    }

    func send(_ command: Command, by route: RegionRoute, _ rule: ReadRule? = nil) -> UInt64 {
        lastNumber += 1
        let request = RegionRequest(
            number: lastNumber, deadline: .distantFuture, commands: [command], rule: rule,
            route: route)
        let gateway = UnitAddress(core: 0, unit: .gateway)
        inbox.append(.received(Envelope(from: gateway, to: Self.address, body: .request(request))))
        return lastNumber
    }

    func outcome(_ number: UInt64) -> Outcome? { replies[number]?.outcomes.first }

    func receive(_ message: PeerMessage) {
        let from = UnitAddress(core: 0, unit: .shard, store: message.message.from.store)
        inbox.append(.received(Envelope(from: from, to: Self.address, body: .raft(message))))
    }

    /// A snapshot of the current data, with the batch that installs it.
    func snapshot(
        of group: GroupID, to receiver: ReplicaID, term: Term, beat: Beat
    ) throws -> (message: PeerMessage, batch: WriteBatch) {
        var source = try #require(
            try SnapshotSource(of: group, from: engine.view(), origin: 1, leaderTerm: term))
        var arrival = SnapshotArrival(of: group, source.snapshot, origin: 1)
        var batch = WriteBatch()
        for range in source.region.dataRanges { batch.deleteRange(.raw, range) }
        while let chunk = try source.chunk(arrival.wanted), let puts = try arrival.take(chunk) {
            batch.append(puts)
        }
        batch.append(arrival.record.metadata)
        let raft = RaftMessage(
            from: ReplicaID(on: id), to: receiver, term: term,
            body: .snapshot(source.snapshot, beat))
        var message = PeerMessage(group: group, message: raft)
        message.summary = arrival.summary
        return (message, batch)
    }

    /// Lets the disk finish its work, then runs one turn of each core; false if there was no event.
    func turn(at now: Now) throws -> Bool {
        try runDisk()
        (inbox, coreInboxes[0]) = ([], inbox + coreInboxes[0])
        var isBusy = false
        for core in shards.indices where !pausedCores.contains(core) {
            var events = coreInboxes[core]
            coreInboxes[core] = []
            if let due = shards[core].nextDeadline, due <= now.instant {
                events.append(.shard(.deadlineReached))
            }
            guard !events.isEmpty else { continue }
            isBusy = true
            var effects: ShardEffects = []
            for event in events + [.shard(.turnEnded)] {
                shards[core].take(event, at: now, into: &effects)
            }
            for effect in effects { try execute(effect, of: core) }
        }
        return isBusy
    }

    func post(_ event: ShardEvent, to core: Int) { post(.shard(event), to: core) }
    func post(_ event: Event, to core: Int) { coreInboxes[core].append(event) }

    private func runDisk() throws {
        while !holdsApplies, !applies.isEmpty {
            let apply = applies.removeFirst()
            try engine.write(apply.batch, sync: false)
            post(.applied(apply.group, through: apply.through), to: core(of: apply.group))
        }
        for append in appends where !heldLogs.contains(append.group) {
            if let snapshot = append.write.snapshot {
                try engine.write(#require(staged[append.group]?[snapshot.position]), sync: true)
                installed.append(append.group)
            }
            var batch = LogBatch()
            batch.add(append)
            try log.write(batch)
            post(.logged(append.group, append.write.token), to: core(of: append.group))
        }
        appends.removeAll { !heldLogs.contains($0.group) }
        while !holdsReads,
            case (let core, .read(let token, let read, let view, let time, _))? = reads.popLast()
        {
            let found = try #require(try read.run(on: engine, view, at: time, tier: .disk))
            post(.readFinished(token, .success(found)), to: core)
        }
    }

    private func execute(_ effect: ShardEffect, of core: Int) throws {
        switch effect {
        case .append(let append): appends.append(append)
        case .apply(let apply): applies.append(apply)
        case .read: reads.append((core, effect))
        case .compact(let group, let base):
            var batch = LogBatch()
            batch.setBase(base, of: group)
            try log.write(batch)
        case .changed(let id, let result): #expect(results.updateValue(result, forKey: id) == nil)
        case .damaged(let error): throw error
        case .discardSnapshot(let group, _): discarded.append(group)
        case .sendSnapshot(let group, let receiver, let term, let beat, _):
            outgoing.append(try snapshot(of: group, to: receiver, term: term, beat: beat))
        case .sendFromLog(let group, let message):
            guard case .append(let append) = message.body,
                let records = try log.records(of: group, for: append)
            else { return }
            sent.append(PeerMessage(group: group, message: message, entries: records))
        case .send(let envelope) where envelope.to.unit == .shard && envelope.to.store == nil:
            post(.received(envelope), to: envelope.to.core)
        case .send(let envelope) where envelope.members.count > 1:
            for member in envelope.members { try execute(.send(member), of: core) }
        case .send(let envelope):
            if envelope.to.unit == .gateway { toGateway.append(envelope) }
            switch envelope.body {
            case .raft(let message): sent.append(try PeerMessage(decoding: message.encoded))
            case .reply(let reply): replies[reply.number] = reply
            case .toGateway(.region(let notice)): notices[notice.descriptor.route.region] = notice
            case .toGateway(.caughtUp): hasCaughtUp = true
            default: break
            }
        default: break
        }
    }
}
