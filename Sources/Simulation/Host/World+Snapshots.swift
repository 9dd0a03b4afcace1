/// Transfers snapshots with the production sender and receiver over a lossy network.
///
/// A lost chunk or reply breaks the stream, which both ends detect at once.
internal import Base
internal import Node
internal import Peers
internal import Raft
internal import Replication
internal import Storage

struct SnapshotTransfer: Sendable {
    /// The message in flight.
    enum UnderWay: Sendable {
        case greeting
        case chunk(SnapshotChunk)
    }

    var link: Link
    /// The incarnation of the sender.
    var from: Int
    var wanted: SimCore.SnapshotWanted
    var source: SnapshotSource
    var sending: SnapshotSending
    var pace = SnapshotPace()
    var chunk: SnapshotChunk?
    var underWay: UnderWay?
}

extension World {
    private static let chunkBytes = 100

    func beginTransfer(_ wanted: SimCore.SnapshotWanted, _ node: SimNode) {
        guard let target = self.node(of: wanted.to.store) else {
            let lost = Event.snapshotEnded(wanted.group, to: wanted.to, at: nil)
            events.schedule(.arrives(node.place(0), .shard, lost), after: 100_000_000)
            return
        }
        do throws(StorageError) {
            let view = node.disk.rules.consistentView(of: node.disk.engine)
            transferCount += 1
            let origin = UInt64(transferCount)
            let source = try SnapshotSource(
                of: wanted.group, from: view, origin: origin, leaderTerm: wanted.term,
                chunkBytes: Self.chunkBytes)
            guard let source, source.snapshot.position.index >= wanted.atLeast else {
                violate(.durability, "node \(node.id) has compacted entries that its data lacks")
                return
            }
            transfers[transferCount] = SnapshotTransfer(
                link: Link(from: node.id, to: target), from: node.incarnation, wanted: wanted,
                source: source, sending: SnapshotSending(origin: origin, at: events.now))
            events.schedule(.transfers(transferCount), after: network.delay(&networkStream))
        } catch {
            violate(.durability, "node \(node.id) cannot make a snapshot: \(error)")
        }
    }

    /// Cancels the transfers of a node that has stopped leading.
    func stopTransfers(of group: GroupID, from node: SimNode) {
        transfers = transfers.filter {
            $0.value.link.from != node.id || $0.value.wanted.group != group
        }
    }

    func goesOn(_ number: Int) {
        guard var transfer = transfers[number] else { return }
        let sender = nodes[transfer.link.from]
        guard sender.isUp, sender.incarnation == transfer.from else {
            transfers[number] = nil
            return
        }
        let event: SnapshotSending.Event
        switch transfer.underWay {
        case nil: event = .deadlineReached
        case .greeting: event = reaches(transfer) ? .welcomed : .lost
        case .chunk(let chunk): event = hand(chunk, transfer).map { .answered($0) } ?? .lost
        }
        transfer.underWay = nil
        let end = step(&transfer, event)
        transfers[number] = transfer
        if let isThere = end { return ended(number, isThere: isThere) }
        if transfer.underWay != nil {
            events.schedule(.transfers(number), after: network.delay(&networkStream))
        } else if let next = transfer.sending.nextDeadline {
            events.schedule(.transfers(number), after: next.since(events.now).wholeNanoseconds)
        }
    }

    /// Returns whether the transfer succeeded; nil while it continues.
    private func step(
        _ transfer: inout SnapshotTransfer, _ event: SnapshotSending.Event
    ) -> Bool? {
        var pending = [event]
        var end: Bool?
        while !pending.isEmpty {
            var effects: [SnapshotSending.Effect] = []
            transfer.sending.step(pending.removeFirst(), at: events.now, into: &effects)
            for effect in effects {
                switch effect {
                case .open: transfer.underWay = .greeting
                case .read(let wanted): pending.append(read(wanted, &transfer))
                case .send: transfer.underWay = transfer.chunk.map { .chunk($0) }
                case .close: transfer.underWay = nil
                case .ended(let isThere): end = isThere
                }
            }
        }
        return end
    }

    private func read(
        _ wanted: UInt64, _ transfer: inout SnapshotTransfer
    ) -> SnapshotSending.Event {
        do throws(StorageError) {
            guard let chunk = try transfer.source.chunk(wanted) else { return .lost }
            transfer.chunk = chunk
            let goesAt = transfer.pace.take(chunk.content.count, at: events.now)
            return .read(wanted, goesAt: goesAt)
        } catch {
            violate(.durability, "a snapshot cannot be read: \(error)")
            return .lost
        }
    }

    private func reaches(_ transfer: SnapshotTransfer) -> Bool {
        let receiver = nodes[transfer.link.to]
        return network.passes(transfer.link) && !network.isLost(&networkStream) && receiver.isUp
            && receiver.replica == transfer.wanted.to
            && passes(transfer.wanted.group, transfer.link)
    }

    /// Delivers a chunk and returns the reply; nil if either is lost.
    private func hand(
        _ chunk: SnapshotChunk, _ transfer: SnapshotTransfer
    ) -> SnapshotAnswer? {
        guard reaches(transfer) else { return nil }
        do throws(DecodeError) {
            let chunk = try SnapshotChunk(decoding: chunk.encoded)
            let answer = try nodes[transfer.link.to].disk.take(chunk, at: events.now)
            return network.isLost(&networkStream) ? nil : answer
        } catch {
            violate(.durability, "a snapshot's chunk cannot be read: \(error)")
            return nil
        }
    }

    private func ended(_ number: Int, isThere: Bool) {
        guard let transfer = transfers.removeValue(forKey: number) else { return }
        let identity = transfer.source.snapshot
        if isThere { announce(transfer, of: identity) }
        let node = nodes[transfer.link.from]
        arrives(
            node.place(0), .shard,
            .snapshotEnded(
                transfer.wanted.group, to: transfer.wanted.to,
                at: isThere ? identity.position.index : nil))
    }

    /// Delivers the Raft snapshot message, if the receiver still has the complete snapshot.
    private func announce(_ transfer: SnapshotTransfer, of identity: SnapshotIdentity) {
        let (sender, receiver) = (nodes[transfer.link.from], nodes[transfer.link.to])
        guard reaches(transfer) else { return }
        let effects = receiver.disk.stepIncoming(
            .told(identity), of: transfer.wanted.group, at: events.now)
        guard case .tell(let summary)? = effects.first else { return }
        let message = RaftMessage(
            from: sender.replica, to: receiver.replica, term: transfer.wanted.term,
            body: .snapshot(identity, transfer.wanted.beat))
        let shard = UnitAddress(core: 0, unit: .shard)
        var peer = PeerMessage(group: transfer.wanted.group, message: message)
        peer.summary = summary
        let envelope = Envelope(from: shard, to: shard, body: .raft(peer))
        arrives(receiver.place(0), .shard, .received(envelope))
    }
}
