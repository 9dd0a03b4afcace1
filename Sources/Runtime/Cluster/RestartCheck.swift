/// Examines what the next start of this store needs: its data directory and its certificates.
///
/// History: (1) a renewal writes a wrong key, and the nodes keep the old one, (2) the cluster is
/// called healthy for weeks, (3) a rolling restart stops a node that cannot start.
internal import Base
internal import HTTP
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Placement
internal import RocksStorage
internal import Storage

/// `@unchecked Sendable`: all variables are used only on the event loop of `peers`.
final class RestartCheck: @unchecked Sendable {
    typealias Caller = @Sendable () -> Void

    private let store: Store
    private let tls: TLSAcceptor?
    private let peers: PeerHub
    private let thread: NIOThreadPool
    /// The result of the last examination.
    private(set) var problem: RestartProblem?
    /// Those that wait for the next examination; nil while none runs.
    private var waiting: [Caller]?

    init(_ store: Store, tls: TLSAcceptor?, thread: NIOThreadPool, peers: PeerHub) {
        (self.store, self.tls, self.thread, self.peers) = (store, tls, thread, peers)
    }

    /// Why clients refuse this node.
    var expiry: String? {
        guard let end = tls?.identity?.notAfter, end <= Clocks.wall() else { return nil }
        return "the certificate of this node has expired; replace its files, and send SIGHUP"
    }

    /// Calls `done` after an examination that has begun after this call. While the disk hangs,
    /// further callers are dropped, and their surveys count this store as silent.
    func examine(then done: @escaping Caller = {}) {
        guard let count = waiting?.count else { return begin(for: [done]) }
        if count < Limits.surveysMax { waiting?.append(done) }
    }

    private func begin(for callers: [Caller]) {
        waiting = []
        let isAlone = peers.switchboard.all.first?.inspect { $0.neighbours.isEmpty } ?? true
        // Other stores log an address that they cannot parse, and it has no name to check.
        let host = isAlone ? nil : peers.ownAddress.flatMap { try? Origin.parse($0).origin.host }
        thread.submit { [self] state in
            guard state == .active else { return }
            let found = problemOfCertificates(as: host) ?? problemOfDirectory()
            peers.later { [self] _ in
                note(found)
                for done in callers { done() }
                if let next = waiting.take(), !next.isEmpty { begin(for: next) }
            }
        }
    }

    private func problemOfCertificates(as host: String?) -> RestartProblem? {
        tls?.problem(as: host, at: Clocks.wall()).map {
            RestartProblem(
                "\($0.text); correct the certificate files, and send SIGHUP",
                blocksConnections: $0.isInUse)
        }
    }

    private func problemOfDirectory() -> RestartProblem? {
        do throws(StorageError) {
            return try store.presence.obstacleToStart(store.log, store.engine)
                .map { RestartProblem($0) }
        } catch {
            return RestartProblem("its files cannot be listed (\(error.reason)); see dmesg")
        }
    }

    private func note(_ found: RestartProblem?) {
        guard found != problem else { return }
        problem = found
        guard let found else {
            return peers.logger.notice(
                "this store can be restarted again", metadata: ["event": "restart_possible"])
        }
        peers.logger.error(
            "this store would not return from a restart: \(found.text)",
            metadata: ["event": "restart_problem"])
    }
}
