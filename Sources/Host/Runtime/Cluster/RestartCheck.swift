/// Examines what the next start of this store needs: its data directory, its key and its
/// certificates.
///
/// History: (1) a renewal writes a wrong key, and the nodes keep the old one, (2) the cluster is
/// called healthy for weeks, (3) a rolling restart stops a node that cannot start.
internal import Base
private import Glibc
internal import HTTP
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Placement
internal import RocksStorage
internal import Sealing
internal import Settings
internal import Storage

/// `@unchecked Sendable`: all variables are used only on the event loop of `peers`.
final class RestartCheck: @unchecked Sendable {
    typealias Caller = @Sendable () -> Void

    private let store: Store
    private let directory: DataDirectory
    /// nil for a plain store, and for a pipe, which cannot be read again.
    private let keyFile: String?
    private let tls: TLSAcceptor?
    private let peers: PeerHub
    private let thread: NIOThreadPool
    /// The result of the last examination.
    private(set) var problem: RestartProblem?
    /// Those that wait for the next examination; nil while none runs.
    private var waiting: [Caller]?

    init(
        _ store: Store, in directory: DataDirectory, keyFile: String?, tls: TLSAcceptor?,
        thread: NIOThreadPool, peers: PeerHub
    ) {
        (self.store, self.directory, self.tls) = (store, directory, tls)
        (self.thread, self.peers) = (thread, peers)
        self.keyFile = keyFile.flatMap { path in
            var status = stat()
            return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? path : nil
        }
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
            let found =
                problemOfCertificates(as: host) ?? problemOfDirectory() ?? problemOfKey()
                ?? problemOfModes()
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
            if let obstacle = try store.presence.obstacleToStart(store.log, store.engine) {
                return RestartProblem(obstacle)
            }
            try directory.checkSmallFiles()
            _ = try directory.savedAddresses()
            _ = try KeptCluster.read(in: directory)
            return nil
        } catch .corrupt(let damage) {
            return RestartProblem("\(damage); \(DirectoryPresence.rescue)")
        } catch {
            return RestartProblem(
                "its files cannot be read (\(error.reason)); check their owner and mode, and dmesg")
        }
    }

    private func problemOfKey() -> RestartProblem? {
        guard let keyFile else { return nil }
        let master: KeyRing
        do throws(KeyFileError) {
            master = try KeyRing(file: keyFile)
        } catch {
            return RestartProblem("its key file \(error.reason); put it back")
        }
        do throws(StorageError) {
            try directory.checkKeys(master)
            return nil
        } catch {
            return RestartProblem("\(error.reason); \(DirectoryPresence.rescue)")
        }
    }

    private func problemOfModes() -> RestartProblem? {
        let exposed = [keyFile, tls?.paths.key].compactMap(\.self).first(
            where: SecretAccess.isExposed)
        return exposed.map {
            RestartProblem("every user has access to its key in \($0); run chmod o= on that file")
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
