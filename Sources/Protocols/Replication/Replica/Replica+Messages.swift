/// The messages of a replica. Outgoing entries get their records, and messages that depend on a log
/// write wait until it is on disk.
internal import Base
internal import DequeModule
internal import Raft
internal import Storage

extension Replica {
    /// Ignores a message for another group or replica.
    mutating func receive(
        _ message: PeerMessage, at now: Instant, into effects: inout [ReplicaEffect]
    ) {
        guard message.group == group, message.message.to == raft.id else { return }
        if case .snapshot(_, let beat) = message.message.body {
            commitSplits(before: message, beat, at: now, into: &effects)
        }
        raft.step(.received(message.message), at: now, into: &raftEffects)
        switch message.message.body {
        case .append(let append): keep(message.entries, append)
        case .snapshot: adoptSnapshot(of: message.region)
        default: break
        }
    }

    /// The core has replaced its log by a snapshot.
    mutating func adoptSnapshot(of region: RegionDescriptor) {
        let base = raft.trail.base
        guard base.index > handedOver else { return }
        self.region = region
        items.removeAll()
        itemBytes = 0
        firstItem = base.index + 1
        handedOver = base.index
        snapshotsUnderWay.append((base, nil))
    }

    /// The installed snapshot is now the data of this replica.
    mutating func finishVersionRead(
        through token: DurabilityToken, into effects: inout [ReplicaEffect]
    ) {
        var inPlace: LogIndex?
        while let (position, write) = snapshotsUnderWay.first, let write, write <= token {
            inPlace = position.index
            snapshotsUnderWay.removeFirst()
        }
        guard let inPlace else { return }
        hasStagedFact = true
        settle(through: inPlace, into: &effects)
    }

    mutating func send(
        _ message: RaftMessage, after token: DurabilityToken?, into effects: inout [ReplicaEffect]
    ) {
        var records: [Bytes]? = []
        if case .append(let append) = message.body, !append.entries.isEmpty {
            records = self.records(
                from: append.previous.index + 1, count: append.entries.count)
        }
        guard let records else {
            invariant(token == nil, "a leader's appends wait for no write of its own")
            effects.append(.sendFromLog(message))
            return
        }
        let peer = PeerMessage(group: group, message: message, entries: records)
        guard let token else {
            effects.append(.send(peer))
            return
        }
        // If the disk does not respond, further messages are dropped to limit the memory. The core
        // sends them again if they are needed.
        guard held.count < Limits.messagesHeldForLog else { return }
        held.append((token, peer))
    }

    mutating func release(
        through token: DurabilityToken, into effects: inout [ReplicaEffect]
    ) {
        while !held.isEmpty, held[0].after <= token {
            effects.append(.send(held.removeFirst().message))
        }
    }
}
