/// Sends the envelopes of one core to other stores. Entries for slow followers may no longer be in
/// memory. A separate thread reads them from the log, because it may have to wait for the disk.
/// If reading fails, the message is lost, and the leader repeats it or sends a snapshot.
///
/// The appends of a region keep their order, so those from memory wait for those that are being
/// read. History: (1) the former arrived first and were refused, (2) all of them were sent again
/// for each entry that was read from the disk: 300 MB for 70 MB that a follower lacked.
internal import Base
internal import Failpoints
internal import Injection
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Raft
internal import Replication
internal import RocksStorage
internal import Storage

/// `@unchecked Sendable`: all variables are used only on the event loop of `port`.
final class PeerOutbox: @unchecked Sendable {
    private struct Follower: Hashable {
        var group: GroupID
        var store: StoreID
    }

    private let log: any RaftLogStore
    /// One thread, so that the order is kept.
    private let thread: NIOThreadPool
    private let port: PeerPort
    /// The number of appends on the thread, by follower.
    private var underWay: [Follower: Int] = [:]

    init(log: any RaftLogStore, thread: NIOThreadPool, port: PeerPort) {
        self.log = log
        self.thread = thread
        self.port = port
    }

    func send(_ group: GroupID, _ message: RaftMessage) {
        let follower = Follower(group: group, store: message.to.store)
        pass(to: follower) { [self] () throws(StorageError) in
            guard case .append(let append) = message.body,
                let records = try records(of: group, append)
            else { return nil }
            let peer = PeerMessage(group: group, message: message, entries: records)
            let from = UnitAddress(core: 0, unit: .shard)
            let to = UnitAddress(core: 0, unit: .shard, store: message.to.store)
            return Envelope(from: from, to: to, body: .raft(peer))
        }
    }

    /// Sends envelopes that need no entries from the log.
    func send(_ envelopes: [Envelope]) {
        guard !underWay.isEmpty else { return port.send(envelopes) }
        var free: [Envelope] = []
        for envelope in envelopes {
            if case .raft(let message) = envelope.body, case .append = message.message.body,
                let store = envelope.to.store,
                underWay[Follower(group: message.group, store: store)] != nil
            {
                pass(to: Follower(group: message.group, store: store)) { envelope }
            } else {
                free.append(envelope)
            }
        }
        port.send(free)
    }

    private func pass(
        to follower: Follower, _ make: @escaping @Sendable () throws(StorageError) -> Envelope?
    ) {
        port.loop.assertInEventLoop()
        underWay[follower, default: 0] += 1
        thread.submit { [self] state in
            let made = Result { () throws(StorageError) in state == .active ? try make() : nil }
            port.later { [self] port in
                let left = underWay[follower, default: 1] - 1
                underWay[follower] = left > 0 ? left : nil
                switch made {
                case .success(let envelope?): port.send([envelope])
                case .success(nil): break
                case .failure(let error): port.hub.onLoop { $0.lost(to: follower.store, error) }
                }
            }
        }
    }

    /// Returns nil if the log no longer has these entries.
    private func records(
        of group: GroupID, _ append: Append
    ) throws(StorageError) -> [Bytes]? {
        try port.hub.settings.failpoints.check(.logRead)
        return try log.records(of: group, for: append)
    }
}

extension PeerHub {
    /// Logs the first read error, because the follower cannot catch up and no other message
    /// explains it.
    fileprivate func lost(to store: StoreID, _ error: StorageError) {
        counters.messagesLost[.unreadable, default: 0] += 1
        guard counters.messagesLost[.unreadable] == 1 else { return }
        logger.error(
            "entries that another store lacks cannot be read from the log",
            metadata: ["event": "log_unreadable", "store": "\(store)", "error": "\(error)"])
    }
}
