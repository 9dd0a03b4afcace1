// A host of one replica for tests, with its log and its data in memory: it carries out what the
// replica wants when it is told to.
import Base
import Raft
import Replication
import Storage
import Testing

/// The host of one replica: a log, data, and pending effects.
struct ReplicaHost {
    let id: ReplicaID
    let members: [ReplicaID]
    var replica: Replica
    var now = Instant.origin + .seconds(1)
    /// On disk.
    var hardState = HardState.initial
    var log: [Bytes] = []
    var data: [Bytes: Bytes] = [:]
    var dataApplied: LogIndex = 0

    var appends: [LogAppend] = []
    var applies: [LogApply] = []
    var sent: [PeerMessage] = []
    var bases: [GroupBase] = []
    var settled: [(ProposalID, ProposalFate)] = []
    /// Who was to get a snapshot, and from where on.
    var lagging: [(ReplicaID, LogIndex)] = []
    var discarded: [LogPosition] = []
    /// None, unless the log was damaged on purpose.
    var failures: [StorageError]?

    init(_ id: UInt64, of members: [UInt64], in group: GroupID = .first) {
        self.id = ReplicaID(id)
        self.members = members.map { ReplicaID($0) }
        replica = Self.started(self.id, self.members, .initial, [], applied: 0, in: group, at: now)
    }

    private static func started(
        _ id: ReplicaID, _ members: [ReplicaID], _ hardState: HardState, _ log: [Bytes],
        applied: LogIndex, in group: GroupID, at now: Instant
    ) -> Replica {
        let entries = log.map { record in
            guard let entry = try? EntryRecord.decode(record).entry else {
                fatalError("what a replica has written can be read")
            }
            return entry
        }
        let recovered = RecoveredState(
            hardState: hardState,
            snapshot: SnapshotIdentity(position: .start, membership: Membership(voters: members)),
            entries: entries, applied: applied)
        return Replica(
            group: group, id: id, settings: RaftSettings(), recovered: recovered,
            records: Array(log.dropFirst(Int(applied))),
            logBytesKept: LogBytesKept(byLeader: 1_000, byFollower: 0),
            generator: SeededGenerator(seed: id.number), at: now)
    }

    mutating func handle(_ event: ReplicaEvent) {
        var effects: [ReplicaEffect] = []
        let cached = replica.step(event, at: now, into: &effects)
        let fresh = replica.freshStatus()
        #expect(cached == fresh)
        for effect in effects {
            switch effect {
            case .append(let append): appends.append(append)
            case .apply(let apply): applies.append(apply)
            case .send(let message): sent.append(message)
            case .sendFromLog(let message):
                guard case .append(let append) = message.body else { continue }
                let first = Int(append.previous.index)
                let records = Array(log[first..<first + append.entries.count])
                sent.append(PeerMessage(group: replica.group, message: message, entries: records))
            case .compact(let base): bases.append(base)
            case .sendSnapshot(let follower, _, _, let index): lagging.append((follower, index))
            case .discardSnapshot(let position): discarded.append(position)
            case .readReady, .readRefused, .transferFailed, .outdone, .split: break
            case .settled(let id, let fate): settled.append((id, fate))
            case .roleChanged: break
            case .failed(let error):
                if failures == nil { Issue.record("\(error)") }
                failures?.append(error)
            }
        }
    }

    /// The log reaches the disk.
    mutating func sync() {
        let batch = appends
        appends = []
        for append in batch {
            hardState = append.write.hardState ?? hardState
            log.removeLast(log.count - Int(append.write.firstIndex - 1))
            log += append.records
        }
        for append in batch { handle(.persisted(append.write.token)) }
    }

    /// The data takes what is committed.
    mutating func apply() {
        let batch = applies
        applies = []
        for apply in batch {
            for operation in apply.batch.operations where operation.family == .raw {
                let key = Bytes(apply.batch.arena[operation.key])
                data[key] =
                    operation.kind == .put ? Bytes(apply.batch.arena[operation.value]) : nil
            }
            dataApplied = apply.through
            handle(.applied(through: apply.through))
        }
    }

    mutating func settle() {
        for _ in 0..<20 {
            handle(.turnEnded)
            sync()
            apply()
        }
    }

    /// Power loss: what was under way is gone, and of the data what was not flushed.
    mutating func restart(keepingData: Bool) {
        if !keepingData {
            data = [:]
            dataApplied = 0
        }
        appends = []
        applies = []
        sent = []
        replica = Self.started(
            id, members, hardState, log, applied: dataApplied, in: replica.group, at: now)
    }

    /// Lets those in `reach` talk until they are silent.
    static func talk(_ hosts: inout [ReplicaHost], _ reach: Set<UInt64>) {
        for _ in 0..<50 {
            for index in hosts.indices { hosts[index].settle() }
            var messages: [PeerMessage] = []
            for index in hosts.indices {
                messages += hosts[index].sent
                hosts[index].sent = []
            }
            for message in messages {
                let (from, to) = (message.message.from.number, message.message.to.number)
                guard reach.contains(from), reach.contains(to) else { continue }
                hosts[Int(to) - 1].handle(.received(message))
            }
        }
    }

    mutating func wait() {
        now = replica.nextDeadline ?? now
        handle(.deadlineReached)
    }

    static func put(_ key: String, _ value: String) -> WriteBatch {
        var batch = WriteBatch()
        batch.put(.raw, Key(utf8: key), Bytes(value.utf8))
        return batch
    }

    func value(_ key: String) -> String? {
        data[Bytes(key.utf8)].map { String(decoding: $0, as: UTF8.self) }
    }
}
