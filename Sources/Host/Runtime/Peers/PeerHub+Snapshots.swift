/// Snapshots in both directions. Each outgoing one has a stream of its own (`PeerClient`).
internal import Base
internal import Failpoints
internal import HTTP
internal import Injection
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Peers
internal import Placement
internal import Raft
internal import Replication
internal import Storage
internal import Telemetry

extension PeerHub {
    // MARK: Outgoing

    /// Queues a snapshot. It replaces an earlier one of the same region for the same store.
    func sendSnapshot(_ wanted: SnapshotRequest) {
        loop.assertInEventLoop()
        guard settings.failpoints.reached(.snapshotWanted) == nil else {
            return report(wanted, nil)
        }
        let store = wanted.to.store
        if let sender = senders[store], sender.wanted.group == wanted.group {
            sender.stop()
            senders[store] = nil
        }
        snapshotQueue.add(wanted)
        startNextSnapshot(to: store)
    }

    /// Takes the view only now, because RocksDB keeps all overwritten data while a view exists.
    private func startNextSnapshot(to store: StoreID) {
        guard senders[store] == nil, let wanted = snapshotQueue.takeNext(for: store) else { return }
        let sender = SnapshotSender(wanted, settings.openView(), origin: drawOrigin(), hub: self)
        senders[store] = sender
        sender.start()
    }

    /// Stops the transfers of a region that this store no longer leads; the new leader sends its
    /// own snapshots.
    func stopSnapshots(of group: GroupID) {
        loop.assertInEventLoop()
        snapshotQueue.removeAll(of: group)
        for (store, sender) in senders where sender.wanted.group == group {
            sender.stop()
            senders[store] = nil
            logger.notice(
                "a snapshot is no longer needed",
                metadata: ["event": "snapshot_stopped", "store": "\(store)", "region": "\(group)"])
            startNextSnapshot(to: store)
        }
    }

    func ended(_ sender: SnapshotSender, _ identity: SnapshotIdentity?, began: Instant) {
        let wanted = sender.wanted
        guard senders[wanted.to.store] === sender else { return }
        // A transfer that cannot read its chunks ends with its stream open.
        if identity == nil { closeSnapshot(of: sender) }
        senders[wanted.to.store] = nil
        if let identity {
            counters.snapshotsSent += 1
            counters.snapshotDuration.observe(from: began, to: Clocks.monotonic())
            tell(wanted, of: identity)
        } else {
            counters.snapshotsFailed += 1
        }
        report(wanted, identity?.position.index)
        logger.notice(
            "a snapshot \(identity == nil ? "could not be sent" : "was sent")",
            metadata: [
                "event": identity == nil ? "snapshot_failed" : "snapshot_sent",
                "store": "\(wanted.to.store)", "region": "\(wanted.group)",
            ])
        startNextSnapshot(to: wanted.to.store)
    }

    /// Announces the snapshot, which is on the disk of the other store, to its replica.
    private func tell(_ wanted: SnapshotRequest, of identity: SnapshotIdentity) {
        // A leader's data begins with a membership that contains it, unless its generation is 0.
        let own = settings.identity.store
        let message = RaftMessage(
            from: identity.membership.member(on: own) ?? ReplicaID(on: own), to: wanted.to,
            term: wanted.term, body: .snapshot(identity, wanted.beat))
        let from = UnitAddress(core: 0, unit: .shard)
        let to = UnitAddress(core: 0, unit: .shard, store: wanted.to.store)
        let body = Envelope.Body.raft(PeerMessage(group: wanted.group, message: message))
        connect(for: [Envelope(from: from, to: to, body: body)])
    }

    private func report(_ wanted: SnapshotRequest, _ index: LogIndex?) {
        let event = ShardEvent.snapshotEnded(wanted.group, to: wanted.to, at: index)
        // An immediate retry would fail again.
        let rest = index == nil ? Limits.snapshotPause : .zero
        loop.scheduleTask(in: TimeAmount(rest)) { [switchboard] in
            switchboard.post(0, [.shard(event)])
        }
    }

    func report(_ wanted: SnapshotRequest, sentBytes: UInt64) {
        let progress = CopyProgress(of: wanted.group, to: wanted.to.store, sentBytes: sentBytes)
        switchboard.post(0, [.shard(.placement(.copied(progress)))])
    }

    /// The client of a sender. There is one snapshot stream per store, which belongs to the current
    /// sender.
    private func client(of sender: SnapshotSender) -> PeerClient? {
        senders[sender.store] === sender ? client(for: sender.store) : nil
    }

    func openSnapshot(of sender: SnapshotSender) -> Bool {
        guard let client = client(of: sender), client.isOpen else { return false }
        return client.openSnapshot()
    }

    func sendChunk(_ record: Bytes, of sender: SnapshotSender) {
        guard let client = client(of: sender) else { return }
        totals.count(sent: record.count)
        counters.snapshotBytesSent += UInt64(record.count)
        client.sendChunk(record)
    }

    func closeSnapshot(of sender: SnapshotSender) { client(of: sender)?.closeSnapshot() }

    func snapshot(to store: StoreID, _ event: SnapshotSending.Event) {
        if case .answered(let answer) = event, answer.lacksSpace,
            let group = senders[store]?.wanted.group
        {
            switchboard.post(0, [.shard(.placement(.snapshotTooLarge(group)))])
        }
        guard let sender = senders[store] else { return }
        guard case .welcomed(let granted) = event else { return sender.step(event) }
        let others = senders.count { $0.key != store && $0.value.isPipelined }
        let window =
            others < Limits.snapshotsPipelined ? min(granted, Limits.snapshotChunksInFlight) : 1
        sender.isPipelined = window > 1
        sender.step(.welcomed(window: window))
    }

    // MARK: Incoming

    /// Takes one chunk. The chunks of a stream are stored and answered one after the other.
    func take(
        chunk record: Bytes, _ stream: inout InboundStream, _ name: PeerTable.StreamID
    ) -> PeerFault? {
        guard stream.chunks.count < stream.chunkWindow,
            stream.chunks.reduce(0, { $0 + $1.count }) < Limits.snapshotBytesInFlight
        else { return .malformed("more chunks of a snapshot than its window allows") }
        stream.chunks.append(record)
        if stream.chunks.count == 1 { takeFirstChunk(of: stream, name) }
        return nil
    }

    private func takeFirstChunk(of stream: InboundStream, _ name: PeerTable.StreamID) {
        guard let record = stream.chunks.first else { return }
        let size = stream.hello?.snapshotBytes ?? 0
        // While every store has every region, an overlap ends by itself when the parent has caught
        // up, and the snapshot may arrive meanwhile.
        guard !stream.isAdmitted, addresses.cluster.state != nil else {
            return store(record, name, size)
        }
        let hub = NIOLoopBound(self, eventLoop: loop)
        settings.snapshotThreads[chunk: record].runIfActive(eventLoop: loop) {
            SnapshotReceiver.region(beginningWith: record)
        }.whenSuccess { first in
            guard let (region, origin) = first, let reason = hub.value.objection(to: region) else {
                hub.value.inbound[name]?.isAdmitted = first != nil
                return hub.value.store(record, name, size)
            }
            hub.value.taken(name, SnapshotAnswer(origin: origin, refusal: reason))
        }
    }

    /// Why a snapshot is not worth its transfer. The shard decides again when it is complete.
    private func objection(to region: RegionDescriptor) -> String? {
        guard let core = switchboard.all.first, !core.inspect({ $0.admits(snapshotOf: region) })
        else { return nil }
        return "store \(settings.identity.store) still has other data in the range of region "
            + "\(region.route.region); the leader tries again"
    }

    private func store(_ record: Bytes, _ name: PeerTable.StreamID, _ size: UInt64) {
        let hub = NIOLoopBound(self, eventLoop: loop)
        settings.snapshotThreads[chunk: record].runIfActive(eventLoop: loop) {
            [receiver = settings.receiver] in
            receiver.take(record, ofSnapshotWith: size)
        }.whenSuccess { hub.value.taken(name, $0) }
    }

    private func taken(_ name: PeerTable.StreamID, _ said: SnapshotAnswer?) {
        scheduleSnapshotExpiry()
        guard let place = inbound[name]?.place else { return }
        inbound[name]?.chunks.removeFirst()
        guard let said else {
            return cut(name, "The snapshot cannot be stored here now. The log contains the reason.")
        }
        answer(.record(said.encoded), by: place)
        if let stream = inbound[name] { takeFirstChunk(of: stream, name) }
    }

    /// Schedules the deletion of snapshots whose leader has stopped sending.
    private func scheduleSnapshotExpiry() {
        guard snapshotExpiry == nil, let next = settings.receiver.nextDeadline else { return }
        let hub = NIOLoopBound(self, eventLoop: loop)
        snapshotExpiry = loop.schedule(at: next, delayMin: Self.snapshotExpiryDelayMin) {
            hub.value.snapshotExpiry = nil
            hub.value.settings.receiver.expire()
            hub.value.scheduleSnapshotExpiry()
        }
    }

    /// Minimum delay. A snapshot that is being written is checked again afterwards.
    private static let snapshotExpiryDelayMin: TimeAmount = .seconds(1)
}
