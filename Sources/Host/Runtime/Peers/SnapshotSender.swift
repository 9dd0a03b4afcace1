/// Sends a snapshot to another store: executes the decisions of its `SnapshotSending` with a view
/// of the data, a reader thread and a separate stream.
///
/// It runs on the event loop of its hub. It keeps a view open, so it gives up if the other store
/// makes no progress.
internal import Base
internal import Failpoints
internal import Injection
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Peers
internal import Raft
internal import Replication
internal import RocksStorage
internal import Storage

final class SnapshotSender {
    let wanted: SnapshotRequest
    private let hub: PeerHub
    private let reader: SnapshotReader
    /// nil until the position of the view was read.
    private var identity: SnapshotIdentity?
    /// The estimated size, which the other store reserves.
    private(set) var byteCount: UInt64 = 0
    private var sending: SnapshotSending
    /// Whether it counts towards `Limits.snapshotsPipelined`.
    var isPipelined = false
    private var record: Bytes?
    private var timer: Scheduled<Void>?
    private let began: Instant
    private var isStopped = false

    init(_ wanted: SnapshotRequest, _ view: any EngineView, origin: UInt64, hub: PeerHub) {
        self.wanted = wanted
        self.hub = hub
        reader = SnapshotReader(
            wanted, view, origin: origin, hub.settings.snapshotThreads[wanted.group],
            hub.settings.failpoints)
        began = Clocks.monotonic()
        sending = SnapshotSending(origin: origin, at: began)
    }

    var store: StoreID { wanted.to.store }

    func start() {
        let bound = NIOLoopBound(self, eventLoop: hub.loop)
        reader.open(on: hub.loop, measure: hub.settings.measure).whenComplete { result in
            let sender = bound.value
            guard !sender.isStopped else { return }
            switch result {
            case .success(let (identity, byteCount)):
                sender.byteCount = byteCount
                sender.identity = identity
                sender.step(.deadlineReached)
            case .failure(let error):
                sender.complain(error)
                sender.hub.ended(sender, nil, began: sender.began)
            }
        }
    }

    /// Stops the transfer because it is not needed any more, or because another one replaces it.
    /// Later events of the stream are ignored, because the stream may belong to the new transfer.
    func stop() {
        isStopped = true
        step(.stopped)
    }

    func step(_ event: SnapshotSending.Event) {
        var effects: [SnapshotSending.Effect] = []
        let sentBefore = sending.sentBytes
        sending.step(event, at: Clocks.monotonic(), into: &effects)
        if sending.sentBytes > sentBefore { hub.report(wanted, sentBytes: sending.sentBytes) }
        for effect in effects { execute(effect) }
        schedule()
    }

    private func execute(_ effect: SnapshotSending.Effect) {
        switch effect {
        case .open: if !hub.openSnapshot(of: self) { step(.lost) }
        case .read(let number): read(number)
        case .send:
            if let record { hub.sendChunk(record, of: self) }
            record = nil
        case .close: hub.closeSnapshot(of: self)
        case .ended(let isThere): hub.ended(self, isThere ? identity : nil, began: began)
        }
    }

    private func read(_ number: UInt64) {
        let bound = NIOLoopBound(self, eventLoop: hub.loop)
        reader.read(number, on: hub.loop).whenComplete { result in
            let sender = bound.value
            guard !sender.isStopped else { return }
            switch result {
            case .success(let (chunk, isLast)):
                sender.record = chunk
                let goesAt = sender.hub.pace(chunk.count)
                sender.step(.read(number, goesAt: goesAt, byteCount: chunk.count, isLast: isLast))
            case .failure(let error):
                sender.complain(error)
                sender.step(.lost)
            }
        }
    }

    private func complain(_ error: any Error) {
        hub.logger.warning(
            "a snapshot cannot be read",
            metadata: ["event": "snapshot_unreadable", "reason": "\(error)"])
    }

    private func schedule() {
        timer?.cancel()
        timer = nil
        guard let next = sending.nextDeadline else { return }
        let bound = NIOLoopBound(self, eventLoop: hub.loop)
        timer = hub.loop.schedule(at: next) { bound.value.step(.deadlineReached) }
    }
}

/// Reads the chunks of a snapshot on a thread that may wait for the disk.
///
/// `@unchecked Sendable`: `source` is used only on that thread.
final class SnapshotReader: @unchecked Sendable {
    private let wanted: SnapshotRequest
    private let view: any EngineView
    private let origin: UInt64
    private var source: SnapshotSource?
    private let thread: NIOThreadPool
    private let failpoints: FailpointRegistry

    init(
        _ wanted: SnapshotRequest, _ view: any EngineView, origin: UInt64,
        _ thread: NIOThreadPool, _ failpoints: FailpointRegistry
    ) {
        self.wanted = wanted
        self.view = view
        self.origin = origin
        self.thread = thread
        self.failpoints = failpoints
    }

    /// Opens the snapshot and returns its identity and its size.
    func open(
        on loop: any EventLoop,
        measure: @escaping @Sendable (RegionDescriptor) throws(StorageError) -> UInt64
    ) -> EventLoopFuture<(SnapshotIdentity, UInt64)> {
        thread.runIfActive(eventLoop: loop) { [self] in
            let source = try SnapshotSource(
                of: wanted.group, from: view, origin: origin, leaderTerm: wanted.term)
            guard let source, source.snapshot.position.index >= wanted.atLeast else {
                throw StorageError.failed("the data does not yet contain entry \(wanted.atLeast)")
            }
            self.source = source
            return (source.snapshot, try measure(source.region))
        }
    }

    func read(_ number: UInt64, on loop: any EventLoop) -> EventLoopFuture<
        (record: Bytes, isLast: Bool)
    > {
        thread.runIfActive(eventLoop: loop) { [self] in
            try failpoints.check(.snapshotRead)
            guard let chunk = try source?.chunk(number) else {
                throw StorageError.failed("chunk \(number) does not exist")
            }
            return (.record(chunk.encoded), chunk.isLast)
        }
    }
}
